"""Regions that are nearly full: they heal a cut, take in an empty region, and keep the keys that one of them reads."""

import re
import threading
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.access.servers import start_server
from lib.cases import Setup
from lib.checks import expect, expect_in, require
from lib.commands import attempt
from lib.ports import free_port
from lib.regions.clients import running
from lib.regions.mesh import TWO, Mesh, start_proxy
from lib.regions.servers import (
    TIMEOUT_S,
    confirm,
    figure,
    fill_randomly,
    peer_status,
    send,
    start_region,
    wait_until_equal,
)
from lib.servers import Server, in_step
from lib.usage import peak_resident_bytes, resident_bytes
from lib.waiting import POLL_S, wait_for

MAXMEMORY = 32 << 20
VALUE_BYTES = 1000
POLICIES = ["allkeys-lru", "volatile-lru", "noeviction"]
# So that volatile-lru may evict every key.
TTL = ("EX", 86400)
# For each region, its share of the keys that are overwritten in a cut.
ONE_WRITER = {"eu": slice(None)}
TWO_WRITERS = {"other-keys": {"eu": slice(0, None, 2), "us": slice(1, None, 2)}, "same-keys": {"eu": slice(None), "us": slice(None)}}
# A merge that kept its input in memory would need about 140 % of maxmemory.
MAX_PEAK = 1.2
BUSY_KEYS, JOIN_LINK_BYTES_PER_S, JOIN_WRITE_BYTES_PER_S = 100, 4_000_000, 2_000_000
HOT_KEYS = 1000
# LRU and LFU are approximations, so a plain server can lose a key that is read constantly too.
MIN_HOT_KEYS_KEPT = 990
# The clock of LRU counts seconds. So the keys of a cache are replaced in several seconds, and not faster.
TURNS, KEYS_PER_TURN, TURN_S = 150, 300, 0.2
LISTS, LIST_ITEMS = 2000, 500


def limited(policy: str, maxmemory: int = MAXMEMORY) -> list[str]:
    return ["--maxmemory", str(maxmemory), "--maxmemory-policy", policy]


def fullness(server: Server) -> float:
    """The share of `maxmemory` that is used, as eviction counts it."""
    fields = server.fields("memory")
    return (int(fields["used_memory"]) - int(fields["mem_not_counted_for_evict"])) / MAXMEMORY


def fill_up_to(server: Server, share: float) -> int:
    """Returns the number of keys."""
    keys = 0
    while fullness(server) < share:
        fill_randomly(server, range(keys, keys := keys + 100), VALUE_BYTES, *TTL)
    return keys


def expect_no_eviction(servers: Sequence[Server], keys: int) -> None:
    for server in servers:
        expect(f"the keys and the evicted keys of {server.name}", (server.call("DBSIZE"), server.number("evicted_keys")), (keys, 0))


def expect_no_refusal(reader: Server, sender: str) -> None:
    status = peer_status(reader, sender)
    require(status["state"] != "refused", f"{reader.name} has given up the merge: {status}")


def expect_low_peak(server: Server, resident_before: int) -> str:
    used, resident = server.number("used_memory_peak") / MAXMEMORY, peak_resident_bytes(server.process.pid)
    require(used <= MAX_PEAK, f"used_memory of {server.name} has reached {used:.0%} of maxmemory")
    return f"used_memory peaked at {used:.0%} of maxmemory, and RSS went from {resident_before / 2**20:.0f} to at most {resident / 2**20:.0f} MB"


@dataclass
class Overwriter:
    """A client that keeps writing the same keys. An error reply, such as OOM, fails the case."""

    server: Server
    bytes_per_s: int
    written_bytes: int = 0

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(BUSY_KEYS * VALUE_BYTES / self.bytes_per_s):
            fill_randomly(self.server, range(BUSY_KEYS), VALUE_BYTES, *TTL)
            self.written_bytes += BUSY_KEYS * VALUE_BYTES


def wait_for_merge(reader: Server, sender: str, merges: int) -> None:
    """Waits until the reader has done more than this number of merges, and serves."""

    def has_merged() -> bool:
        expect_no_refusal(reader, sender)
        return figure(reader, "merges") > merges and not figure(reader, "pending_keys") and reader.call("PING") == "PONG"

    wait_for(f"{reader.name} has merged the keys of {sender}", has_merged, TIMEOUT_S, POLL_S)


def values_of(server: Server, numbers: Collection[int]) -> dict[int, bytes | None]:
    return dict(zip(numbers, send(server, (("GET", f"key:{number:07}") for number in numbers)), strict=True))


