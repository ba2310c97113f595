"""What several cases do with the servers of regions: start, link, fill, read and compare them."""

import itertools
import os
from collections.abc import Iterable, Sequence
from contextlib import closing
from functools import partial
from typing import Any

from lib.cases import Setup
from lib.checks import expect
from lib.probes import probe
from lib.resp import Refused
from lib.servers import HERE, Machine, Server
from lib.topologies.site import Launch
from lib.waiting import POLL_S, wait_for

TIMEOUT_S = 120
VALUE = "v" * 100
OPTIONS = ("--enable-debug-command", "yes", "--protected-mode", "no", "--repl-diskless-sync-delay", "0")
SMALL_BACKLOG = ("--repl-backlog-size", "16kb")
READS = {
    "string": ["GET"],
    "hash": ["HGETALL"],
    "set": ["SMEMBERS"],
    "zset": ["ZRANGE", "0", "-1", "WITHSCORES"],
    "list": ["LRANGE", "0", "-1"],
    "stream": ["XRANGE", "-", "+"],
    "ReJSON-RL": ["JSON.GET"],
    # The key has expired since it was listed.
    "none": ["GET"],
}
Request = Sequence[object]


class RegionServer(Server):
    """Its start returns when it has loaded its files. It may still be catching up, which `wait_until_serving` waits for."""

    def serves(self) -> bool:
        self.expect_alive()
        fields = self.info()
        return fields["loading"] == "0" or fields.get("region_catching_up") == "1"


def start_region(setup: Setup, name: str, *options: str, machine: Machine = HERE, folder: str = "", port: int | None = None) -> Server:
    """A region of one server, which has the region's name. It has only the peers that the options name."""
    launch = Launch(machine=machine, port=port)
    return setup.within(folder).start_as(RegionServer, name, "--region", name, *OPTIONS, *options, launch=launch)


def wait_until_serving(*servers: Server) -> None:
    for server in servers:
        wait_for(f"{server.name} has caught up", partial(Server.serves, server), TIMEOUT_S, POLL_S)


def health(server: Server, path: str) -> bool | str:
    """True if the health check passes, and else why not. The server must have the option --http-port."""
    return probe(server.machine.address, int(server.option("--http-port")), path)


def expect_out_of_service(server: Server) -> None:
    for path in ("/readyz", "/primary"):
        expect(f"the status of {path} at {server.name}", str(health(server, path)).split()[0], "503")


def wait_until_ready(server: Server) -> None:
    wait_for(f"{server.name} is ready", partial(health, server, "/readyz"), TIMEOUT_S, POLL_S)


def add_peer(server: Server, peer: Server, port: int = 0) -> None:
    server.call("REGION", "PEER", peer.name, f"{peer.machine.address}:{port or peer.port}")


def link(*servers: Server) -> None:
    for server, peer in itertools.permutations(servers, 2):
        add_peer(server, peer)
    for server, peer in itertools.permutations(servers, 2):
        wait_for_state(server, peer.name, "streaming")
    wait_for_newest_format(*servers)


def wait_for_newest_format(*servers: Server) -> None:
    """Regions begin in format 1, whose rules for conflicts differ. A program without a field lacks its format."""

    def is_behind(fields: dict[str, str]) -> bool:
        return fields.get("region_format") == "1" or fields.get("region_data_format", "3") != "3"

    def have_changed() -> bool | str:
        behind = [it.name for it in servers if is_behind(it.fields("regions"))]
        return not behind or f"{behind} have an older format"

    wait_for("all servers have the newest format", have_changed, TIMEOUT_S, POLL_S)


def peer_status(server: Server, name: str) -> dict[str, str]:
    """The fields in a peer's line of INFO, if it has one."""
    lines = (line for field, line in server.fields("regions").items() if field.startswith("peer"))
    peers = (dict(pair.split("=", 1) for pair in line.split(",")) for line in lines)
    return next((peer for peer in peers if peer["name"] == name), {})


def figure(server: Server, name: str) -> int:
    return int(server.fields("regions")[f"region_{name}"])


