"""Starts Seawall on the directives of the default configuration files, which are in the folder `directives`.

The command line overrides the port, the address and the paths, so that a case touches nothing outside its folder.
"""

from functools import partial
from pathlib import Path

from lib.cases import Case, Setup
from lib.checks import expect
from lib.newer.running import put
from lib.servers import Server
from lib.topologies.site import Launch

DIRECTIVES = Path(__file__).parent / "directives"
# Values that the newer servers have added to parameters.
NEW_VALUES = {
    "cluster-replica-no-failover": ["if-empty"],
    "forkless-policy": ["prefer-forkless"],
    "bitmap-default-roaring": ["yes"],
    "off-cpu-tracking": ["no"],
    "rdbcompression": ["lzf", "lz4", "zstd"],
    "repl-compression": ["yes", "lz4", "zstd"],
    "repl-throttling-enabled": ["yes"],
}


class ServerOnFile(Server):
    def process_options(self) -> dict[str, object]:
        """The files name their directory and each other by relative paths."""
        return {**super().process_options(), "cwd": self.home}


def start(setup: Setup, file: str, *options: str) -> Server:
    launch = Launch(command=f"{setup.command} {file}")
    return setup.start_as(ServerOnFile, "server", "--pidfile", str(setup.home / "pid"), *options, launch=launch)


def server_starts(file: str, setup: Setup) -> str:
    """A further line at the end of each file shows that it has been read so far."""
    for path in DIRECTIVES.iterdir():
        put(setup.home / "server" / path.name, path.read_bytes() + b"slowlog-max-len 7\n")
    server = start(setup, file)
    expect("the last line's parameter", server.call("CONFIG", "GET", "slowlog-max-len")[1], b"7")
    expect("the reply to a write", server.call("SET", "key", "value"), "OK")
    return f"{file} starts a server"


def sentinel_starts(setup: Setup) -> str:
    """It monitors a server of this case, in place of whatever has the default port."""
    primary = setup.start("primary")
    lines = (DIRECTIVES / "sentinel.conf").read_text().replace("127.0.0.1 6379", f"127.0.0.1 {primary.port}")
    put(setup.home / "server" / "sentinel.conf", lines.encode())
    sentinel = start(setup, "sentinel.conf", "--sentinel")
    expect("the primary", sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), [b"127.0.0.1", b"%d" % primary.port])
    return "sentinel.conf starts a sentinel"


def new_values_start(setup: Setup) -> str:
    settings = [(name, value) for name, values in NEW_VALUES.items() for value in values]
    for name, value in settings:
        server = setup.start_from_file(Server, f"{name}-{value}", ["forkless-infrastructure-enabled yes", f"{name} {value}"])
        expect(name, server.call("CONFIG", "GET", name), [name.encode(), value.encode()])
        server.kill()
    return f"{len(settings)} values"


CASES: dict[str, Case] = {
    **{f"defaults/{name}": partial(server_starts, f"{name}.conf") for name in ("redis", "redis-full", "valkey")},
    "defaults/sentinel": sentinel_starts,
    "defaults/values": new_values_start,
}
