"""A primary with replicas, which nothing fails over. Without replicas it is a single server."""

from collections.abc import Sequence

from lib.discovery import Finder, expect_primary
from lib.servers import Server, all_up, in_step
from lib.topologies.site import PROMPT_RESYNCS, THREE, Launch, Site
from lib.topologies.topology import CLIENT_TIMEOUT_S, Topology


class Replicated(Topology):
    def __init__(self, servers: Sequence[Server]) -> None:
        self.servers = servers

    def primary(self, other_than: Server | None = None) -> Server:
        def found() -> Server | None:
            return next((it for it in self.running() if it is not other_than and it.is_primary()), None)

        return self.wait_for("a server is the primary", found)

    def replicas(self) -> list[Server]:
        primary = self.primary()
        return [server for server in self.running() if server is not primary]

    def settle(self) -> None:
        all_up(*self.replicas(), patience=self.timeout_s)

    def catch_up(self) -> None:
        """Waits until the replicas have all writes. No client may write meanwhile."""
        in_step(self.primary(), *self.replicas(), patience=self.timeout_s)

    def hand_over(self) -> None:
        former = self.primary()
        former.call("FAILOVER")
        self.primary(other_than=former)

    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        return lambda _: expect_primary(self.primary().connect(timeout_s))


def start_replicated(site: Site, *options: str, launches: Sequence[Launch] = THREE, kind: type[Server] = Server) -> Replicated:
    """The first launch is that of the primary. The others follow it also after a restart."""
    servers = [site.start_as(kind, "primary", *PROMPT_RESYNCS, *options, launch=launches[0])]
    following = ["--replicaof", servers[0].machine.address, str(servers[0].port)]
    for number, launch in enumerate(launches[1:], 1):
        servers.append(site.start_as(kind, f"replica-{number}", *PROMPT_RESYNCS, *following, *options, launch=launch))
    replicated = Replicated(servers)
    replicated.settle()
    return replicated
