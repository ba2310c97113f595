"""The data sets of newer servers, and the check that a server has one of them whole."""

import random
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from lib.checks import expect
from lib.newer import rdb
from lib.newer.rdb import Command, Key
from lib.newer.values import (
    NEVER,
    Bitmap,
    Hash,
    LargeTimedSet,
    List,
    PathHash,
    Set,
    SmallTimedSet,
    Text,
    ValkeyTimedSet,
    Value,
)
from lib.servers import Server

# The first moment of 2100.
LATER = 4_102_444_800_000
REPLICATION_ID = "5ea" * 13 + "0"
# The offset that +FULLRESYNC names.
FIRST_OFFSET = 1000
UNREADABLE_KEY = "from-the-future"


@dataclass(frozen=True)
class Source:
    release: str
    version: int
    keys: Sequence[Key]
    # A snapshot without a fork has these in place of the keys, and they add up to the keys.
    history: Sequence[Key | Command] = ()

    @property
    def is_valkey(self) -> bool:
        return self.version >= rdb.FIRST_OF_VALKEY

    @property
    def offset(self) -> int:
        """Where the stream goes on after the snapshot. The commands in a snapshot have moved it."""
        return FIRST_OFFSET + sum(len(entry.stored()) - 1 for entry in self.history if isinstance(entry, Command))

    @property
    def stream_db(self) -> int:
        """The database of the stream's commands until it selects one."""
        return self.history[-1].db if self.history else 0

    @cached_property
    def snapshot(self) -> bytes:
        head = rdb.aux({"valkey-ver" if self.is_valkey else "redis-ver": self.release, "redis-bits": 64, "ctime": 1_790_000_000})
        head += rdb.aux({"repl-stream-db": 0, "repl-id": REPLICATION_ID, "repl-offset": FIRST_OFFSET, "aof-base": 0})
        if not self.history:
            return rdb.file(self.version, head + rdb.records(sorted(self.keys, key=lambda key: key.db)))
        tail = rdb.aux({"repl-stream-db": self.stream_db, "repl-id": REPLICATION_ID, "repl-offset": self.offset})
        return rdb.file(self.version, head + rdb.size_hints(self.keys) + rdb.records(self.history) + tail)

    def with_unreadable(self, value: Value) -> "Source":
        """The further key has known ones before and after it."""
        key = Key(UNREADABLE_KEY.encode(), value)
        history = [*self.history[:2], key, *self.history[2:]] if self.history else []
        return replace(self, keys=[*self.keys[:2], key, *self.keys[2:]], history=history)


def numbered(prefix: bytes, count: int) -> list[bytes]:
    return [b"%s%d" % (prefix, number) for number in range(count)]


def timed(members: Sequence[bytes]) -> dict[bytes, int]:
    """A third of the members never expire. The distances between the others take each size of a length."""
    return {member: LATER + 7**(place % 14) if place % 3 else NEVER for place, member in enumerate(members)}


