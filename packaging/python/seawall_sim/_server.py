"""What a test sees of its server."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Literal
from urllib.parse import urlsplit

from ._attached import AttachedDeployment
from ._control import split_addresses
from ._errors import SeawallError
from ._server_process import ServerProcess

if TYPE_CHECKING:
    from typing_extensions import Self

Topology = Literal["single", "sentinel", "cluster", "group"]


def config_lines(config: str | Sequence[str]) -> tuple[str, ...]:
    if isinstance(config, Mapping):
        raise SeawallError('config takes lines of redis.conf, such as ["maxmemory 10mb"]')
    lines = config.splitlines() if isinstance(config, str) else config
    return tuple(line.strip() for line in lines if line.strip())


class Server:
    """Starts empty real servers, which end with `stop` or with this process. `config` has lines of redis.conf.

    Under `seawall-sim test` it attaches to the deployment of that command, whose options count instead.
    """

    #: The address of the primary, or of one node of a cluster.
    url: str
    host: str
    port: int
    nodes: list[tuple[str, int]]
    #: Empty unless the topology is `sentinel` or `group`.
    sentinels: list[tuple[str, int]]
    primary_name: str
    #: REDIS_URL and the other addresses, as variables for a child process.
    env: dict[str, str]

    def __init__(self, topology: Topology = "single", config: str | Sequence[str] = ()) -> None:
        control = os.environ.get("SEAWALL_CONTROL", "")
        self.is_attached: bool = bool(control)
        self._backend = AttachedDeployment(control) if control else ServerProcess(topology, config_lines(config))
        self._set_addresses(self._backend.variables())

    def advance(self, seconds: float | timedelta) -> None:
        """Moves the servers' clock forward. TTLs, timeouts of blocked reads and idle times follow, but not Python's clocks."""
        self._backend.advance(f"{seconds.total_seconds() if isinstance(seconds, timedelta) else float(seconds):.3f}")

    def reset(self) -> None:
        """Makes it as new. Idle connections stay open, unless a change such as CONFIG SET makes a restart necessary."""
        self._set_addresses(self._backend.reset())

    def restart(self) -> None:
        """Replaces the servers by new, empty ones, on the same ports if those are still free."""
        self._set_addresses(self._backend.restart())

    def release(self) -> None:
        """Under `seawall-sim test`, lets another worker have the deployment until the next `reset`. Otherwise it does nothing."""
        self._backend.release()

    def stop(self) -> None:
        """Ends the servers, and removes their files. A second call does nothing."""
        self._backend.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return f"<Server {self.env['SEAWALL_TOPOLOGY']} at {self.host}:{self.port}>"

    def _set_addresses(self, variables: dict[str, str]) -> None:
        self.env, self.url = variables, variables["REDIS_URL"]
        address = urlsplit(self.url)
        self.host, self.port = address.hostname or "", address.port or 0
        self.nodes = split_addresses(variables["REDIS_NODES"])
        self.sentinels = split_addresses(variables.get("REDIS_SENTINELS", ""))
        self.primary_name = variables.get("REDIS_MASTER_NAME", "")