def overwrite_half(mesh: Mesh, keys: int, shares: Mapping[str, slice]) -> dict[int, bytes | None]:
    """Returns the latest value of each key that was written."""
    written: dict[int, bytes | None] = {}
    for name, share in shares.items():
        fill_randomly(mesh.servers[name], numbers := range(keys // 2, keys)[share], VALUE_BYTES, *TTL)
        written |= values_of(mesh.servers[name], numbers)
    return written


def heal_full_caches(setup: Setup, policy: str, shares: Mapping[str, slice] = ONE_WRITER) -> str:
    """Half of the keys are overwritten in the cut. A client of `us` writes other keys during the merge."""
    mesh = Mesh(setup, TWO, *limited(policy))
    keys = fill_up_to(mesh.eu, 0.9)
    with mesh.cut_off("us"):
        written = overwrite_half(mesh, keys, shares)
        merges, before, resident = figure(mesh.us, "merges"), fullness(mesh.us), resident_bytes(mesh.us.process.pid)
        with running([Overwriter(mesh.us, JOIN_WRITE_BYTES_PER_S // 2).run]):
            mesh.heal()
            wait_for_merge(mesh.us, "eu", merges)
    expect_no_eviction([mesh.eu, mesh.us], keys)
    require(values_of(mesh.us, written) == written, "a write of the cut is lost")
    return f"{keys:,} keys, {before:.0%} full, none evicted; {expect_low_peak(mesh.us, resident)}"


def join_busy_region(setup: Setup, policy: str) -> str:
    eu = start_region(setup, "eu", *limited(policy))
    keys, proxy = fill_up_to(eu, 0.8), start_proxy(setup, eu.port, JOIN_LINK_BYTES_PER_S)
    with running([(writer := Overwriter(eu, JOIN_WRITE_BYTES_PER_S)).run]):
        eu.call("REGION", "PEER", "us", f"127.0.0.1:{(port := free_port())}")
        us = start_region(setup, "us", *limited(policy), "--region-peer", "eu", f"127.0.0.1:{proxy.port}", port=port)
        resident = resident_bytes(us.process.pid)
        wait_for_merge(us, "eu", 0)
        confirm(eu)
    wait_until_equal(eu, us)
    expect_no_eviction([eu, us], keys)
    return f"{keys:,} keys, while {writer.written_bytes / 2**20:.0f} MB were written; merges: {figure(us, 'merges')}; {expect_low_peak(us, resident)}"


def count_kept(server: Server, prefix: str) -> int:
    return len(server.call("KEYS", f"{prefix}:*"))


def keep_hot_keys(setup: Setup, policy: str) -> str:
    """Only clients of `us` read the hot keys. The cold keys are the control: they are as old, and nobody reads them."""
    mesh = Mesh(setup, TWO, *limited(policy))
    for prefix in ("hot", "cold"):
        fill_randomly(mesh.eu, range(HOT_KEYS), VALUE_BYTES, prefix=prefix)
    for first in range(0, TURNS * KEYS_PER_TURN, KEYS_PER_TURN):
        for server in (mesh.eu, mesh.us):
            fill_randomly(server, range(first, first + KEYS_PER_TURN), VALUE_BYTES, prefix=server.name)
            confirm(server)
        send(mesh.us, (("STRLEN", f"hot:{number:07}") for number in range(HOT_KEYS)))
        time.sleep(TURN_S)
    mesh.wait_until_equal()
    hot, cold = count_kept(mesh.us, "hot"), count_kept(mesh.us, "cold")
    seen = f"{hot} of {HOT_KEYS} hot keys and {cold} cold ones are left, after {mesh.eu.number('evicted_keys'):,} evictions in eu"
    require(hot >= MIN_HOT_KEYS_KEPT and cold < HOT_KEYS / 2, seen)
    return seen


def start_with_lists(setup: Setup, name: str) -> Server:
    """A plain server that is far from full. Small integers in lists need the most metadata for their size."""
    plain = start_server(setup, name, *limited("allkeys-lru"))
    send(plain, (("RPUSH", f"list:{number}", *range(LIST_ITEMS)) for number in range(LISTS)))
    return plain


def needed_bytes(message: str) -> int:
    sizes = [int(number) for number in re.findall(r"\d{7,}", message)]
    require(sizes and max(sizes) > MAXMEMORY, f"the message names no size above maxmemory: {message!r}")
    return max(sizes)


def refuse_to_start(setup: Setup) -> str:
    """The size that the refusal names must be enough."""
    plain = start_with_lists(setup, "eu")
    plain.shut_down("SAVE")
    saved = Path(plain.home, "dump.rdb").read_bytes()
    ended = attempt("timeout", 20, *plain.words(), "--region", "eu")
    require(ended.returncode not in (0, 124), f"the server has started:\n{ended.stdout[-1000:]}")
    require(Path(plain.home, "dump.rdb").read_bytes() == saved, "the refused start has changed the RDB file")
    needed = needed_bytes((ended.stdout + ended.stderr).strip().splitlines()[-1])
    eu = start_region(setup, "eu", *limited("allkeys-lru", needed))
    eu.call("SET", "written", 1)
    expect_no_eviction([eu], LISTS + 1)
    return f"the start is refused, and needs {needed:,} bytes; with those it uses {eu.number('used_memory'):,}"


def stay_plain(setup: Setup) -> str:
    """A replica with the lines of a region is promoted."""
    plain = start_with_lists(setup, "plain")
    eu = start_region(setup, "eu", *limited("allkeys-lru"), "--replicaof", "127.0.0.1", str(plain.port))
    in_step(plain, eu)
    eu.call("REPLICAOF", "NO", "ONE")
    eu.call("SET", "written", 1)
    expect_no_eviction([eu], LISTS + 1)
    expect_in("the problem in INFO", problem := eu.fields("regions")["region_problem"], "maxmemory")
    eu.set("maxmemory", needed := needed_bytes(problem))
    wait_for("eu becomes a region", lambda: not eu.fields("regions")["region_problem"] and figure(eu, "writers"), pause=POLL_S)
    eu.call("SET", "written", 2)
    expect_no_eviction([eu], LISTS + 1)
    return f"it stays a plain server with all keys, and becomes a region when it gets the {needed:,} bytes that it has named"
