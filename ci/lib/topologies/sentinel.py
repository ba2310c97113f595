"""A primary and its replicas, with sentinels that fail it over."""

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from lib.discovery import NAME, Finder, by_sentinels, connector
from lib.servers import Server
from lib.topologies.replicated import Replicated
from lib.topologies.site import THREE, Launch, Site
from lib.topologies.topology import CLIENT_TIMEOUT_S
from lib.waiting import POLL_S, Failed, wait_for

# Redis's sentinels wait twice this time after an attempt before they begin the next one.
FAILOVER_TIMEOUT_MS = 2000
# How much longer a killed primary stays down if its sentinels have not replaced it yet.
FAILOVER_GRACE_S = 2
SERVER_LINES = ("protected-mode no", "repl-diskless-sync-delay 0")


class Sentinel(Server):
    """`Site.start_from_file` starts it. After a restart it has what it has written to that file."""

    def words(self) -> list[str]:
        return [*self.command, "--sentinel", "--port", str(self.port), "--bind", self.machine.address, "--dir", self.home, *self.options]

    def state(self, name: str) -> dict[bytes, bytes]:
        fields = self.call("SENTINEL", "MASTER", name)
        return dict(zip(fields[::2], fields[1::2], strict=True))

    def named_port(self, name: str) -> int:
        """The port to which it sends clients."""
        return int(self.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)[1])

    def saved(self, word: str, name: str) -> list[list[str]]:
        """The arguments of the lines `sentinel WORD NAME` in its file."""
        lines = map(str.split, Path(self.home, "redis.conf").read_text().splitlines())
        return [words[3:] for words in lines if words[:3] == ["sentinel", word, name]]


class WithSentinel(Replicated):
    # A lost election costs Redis's sentinels 5 s, and they turn an old primary into a replica 12 s after its return.
    timeout_s = 60

    def __init__(self, servers: Sequence[Server], sentinels: Sequence[Sentinel], name: str = NAME) -> None:
        super().__init__(servers)
        self.sentinels, self.name = sentinels, name

    def sentinel_ports(self) -> list[int]:
        return [sentinel.port for sentinel in self.sentinels]

    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        return by_sentinels(lambda: [(it.machine.address, it.port) for it in self.sentinels], connector(timeout_s), self.name)

    def primary(self, other_than: Server | None = None) -> Server:
        """The server that the sentinels name. It may be one that was killed a moment ago."""

        def found() -> Server | str:
            named = self.named()
            return f"they still name {named.name}" if named is other_than else named

        return self.wait_for("the sentinels name a primary", found)

    def named(self) -> Server:
        # The sentinel that leads a failover knows its result before the others.
        running = (sentinel for sentinel in self.sentinels if sentinel.is_running())
        port = max(running, key=lambda it: int(it.state(self.name)[b"config-epoch"])).named_port(self.name)
        return next(server for server in self.servers if server.port == port)

    def wait_for_successor(self, former: Server) -> None:
        """Waits until no sentinel sends clients to the former primary."""
        self.wait_for("the sentinels name a successor", lambda: all(it.named_port(self.name) != former.port for it in self.sentinels))

    def begin_failover(self) -> None:
        self.wait_for("a failover begins", lambda: self.sentinels[0].call("SENTINEL", "FAILOVER", self.name) == "OK")

    def hand_over(self) -> None:
        former = self.primary()
        self.begin_failover()
        self.primary(other_than=former)

    def restart(self, server: Server) -> None:
        """Left to the sentinels, a former primary would be a second one for about 12 s, and lose the writes that reach it."""
        with suppress(Failed):
            wait_for("another primary", lambda: self.named() is not server, FAILOVER_GRACE_S, POLL_S)
        primary = self.primary()
        server.start(*([] if primary is server else ["--replicaof", primary.machine.address, str(primary.port)]))

    def configure(self, setting: str, value: int) -> None:
        for sentinel in self.sentinels:
            sentinel.call("SENTINEL", "SET", self.name, setting, value)

    def settle(self) -> None:
        """Also waits until no failover is under way, and until the sentinels' files say the same."""
        self.wait_for("there is one primary that all follow", lambda: self.disorder() or True)

    def disorder(self) -> str:
        roles = {server.port: server.call("ROLE") for server in self.servers if server.is_running()}
        primaries = [port for port, role in roles.items() if role[0] == b"master"]
        named = {sentinel.name: sentinel.named_port(self.name) for sentinel in self.sentinels}
        if len(primaries) != 1 or set(named.values()) != set(primaries):
            return f"the primaries are {primaries}, and the sentinels name {named}"
        if astray := {port: role[1:4] for port, role in roles.items() if port not in primaries and role[2:4] != [primaries[0], b"connected"]}:
            return f"these replicas do not follow: {astray}"
        if leading := [sentinel.name for sentinel in self.sentinels if b"failover-state" in sentinel.state(self.name)]:
            return f"a failover is under way at {leading}"
        return self.disorder_of_files(primaries[0])

    def disorder_of_files(self, primary_port: int) -> str:
        expected = [str(primary_port)], len(self.servers) - 1, len(self.sentinels) - 1
        for it in self.sentinels:
            ports = [words[1] for words in it.saved("monitor", self.name)]
            found = ports, len(it.saved("known-replica", self.name)), len(it.saved("known-sentinel", self.name))
            if found != expected:
                return f"the file of {it.name} has the primary's port, replicas and other sentinels {found}"
        epochs = {str(it.saved("config-epoch", self.name)) for it in self.sentinels}
        return f"the files have the configuration epochs {epochs}" if len(epochs) > 1 else ""


def start_with_sentinel(
    site: Site, *options: str, down_after_ms: int, name: str = NAME, launches: Sequence[Launch] = THREE, sentinels: Sequence[Launch] = THREE
) -> WithSentinel:
    """The first launch is that of the primary. Sentinels do not get `options`. Their quorum is a majority."""
    primary = site.start_from_file(Server, "server-0", SERVER_LINES, *options, launch=launches[0])
    # An option `--replicaof` would override at each restart what the sentinels have made of the server.
    following = [*SERVER_LINES, f"replicaof {primary.machine.address} {primary.port}"]
    replicas = [site.start_from_file(Server, f"server-{number}", following, *options, launch=it) for number, it in enumerate(launches[1:], 1)]
    lines = [
        f"sentinel monitor {name} {primary.machine.address} {primary.port} {len(sentinels) // 2 + 1}",
        f"sentinel down-after-milliseconds {name} {down_after_ms}",
        f"sentinel failover-timeout {name} {FAILOVER_TIMEOUT_MS}",
    ]
    processes = [site.start_from_file(Sentinel, f"sentinel-{number}", lines, launch=it) for number, it in enumerate(sentinels)]
    topology = WithSentinel([primary, *replicas], processes, name)
    topology.settle()
    return topology
