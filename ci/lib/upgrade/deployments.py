"""The deployments that are upgraded: in which order their processes are restarted, and how a primary is relieved."""

from contextlib import ExitStack
from pathlib import Path
from typing import Any, Protocol

from lib.clusters.nodes import PATIENCE, Cluster
from lib.discovery import Address, Finder, by_sentinels, by_slots
from lib.failovers import group
from lib.ports import consecutive_ports
from lib.resp import Connection
from lib.servers import Server
from lib.waiting import wait_for

# So long that a busy machine causes no failover, and that a restart without a handover would show as a long gap.
DOWN_AFTER_MS = 15000


class Deployment(Protocol):
    find: Finder

    def processes(self, is_going_back: bool) -> list[Server]:
        """All of them, in the order of their restarts."""

    def hand_over(self, server: Server) -> None:
        """What an operator does before stopping a program that lacks `shutdown-on-sigterm failover`."""

    def settle(self) -> None:
        """Waits until all replicas follow, and all agree on that."""


def connect(address: Address) -> Connection:
    return Connection(address[1], PATIENCE, host=address[0])


def addresses(servers: list[Server]) -> list[Address]:
    return [(server.machine.address, server.port) for server in servers]


def is_primary(server: Server) -> bool:
    # Sentinels close the connections of clients, so a request may have to be repeated.
    role: Any = wait_for(f"{server.name} answers", lambda: server.call("ROLE"), PATIENCE)
    return bool(role[0] == b"master")


class WithSentinel:
    """A primary, two replicas and three sentinels."""

    def __init__(self, stack: ExitStack, program: str, home: Path) -> None:
        port = consecutive_ports(group.PORTS)
        self.group = group.Group(home, port, {"seawall": program}, "seawall", ["seawall"] * 3, DOWN_AFTER_MS)
        stack.callback(self.group.end)
        for server in self.group.servers:
            server.options += ["--appendonly", "yes"]
            server.set("appendonly", "yes")
            server.call("CONFIG", "REWRITE")
        self.find = by_sentinels(lambda: addresses(self.group.sentinels), connect)

    def processes(self, is_going_back: bool) -> list[Server]:
        """Old sentinels ignore a primary's request for a failover, so they go first and come back last."""
        servers = sorted(self.group.servers, key=is_primary)
        return [*servers, *self.group.sentinels] if is_going_back else [*self.group.sentinels, *servers]

    def hand_over(self, server: Server) -> None:
        if is_primary(server):
            sentinel = self.group.sentinels[0]
            wait_for("a failover begins", lambda: sentinel.call("SENTINEL", "FAILOVER", group.NAME) == "OK", PATIENCE, 0.2)
            wait_for(f"{server.name} is a replica", lambda: not is_primary(server), PATIENCE, 0.1)
            self.settle()

    def settle(self) -> None:
        self.group.settle("one primary that all follow")


class WithCluster:
    """Three primaries with a replica each."""

    def __init__(self, stack: ExitStack, program: str, home: Path) -> None:
        self.cluster = stack.enter_context(Cluster(home))
        self.cluster.create([program] * 6, "--appendonly", "yes")
        self.find = by_slots(lambda: addresses(self.cluster.nodes), connect)

    def processes(self, is_going_back: bool) -> list[Server]:
        return sorted(self.cluster.nodes, key=is_primary)

    def hand_over(self, server: Server) -> None:
        if is_primary(server):
            self.cluster.hand_over(server)

    def settle(self) -> None:
        self.cluster.settle()
