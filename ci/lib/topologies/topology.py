"""What a tool can do with every topology, so that one case serves all of them."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import TypeVar

from lib.discovery import Finder
from lib.servers import Machine, Server
from lib.waiting import PATIENCE, POLL_S, wait_for_value

Value = TypeVar("Value")
# After this time a client gives up on a server, unless the tool chooses another.
CLIENT_TIMEOUT_S = 90


class Topology(ABC):
    """Its methods pass over a server that the tool has killed or paused. They fail if a server has ended by itself."""

    # The servers that hold data. Sentinels are not among them.
    servers: Sequence[Server]
    # The longest time that a method waits. A tool with much data raises it.
    timeout_s: float = PATIENCE

    @abstractmethod
    def primary(self) -> Server:
        """Waits until there is a primary. With several shards, it is that of the first."""

    @abstractmethod
    def settle(self) -> None:
        """Waits until each shard has one primary, which its other servers follow. Clients may write meanwhile."""

    @abstractmethod
    def hand_over(self) -> None:
        """Asks for a failover as an operator does, and waits until another server is the primary."""

    @abstractmethod
    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        """How a client finds the primary of a key."""

    def running(self) -> Sequence[Server]:
        return [server for server in self.servers if server.is_running()]

    def machines(self) -> list[Machine]:
        return [server.machine for server in self.servers]

    def wait_until_healthy(self) -> None:
        """Also waits until no server reports a problem, if the topology has such reports."""
        self.settle()

    def restart(self, server: Server) -> None:
        """Starts a server that was killed."""
        server.start()

    def wait_for(self, what: str, condition: Callable[[], Value | str | None]) -> Value:
        return wait_for_value(what, condition, self.timeout_s, POLL_S)
