"""Two regions write to the same keys during a partition. The outcome must be the documented one, with or without a merge."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from lib.cases import Setup
from lib.checks import expect
from lib.regions.servers import (
    SMALL_BACKLOG,
    figure,
    fill,
    link,
    send_text,
    start_region,
    wait_for_state,
    wait_until_equal,
)
from lib.servers import Server
from lib.topologies.network import Network
from lib.waiting import POLL_S, wait_for


class Conflict(NamedTuple):
    """Commands in which @ stands for the key. `us` writes later than `eu`."""

    before: str
    eu: str
    us: str
    read: str
    expected: str


CONFLICTS = [
    Conflict("", "SET @ a", "SET @ b", "GET @", "b"),
    Conflict("SET @ old", "SET @ a", "DEL @", "GET @", "a"),
    Conflict("SET @ old", "DEL @", "", "EXISTS @", "0"),
    Conflict("SET @ x", "APPEND @ a", "APPEND @ b", "GET @", "xab"),
    Conflict("SET @ 10", "INCRBY @ 5", "DECRBY @ 2", "GET @", "13"),
    Conflict("INCRBY @ 10", "INCRBY @ 5", "DEL @", "GET @", "5"),
    Conflict("INCRBY @ 10", "INCRBY @ 5", "SET @ 100", "GET @", "105"),
    Conflict("INCRBY @ 10", "DEL @; INCR @", "DEL @; INCR @", "GET @", "2"),
    Conflict("", "SET @ text", "INCR @", "GET @", "text"),
    Conflict("", f"INCRBY @ {2**63 - 1}", "INCR @", "GET @", str(2**63 - 1)),
    Conflict("", "INCRBYFLOAT @ 0.5", "INCRBYFLOAT @ 0.25", "GET @", "0.75"),
    Conflict("HSET @ a 1 b 1", "HSET @ a 2 c 2", "DEL @", "HMGET @ a b c", "2 None 2"),
    Conflict("HSET @ a 1", "HINCRBY @ a 2", "HINCRBY @ a 3", "HGET @ a", "6"),
    Conflict("SADD @ a b c", "SADD @ a", "SREM @ a b", "SMISMEMBER @ a b c", "1 0 1"),
    Conflict("ZADD @ 1 a 1 b", "ZINCRBY @ 2 a; ZADD @ 9 b", "ZINCRBY @ 3 a; ZADD @ 7 b", "ZMSCORE @ a b", "6 7"),
    Conflict("RPUSH @ a b", "LPUSH @ first", "RPUSH @ last; LINSERT @ AFTER a x", "LRANGE @ 0 -1", "first a x b last"),
    Conflict("RPUSH @ a b", "LPOP @", "LPOP @", "LRANGE @ 0 -1", "b"),
    Conflict("RPUSH @ a b", "LSET @ 0 x", "LPOP @", "LRANGE @ 0 -1", "b"),
    Conflict("SET @ v", "EXPIREAT @ 9000000000", "EXPIREAT @ 8000000000", "EXPIRETIME @", "9000000000"),
    Conflict("SET @ v EX 9000", "PERSIST @", "EXPIRE @ 90000", "TTL @", "-1"),
    Conflict("SET @ v", "EXPIRE @ 9000", "DEL @", "EXISTS @", "0"),
    Conflict("SADD @ a; EXPIREAT @ 9000000000", "SADD @ b", "DEL @", "SMEMBERS @; EXPIRETIME @", "b 9000000000"),
    Conflict("", "SADD @ a", "HSET @ a 1", "TYPE @", "hash"),
    Conflict("SADD @ a", "RENAME @ @:new", "SADD @ b", "SMEMBERS @; SMEMBERS @:new", "b a"),
    Conflict("PFADD @ a", "PFADD @ b", "PFADD @ c", "PFCOUNT @", "3"),
    Conflict("ZADD @ 1 a", "ZADD @ GT 9000 a", "ZADD @ GT 120 a", "ZSCORE @ a", "9000"),
    Conflict("ZADD @ 99 a", "ZADD @ LT 3 a", "ZADD @ LT 50 a", "ZSCORE @ a", "3"),
    Conflict("SETBIT @ 0 1", "SETBIT @ 1 1; SETBIT @ 0 0", "SETBIT @ 2 1; SETBIT @ 9000 1", "GETBIT @ 0; BITCOUNT @", "0 3"),
    Conflict("HSET @ a 1; HEXPIRE @ 9000 FIELDS 1 a", "HINCRBY @ a 2", "HINCRBY @ a 3", "HGET @ a", "6"),
    Conflict("HSET @ a old", "HSET @ a new", "HGETEX @ EX 9000 FIELDS 1 a", "HGET @ a", "new"),
    Conflict("XADD @ 1-1 a 1", "XADD @ 3-1 c 3; XDEL @ 1-1", "XADD @ 2-1 b 2", "XRANGE @ - +", "2-1 b 2 3-1 c 3"),
    Conflict(
        "XGROUP CREATE @ group 0 MKSTREAM",
        "XADD @ 2-1 b 2; XREADGROUP GROUP group worker STREAMS @ >; XACK @ group 2-1",
        "XADD @ 1-1 a 1",
        "XLEN @; XPENDING @ group - + 9",
        "2 ",
    ),
    Conflict("JSON.SET @ $ [0]", "JSON.ARRAPPEND @ $ 1", "JSON.ARRAPPEND @ $ 2", "JSON.GET @", "[0,1,2]"),
    Conflict("SET kept v", "PEXPIRE kept 1", "EXPIRE kept 9000", "GET kept", "v"),
]


class Pair:
    """Two linked regions of one server, each on a machine of its own."""

    def __init__(self, setup: Setup, *options: str) -> None:
        self.network = Network(setup.stack, 2)
        self.eu = start_region(setup, "eu", "--repl-timeout", "3", *options, machine=self.network.machines[0])
        self.us = start_region(setup, "us", "--repl-timeout", "3", *options, machine=self.network.machines[1])
        link(self.eu, self.us)

    @contextmanager
    def partitioned(self) -> Iterator[None]:
        """The regions are equal before and after the block, and both links have timed out when it begins."""
        wait_until_equal(self.eu, self.us)
        self.network.cuts = self.network.around([self.eu.machine])
        wait_for_state(self.eu, "us", "connecting")
        wait_for_state(self.us, "eu", "connecting")
        yield
        self.network.heal()
        wait_until_equal(self.eu, self.us)

    def merges(self) -> int:
        return figure(self.eu, "merges") + figure(self.us, "merges")


def as_text(reply: Any) -> str:
    if isinstance(reply, list):
        return " ".join(map(as_text, reply))
    return reply.decode() if isinstance(reply, bytes) else str(reply)


def send_column(server: Server, column: str) -> list[str]:
    return [as_text(send_text(server, getattr(it, column).replace("@", f"conflict:{number}"))) for number, it in enumerate(CONFLICTS)]


def write_on_both_sides(pair: Pair) -> None:
    send_column(pair.eu, "eu")
    wait_for("eu hides the key that has expired there", lambda: figure(pair.eu, "hidden_keys") == 1, pause=POLL_S)
    send_column(pair.us, "us")
    # This is more than a small backlog holds.
    for server in (pair.eu, pair.us):
        fill(server, 5000, server.name)


def run_conflicts(setup: Setup, needs_merge: bool) -> str:
    pair = Pair(setup, *(SMALL_BACKLOG if needs_merge else ()))
    send_column(pair.eu, "before")
    with pair.partitioned():
        merges = pair.merges()
        write_on_both_sides(pair)
    expect("whether the regions have merged", pair.merges() > merges, needs_merge)
    for server in (pair.eu, pair.us):
        outcomes = zip(CONFLICTS, send_column(server, "read"), strict=True)
        expect(f"the wrong outcomes at {server.name}", [(it, seen) for it, seen in outcomes if seen != it.expected], [])
    return f"{len(CONFLICTS)} conflicts, {pair.merges() - merges} merges"
