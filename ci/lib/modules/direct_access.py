"""StringDMA changes a string in place. Nothing else that has the string sees the change, and all that must learn of it do."""

import itertools
import random
import shutil
from collections.abc import Iterable
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.modules.catalog import build, start
from lib.modules.limits import FLEX
from lib.modules.persistence import wait_for_snapshots
from lib.modules.steps import Copies
from lib.resp import encode
from lib.servers import Server
from lib.topologies.group import start_group
from lib.waiting import POLL_S, wait_for

MB = 1 << 20
LARGE = 16 * MB
LOGGED_BYTES_MAX = 64 << 10
# Numbers and short strings are stored in other ways than long ones.
STRINGS = [b"7", b"1234", b"short", *(random.Random(length).randbytes(length) for length in (100, 5000, 70_000, 3 * MB))]
ENDS = (0, -1)


def bumped(string: bytes, offsets: Iterable[int] = ENDS) -> bytes:
    changed = bytearray(string)
    for offset in offsets:
        changed[offset] = (changed[offset] + 1) % 256
    return bytes(changed)


def expect_string(what: str, seen: bytes | None, expected: bytes) -> None:
    require(seen == expected, f"{what} is not the expected string of {len(expected)} bytes, {expected[:4]!r} to {expected[-4:]!r}: {seen!r:.40}")


def expect_strings(server: Server, strings: Iterable[bytes]) -> None:
    for key, string in enumerate(strings):
        expect_string(f"the key {key} at {server.name}", server.call("GET", key), string)


def set_strings(server: Server, strings: Iterable[bytes]) -> None:
    for key, string in enumerate(strings):
        server.call("SET", key, string)


def bumps(count: int) -> list[list[object]]:
    return [["LARGE.BUMP", key, *ENDS] for key in range(count)]


def replicated(setup: Setup) -> str:
    """The digest comes before the change too, in case the server keeps it."""
    copies, plain = Copies(setup, module := build(setup, "large")), start(setup, "plain", module)
    set_strings(copies.primary, STRINGS)
    set_strings(plain, map(bumped, STRINGS))
    copies.primary.call("DEBUG", "DIGEST")
    copies.primary.connect().pipeline(bumps(len(STRINGS)))
    copies.catch_up()
    for server in itertools.chain([copies.primary], copies.each()):
        expect_strings(server, map(bumped, STRINGS))
        expect(f"the digest of {server.name}", server.call("DEBUG", "DIGEST"), plain.call("DEBUG", "DIGEST"))
    return "the primary, the replica and the AOF have the changed strings, and their digest"


def shared(setup: Setup) -> str:
    server = start(setup, "server", build(setup, "large"))
    for string in STRINGS:
        server.call("SET", "k", string, "EX", 3600)
        requests = ["COPY k copy REPLACE", "GET k", "LARGE.BUMP k 0 -1", "GET k", "GET copy", "LARGE.PEEK k -1", "PERSIST k"]
        _, before, _, after, copy, last, had_expiry = server.connect().pipeline([text.split() for text in requests])
        expect_string("an earlier reply", before, string)
        expect_string("a copy", copy, string)
        expect_string("the key", after, bumped(string))
        expect("the last byte, and whether the expiry has stayed", [last, had_expiry], [after[-1:], 1])
    return "a copy of the key and a reply that is not sent yet keep the old bytes"


def truncated(setup: Setup) -> str:
    copies = Copies(setup, build(setup, "large").with_arguments("listens"))
    set_strings(copies.primary, STRINGS)
    keys = range(len(STRINGS))
    replies = copies.primary.connect().pipeline([words for key in keys for words in (["GET", key], ["LARGE.CUT", key, 1])])
    expect("whether earlier replies keep their length", replies[::2] == STRINGS, True)
    expect("the events of new keys", copies.primary.call("LARGE.NEW-KEYS"), len(STRINGS))
    copies.catch_up()
    for server in itertools.chain([copies.primary], copies.each()):
        expect_strings(server, (string[:-1] for string in STRINGS))
    return "StringTruncate shortens the string at each copy, and reports no new key"


def slow_reader(setup: Setup) -> str:
    server, string = start(setup, "server", build(setup, "large")), random.randbytes(LARGE)
    server.call("SET", "k", string)
    reader = server.connect()
    reader.socket.sendall(encode(["GET", "k"]))
    wait_for("the reply begins", reader.has_input)
    server.call("LARGE.BUMP", "k", *ENDS)
    expect_string("the reply", reader.reply(), string)
    return "a reply that is half sent keeps the old bytes"


def watched(setup: Setup) -> str:
    server = start(setup, "server", build(setup, "large"))
    set_strings(server, STRINGS)
    for key in range(len(STRINGS)):
        for command in ("LARGE.PEEK", "LARGE.BUMP"):
            server.call("WATCH", key)
            server.reply_to(command, key, 0)
            server.call("MULTI")
            expect(f"EXEC after {command} {key}", server.call("EXEC"), [] if command == "LARGE.PEEK" else None)
    return "a change aborts a transaction, and a read does not"


def during_snapshot(setup: Setup) -> str:
    """The changes come in the pipeline of BGSAVE, so the snapshot cannot have got far."""
    module, strings = build(setup, "large"), STRINGS * 10
    set_strings(server := start(setup, "server", module), strings)
    *_, report = server.connect().pipeline([["BGSAVE"], *bumps(len(strings)), ["INFO", "persistence"]])
    require(b"rdb_bgsave_in_progress:1" in report, "the snapshot has ended before the changes")
    wait_for_snapshots(server)
    shutil.copytree(server.home, setup.home / "loaded")
    expect_strings(start(setup, "loaded", module), strings)
    expect_strings(server, map(bumped, strings))
    return "the snapshot has the old bytes"


def cold(setup: Setup) -> str:
    """Values that were fetched and changed go to the file again."""
    server = start(setup, "server", build(setup, "large"), *FLEX, "--maxmemory", "30mb")
    strings = [random.randbytes(100_000) for _ in range(600)]
    set_strings(server, strings)
    wait_for("most values are cold", lambda: server.number("flex_cold_keys") > len(strings) // 2, pause=POLL_S)
    for request in bumps(len(strings)):
        server.call(*request)
    expect_strings(server, map(bumped, strings))
    return "cold strings are changed, and keep the change when they turn cold again"


def logged(setup: Setup, options: tuple[str, ...]) -> str:
    group, string = start_group(setup, *build(setup, "large").options(), *options), random.randbytes(LARGE)
    group.call("SET", "k", string)
    group.settle()
    before = group.primary().figure("log_end_offset")
    group.call("LARGE.BUMP", "k", *ENDS)
    logged_bytes = group.primary().figure("log_end_offset") - before
    require(0 < logged_bytes < LOGGED_BYTES_MAX, f"two changed bytes log {logged_bytes}")
    group.call("LARGE.BUMP", "k", *(scattered := random.sample(range(LARGE), 500)))
    group.restart_all()
    for name, seen in group.read_at_each("GET", "k").items():
        expect_string(f"the key at {name}", seen, bumped(bumped(string), scattered))
    return f"the first and the last byte of 16 MB log {logged_bytes} bytes, and all members have the changes"


CASES: dict[str, Case] = {
    "replicated": replicated,
    "shared": shared,
    "truncated": truncated,
    "slow-reader": slow_reader,
    "watch": watched,
    "snapshot": during_snapshot,
    "cold": cold,
    "group/effects": partial(logged, options=()),
    "group/trusted": partial(logged, options=("--group-trust-module", "large")),
}