def wait_for_state(server: Server, peer: str, state: str) -> None:
    def has_state() -> bool | str:
        status = peer_status(server, peer)
        return status.get("state") == state or str(status)

    wait_for(f"the link of {server.name} to {peer} is {state}", has_state, TIMEOUT_S, POLL_S)


def wait_for_error(server: Server, peer: str, part: str) -> None:
    def has_error() -> bool | str:
        status = peer_status(server, peer)
        error = status.get("last_error", "").lower()
        return (bool(error) and part.lower() in error) or str(status)

    wait_for(f"the link of {server.name} to {peer} has an error with {part!r}", has_error, pause=POLL_S)


def confirm(server: Server, peers: int = 1, timeout_s: float = TIMEOUT_S) -> None:
    def is_confirmed() -> bool | str:
        return server.call("REGION", "WAIT", peers, 10_000) >= peers or str(server.fields("regions"))

    wait_for(f"{peers} peers have the writes of {server.name}", is_confirmed, timeout_s, POLL_S)


def send(server: Server, requests: Iterable[Request]) -> list[Any]:
    """Sends pipelines, and returns the replies. An error reply is raised."""
    replies, rest = [], iter(requests)
    with closing(server.connect(TIMEOUT_S)) as connection:
        while pipeline := list(itertools.islice(rest, 500)):
            replies += connection.pipeline(pipeline)
    if error := next((reply for reply in replies if isinstance(reply, Refused)), None):
        raise error
    return replies


def send_text(server: Server, text: str) -> list[Any]:
    """Sends the commands between the semicolons."""
    return send(server, (command.split() for command in text.split(";") if command.strip()))


def fill(server: Server, keys: int, prefix: str = "key", value: str = VALUE) -> None:
    send(server, (("SET", f"{prefix}:{number:07}", value) for number in range(keys)))


def fill_randomly(server: Server, numbers: Iterable[int], value_bytes: int, *options: object, prefix: str = "key") -> None:
    """Like `fill`, with values that cannot be compressed and that differ each time. `options` are those of SET."""
    send(server, (("SET", f"{prefix}:{number:07}", os.urandom(value_bytes), *options) for number in numbers))


def in_order(kind: str, value: Any) -> Any:
    if kind == "hash":
        return dict(zip(value[::2], value[1::2], strict=True))
    return sorted(value) if kind == "set" else value


def contents(server: Server) -> dict[bytes, tuple[str, Any, int]]:
    """The type, value and expiry of each key, as a client reads them."""
    keys = server.call("KEYS", "*")
    kinds = send(server, (("TYPE", key) for key in keys))
    values = send(server, ((READS[kind][0], key, *READS[kind][1:]) for key, kind in zip(keys, kinds, strict=True)))
    expiries = send(server, (("PEXPIRETIME", key) for key in keys))
    return {key: (kind, in_order(kind, value), at) for key, kind, value, at in zip(keys, kinds, values, expiries, strict=True)}


def difference(primaries: Sequence[Server]) -> str:
    """Describes a key that clients read differently, if there is one."""
    first, *others = map(contents, primaries)
    for server, other in zip(primaries[1:], others, strict=True):
        for key in sorted(first.keys() | other.keys()):
            if first.get(key) != other.get(key):
                return f"{key!r} is {first.get(key)!r:.300} at {primaries[0].name}, and {other.get(key)!r:.300} at {server.name}"
    return ""


def disagreement(what: str, values: dict[str, object]) -> str:
    return f"the {what} are {values}" if len(set(values.values())) > 1 else ""


def inequality(primaries: Sequence[Server], servers: Sequence[Server]) -> str:
    """Describes how the servers differ, if they do."""
    for server in servers:
        server.expect_alive()
    return (
        disagreement("version vectors", {it.name: it.fields("regions")["region_vector_digest"] for it in servers})
        or difference(primaries)
        or disagreement("digests", {it.name: it.call("DEBUG", "DIGEST") for it in servers})
    )


def wait_until_equal(*primaries: Server) -> None:
    wait_for("the regions are equal", lambda: inequality(primaries, primaries) or True, TIMEOUT_S, 0.1)


def expect_keys(server: Server, *keys: str) -> None:
    expect(f"the keys of {server.name}", sorted(key.decode() for key in server.call("KEYS", "*")), sorted(keys))