OLD_TYPES = [
    Key(b"text", Text(b"plain")),
    Key(b"number", Text(b"123456"), expiry=LATER),
    Key(b"binary\x00\xff", Text(bytes(range(256)) * 80)),
    Key(b"list", List(numbered(b"element ", 300))),
    Key(b"small-hash", Hash({b"name": b"Ada", b"empty": b""})),
    Key(b"large-hash", Hash(dict(zip(numbered(b"field ", 600), numbered(b"", 600), strict=True)))),
    Key(b"set", Set(dict.fromkeys(numbered(b"member ", 200), NEVER))),
    Key(b"elsewhere", Text(b"in database 3"), db=3),
]
# An array, a field of bits, a run across two containers, and a last bit.
MIXED_BITS = [5, 9, *range(1 << 16, (1 << 16) + 10_000, 2), *range((3 << 16) - 50, (3 << 16) + 50), (1 << 20) - 1]
REDIS_TYPES = [
    Key(b"small-timed-set", SmallTimedSet(timed([b"a", b"b", b"c", b"42", b"1000", b""]))),
    Key(b"large-timed-set", LargeTimedSet(timed(numbered(b"member ", 300))), expiry=LATER + 1),
    Key(b"sparse-bitmap", Bitmap(500_000_001, [0, 4_000_000_000, 4_000_000_007])),
    Key(b"mixed-bitmap", Bitmap(1 << 17, MIXED_BITS)),
    Key(b"run-bitmap", Bitmap(1000, range(7000, 8000))),
    Key(b"empty-bitmap", Bitmap(16, [])),
    Key(b"blessed", Text(b"stays"), is_blessed=True),
    Key(b"blessed-for-a-time", List([b"a"]), db=3, expiry=LATER, is_blessed=True),
]
ROUTES = Key(b"routes", PathHash({b"": {b"root": b"1"}, b"/api": {b"a": b"", b"b": b"2"}, b"/api/\x00\xff": {b"c": b"3"}}), expiry=LATER)
# Some commands change a key that has been sent. The others come before the scan has reached their key, or their database.
FORKLESS_HISTORY: list[Key | Command] = [
    Key(b"counter", Text(b"10")),
    Key(b"gone", Text(b"soon")),
    Command("INCRBY counter 5"),
    Key(b"queue", List([b"a"]), db=3),
    Command("DEL gone"),
    *OLD_TYPES,
    Command(f"SET new value PXAT {LATER}"),
    ROUTES,
    # A release candidate has kept path hashes without paths. Valkey skips them.
    Key(b"emptied", PathHash({})),
    Command("RPUSH queue b c", db=3),
]
FORKLESS_RESULT = [Key(b"counter", Text(b"15")), Key(b"new", Text(b"value"), expiry=LATER), Key(b"queue", List([b"a", b"b", b"c"]), db=3)]

SOURCES = {
    "redis17": Source("8.12.0", 17, [*OLD_TYPES, *REDIS_TYPES]),
    "redis31": Source("12.0.0", 31, [*OLD_TYPES, *REDIS_TYPES]),
    "valkey81": Source("9.2.0", 81, [*OLD_TYPES, ROUTES]),
    "forkless": Source("9.2.0", 81, [*OLD_TYPES, ROUTES, *FORKLESS_RESULT], FORKLESS_HISTORY),
    "valkey95": Source("14.0.0", 95, [*OLD_TYPES, ROUTES, Key(b"timed-set", ValkeyTimedSet(timed(numbered(b"member ", 20))))]),
}
# The noise does not shrink, and its second copy lies beyond a block of 64 KB.
NOISE = random.Random(1).randbytes(100_000)
BULKY = Source("9.2.0", 81, [*OLD_TYPES, Key(b"noise", Text(NOISE)), Key(b"echo", Text(NOISE)), Key(b"zeros", Text(bytes(300_000)))])


def expect_key(server: Server, key: Key) -> None:
    what = f"{server.name}: {key.name!r} in database {key.db}"
    expect(f"{what}, its type", server.call("TYPE", key.name), key.value.kind)
    expect(f"{what}, its expiry", server.call("PEXPIRETIME", key.name), key.expiry)
    expect(f"{what}, its blessing", server.call("BLESS", "GET", key.name), [b"NO-EVICT"] * key.is_blessed)
    expect(what, key.value.read(server, key.name), key.value.expected())


def expect_keys(server: Server, keys: Sequence[Key]) -> None:
    """The server has these keys and no others."""
    dbs = sorted({key.db for key in keys}, reverse=True)
    expect(f"{server.name}: the databases", set(server.fields("keyspace")), {f"db{db}" for db in dbs})
    for db in dbs:
        server.call("SELECT", db)
        here = [key for key in keys if key.db == db]
        expect(f"{server.name}: the keys of database {db}", sorted(server.call("KEYS", "*")), sorted(key.name for key in here))
        for key in here:
            expect_key(server, key)
