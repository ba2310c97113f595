"""The limits on memory: a merge that does not fit, and keys that come and go while a peer is away."""

from dataclasses import dataclass

from lib.cases import Setup
from lib.checks import expect, require
from lib.regions.servers import (
    SMALL_BACKLOG,
    TIMEOUT_S,
    VALUE,
    add_peer,
    confirm,
    expect_keys,
    figure,
    fill,
    link,
    send_text,
    start_region,
    wait_for_error,
    wait_for_state,
    wait_until_equal,
)
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

MAXMEMORY = 20 << 20
# A merge is given up at 110 %. The rest allows for the bytes that are read between two checks.
MAX_PEAK = 1.2
LARGE_KEYS, LARGE_VALUE = 60_000, "v" * 1000
MAX_GROWTH = 1.05
CREATIONS = [f"SET @ {VALUE}", "INCR @", f"HSET @ field {VALUE}", "SADD @ member", "RPUSH @ entry"]
REMOVALS = {"del": "DEL @", "ttl": "PEXPIRE @ 50"}
KEYS_AT_ONCE = 1000


def expect_peak_within_limit(server: Server) -> str:
    peak = server.number("used_memory_peak") / MAXMEMORY
    require(peak <= MAX_PEAK, seen := f"the peak was {peak:.0%} of maxmemory")
    return seen


def expect_all_keys_without_limit(eu: Server, us: Server, keys: int) -> None:
    us.set("maxmemory", 0)
    confirm(eu)
    expect("the number of keys", (eu.call("DBSIZE"), us.call("DBSIZE")), (keys, keys))
    expect("the digest", us.call("DEBUG", "DIGEST"), eu.call("DEBUG", "DIGEST"))


def oversized_merge(setup: Setup) -> str:
    eu, us = start_region(setup, "eu", *SMALL_BACKLOG), start_region(setup, "us", "--maxmemory", str(MAXMEMORY))
    fill(eu, LARGE_KEYS, value=LARGE_VALUE)
    add_peer(eu, us)
    add_peer(us, eu)
    wait_for_error(us, "eu", "memory")
    wait_for("us takes writes after it has given up the merge", lambda: us.call("SET", "local", 1) == "OK")
    expect_keys(us, "local")
    confirm(us)
    seen = expect_peak_within_limit(us)
    expect_all_keys_without_limit(eu, us, LARGE_KEYS + 1)
    return f"given up without a change, and done with more memory; {seen}"


def oversized_stream(setup: Setup) -> str:
    eu, us = start_region(setup, "eu"), start_region(setup, "us", "--maxmemory", str(MAXMEMORY))
    link(eu, us)
    fill(eu, LARGE_KEYS // 2, value=LARGE_VALUE)
    wait_for_state(us, "eu", "paused")
    seen = expect_peak_within_limit(us)
    expect_all_keys_without_limit(eu, us, LARGE_KEYS // 2)
    return f"the link has paused, and no batch was skipped; {seen}"


def evicting_merge(setup: Setup) -> str:
    """Both caches have filled up with different keys while they were apart."""
    options = ("--maxmemory", str(MAXMEMORY), "--maxmemory-policy", "allkeys-lru")
    eu, us = start_region(setup, "eu", *options), start_region(setup, "us", *options)
    for server in (eu, us):
        fill(server, LARGE_KEYS // 3, server.name, LARGE_VALUE)
    link(eu, us)
    wait_until_equal(eu, us)
    require(keys := eu.call("DBSIZE"), "all keys were evicted")
    return f"two full caches have become equal with {keys:,} keys; " + max(map(expect_peak_within_limit, (eu, us)))


@dataclass(frozen=True)
class Growth:
    before: int
    after: int


def bytes_beside_backlog(server: Server) -> int:
    fields = server.info()
    return int(fields["used_memory"]) - int(fields.get("region_backlog_bytes", 0))


def create_and_remove(server: Server, keys: int, removal: str) -> None:
    for first in range(0, keys, KEYS_AT_ONCE):
        numbers = range(first, min(first + KEYS_AT_ONCE, keys))
        for commands in (CREATIONS, [REMOVALS[removal]]):
            send_text(server, ";".join(commands[it % len(commands)].replace("@", f"brief:{it}") for it in numbers))


def wait_until_only(server: Server, keys: int) -> None:
    def are_gone() -> bool | str:
        counts = server.call("DBSIZE"), figure(server, "hidden_keys"), figure(server, "tombstones")
        return counts == (keys, 0, 0) or f"keys, hidden keys and tombstones: {counts}"

    wait_for(f"{server.name} has only the {keys} keys that stay", are_gone, TIMEOUT_S, POLL_S)


def churn(setup: Setup, keys: int, removal: str) -> Growth:
    """Keys of five types come and go beside a tenth as many strings that stay. The peer was linked, and is down."""
    eu, us = start_region(setup, "eu"), start_region(setup, "us")
    link(eu, us)
    fill(eu, keys // 10)
    confirm(eu)
    us.kill()
    wait_for_state(eu, "us", "connecting")
    before = bytes_beside_backlog(eu)
    create_and_remove(eu, keys, removal)
    wait_until_only(eu, keys // 10)
    return Growth(before, bytes_beside_backlog(eu))


def run_churn(setup: Setup, removal: str, keys: int = 1_000_000) -> str:
    """The bound holds for a million keys. Tables keep buckets for the most that lived at once, however few keys stay."""
    growth = churn(setup, keys, removal)
    seen = f"{growth.before:,} bytes before {keys:,} keys, and {growth.after:,} after them"
    require(growth.after <= growth.before * MAX_GROWTH, seen)
    return seen
