"""Other servers load a region's RDB file, and a server without `region` writes the files of the release before."""

import re
import shutil
from pathlib import Path

from lib.access.servers import start_server
from lib.cases import Setup
from lib.checks import expect, require
from lib.programs import installed
from lib.regions.servers import (
    VALUE,
    contents,
    difference,
    fill,
    link,
    send,
    send_text,
    start_region,
    wait_until_equal,
)
from lib.servers import Server
from lib.waiting import Failed

LOADERS = ["redis7", "redis88", "valkey9", "ours", "old"]
# Each line leaves one key. None depends on the clock.
WRITES = [
    "SET string a; APPEND string b; EXPIREAT string 9000000000",
    "INCRBY counter 5; SET gone 1; DEL gone",
    "INCRBYFLOAT float 0.5",
    "MULTI; HSET hash a 1 b 2; HINCRBY hash a 2; HDEL hash b; EXEC",
    "SADD set 1 2; SADD set 1",
    "ZADD zset 1 a; ZADD zset 1 a; ZINCRBY zset 2 b",
    "RPUSH queue a b c; LPOP queue; RENAME queue list",
    "PFADD hyperloglog a b; PFCOUNT hyperloglog",
]
# The opcodes that select database 0 and announce its one key, and the length of an RDB file's checksum.
FIRST_DATABASE, CHECKSUM_BYTES = b"\xfe\x00\xfb\x01", 8


def other_program(name: str) -> str:
    if not (program := installed().get(name)):
        raise Failed(f"{name} is missing: run ci/install peers")
    return program


def save_region(setup: Setup) -> Server:
    """A region with concurrent writes of two writers, and with more metadata than one AUX field holds."""
    eu, us = start_region(setup, "eu"), start_region(setup, "us")
    for server in (eu, us):
        send_text(server, ";".join(WRITES))
        fill(server, 3000)
        send(server, (("HSET", "large", f"{server.name}:{field}", VALUE) for field in range(3000)))
    link(eu, us)
    wait_until_equal(eu, us)
    eu.call("SAVE")
    return eu


def has_metadata(server: Server) -> bool:
    return b"region-cells" in Path(server.home, "dump.rdb").read_bytes()


def load_elsewhere(setup: Setup, loader: str) -> str:
    program = {"ours": setup.ours, "old": setup.old}.get(loader) or other_program(loader)
    eu = save_region(setup)
    require(has_metadata(eu), "the region's RDB file has no metadata")
    (setup.home / loader).mkdir()
    shutil.copy(Path(eu.home, "dump.rdb"), setup.home / loader)
    server = start_server(setup, loader, program=program)
    expect("the difference", difference([eu, server]), "")
    server.call("SAVE")
    require(not has_metadata(server), "a server without `region` has saved the metadata")
    return f"{len(contents(server)):,} keys are equal"


def comparable(file: Path) -> object:
    """Leaves out what differs from run to run: the lock file's state and numbers, where the AOF has checksums, and AUX values."""
    content = file.read_bytes()
    if file.suffix == ".lock":
        return re.sub(rb"(on=|[0-9a-f]+:)[0-9a-f]{16}", b"", content).split()
    if file.suffix != ".rdb":
        return re.sub(rb"#SUM:\d+:[0-9a-f]{16}\r\n", b"", content)
    head, _, keys = content[:-CHECKSUM_BYTES].partition(FIRST_DATABASE)
    return head[:9], [name[: length[0]] for length, name in re.findall(rb"(?s)\xfa(.)([a-z-]{4,})", head)], keys


def written_files(setup: Setup, name: str, program: str) -> dict[str, object]:
    """Each key has a database of its own, since the order of keys in a snapshot is random."""
    server = start_server(setup, name, "--appendonly", "yes", program=program)
    for database, writes in enumerate(WRITES):
        send_text(server, f"SELECT {database}; {writes}")
    server.shut_down("SAVE")
    require(FIRST_DATABASE in Path(server.home, "dump.rdb").read_bytes(), "the keys were not found in the RDB file")
    return {file.name: comparable(file) for file in Path(server.home).rglob("*") if file.is_file()}


def without_region(setup: Setup) -> str:
    old, new = written_files(setup, "old", setup.old), written_files(setup, "new", setup.ours)
    expect("the names of the files", sorted(new), sorted(old))
    for name in old:
        expect(name, new[name], old[name])
    # The old program verifies the checksums as it loads the AOF.
    loaded = start_server(setup, "new", "--appendonly", "yes", program=setup.old)
    expect("the databases that the old program loads", len(loaded.fields("keyspace")), len(WRITES))
    return f"as before: {', '.join(sorted(new))}"
