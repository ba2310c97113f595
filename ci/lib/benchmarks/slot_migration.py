"""Measures the move of one large slot under writes: its time, the longest wait of a client, and memory.

  ci/slot-migration [--megabytes N ...] [--rounds N] [--replicas N] [--strong NAME] NAME=COMMAND...
  ci/slot-migration --megabytes 100 --megabytes 1000 --strong ours ours=target/release/seawall valkey=valkey9-server

Each round starts two shards on loopback, fills one slot with values of 1000 bytes, and sends CLUSTER MIGRATESLOTS. One
client writes to that slot and one to another slot of each shard, each up to 500 times a second. They go on until the
source has deleted and freed its keys. The figures are medians of the rounds.

The move lasts until the target serves the slot, and the CPU time is that of all servers and their children meanwhile.
A client's wait includes its redirections. Memory is the peak of a primary's resident memory, without that of a child,
less what the source had with the same data before the move.

A strong cluster has groups of three, which sync every write. For as much disk work with the bus, give `--replicas 2` and
add `--appendonly yes --appendfsync always` to COMMAND.

Use release builds and an idle machine. Exits with status 1 if a move fails or loses a write.
"""

import argparse
import multiprocessing
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from functools import cache
from pathlib import Path

from lib.arguments import by_name, count
from lib.checks import expect
from lib.performance.command_line import Parser, exit_on_errors
from lib.performance.markdown import print_comparison
from lib.resp import Connection, Refused
from lib.rounds import Figures, medians_in_turns
from lib.servers import Server
from lib.topologies.cluster import even_shares, start_cluster
from lib.topologies.site import PLAIN, Site, temporary_site
from lib.topologies.strong_cluster import start_strong_cluster
from lib.usage import cpu_s, peak_resident_bytes, resident_bytes
from lib.waiting import Failed, wait_for

# The slot of `{b}`. `{c}` stays at the source, and `{a}` is at the target.
SLOT = 3300
COUNTERS = ["{b}counter", "{c}counter", "{a}counter"]
VALUE = bytes(range(250)) * 4
INTERVAL_S = 0.002
TIMEOUT_S = 300

# Its primary comes first.
Shard = Sequence[Server]
# The start and the length of each request.
Waits = list[tuple[float, float]]


def start_shards(site: Site, is_strong: bool, replicas: int) -> list[Shard]:
    """The source, and then the target."""
    if is_strong:
        return [shard.primary_first() for shard in start_strong_cluster(site).shards]
    cluster = start_cluster(site, "--cluster-node-timeout", "5000", launches=[PLAIN] * 2 * (1 + replicas), slots=even_shares(2))
    return [[primary, *cluster.replicas_of(primary)] for primary in cluster.servers[:2]]


def fill(shard: Shard, keys: int) -> None:
    for first in range(0, keys, 200):
        shard[0].call("MSET", *(word for number in range(first, first + 200) for word in (f"{{b}}{number}", VALUE)))
    wait_for("no AOF is rewritten", lambda: not any(it.number("aof_rewrite_in_progress") for it in shard), TIMEOUT_S)


def write(port: int, key: str, stop: Path) -> Waits:
    """Increments a counter until the file exists. It runs in a process of its own."""
    connection, waits = cache(Connection), Waits()
    while not stop.exists():
        began = time.monotonic()
        while isinstance(reply := connection(port).pipeline([("INCR", key)])[0], Refused) and "MOVED" in str(reply):
            port = int(str(reply).rpartition(":")[2])
        waits.append((began, time.monotonic() - began))
        if reply != len(waits):
            raise Failed(f"INCR number {len(waits)} of {key} has got: {reply}")
        time.sleep(INTERVAL_S)
    return waits


def reset_peak(server: Server) -> int:
    Path(f"/proc/{server.process.pid}/clear_refs").write_text("5")
    return resident_bytes(server.process.pid)


def move(source: Server, target: Server) -> None:
    def is_served() -> bool:
        if b"failed" in (job := source.call("CLUSTER", "GETSLOTMIGRATIONS")[0]):
            raise Failed(f"the job has failed: {job}")
        return bool(target.call("EXISTS", "{b}0"))

    source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", target.call("CLUSTER", "MYID"))
    wait_for("the target serves the slot", is_served, TIMEOUT_S)


def wait_until_freed(source: Server) -> None:
    wait_for("the source has no keys", lambda: not source.call("CLUSTER", "COUNTKEYSINSLOT", SLOT), TIMEOUT_S, 0.1)
    wait_for("the source has freed them", lambda: not source.number("lazyfree_pending_objects"), TIMEOUT_S, 0.1)


def longest_ms(waits: Waits, start: float, end: float = float("inf")) -> float:
    return 1000 * max((length for began, length in waits if start <= began + length < end), default=0)


def move_under_writes(shards: list[Shard], stop: Path) -> dict[str, float]:
    def used_s() -> float:
        return sum(cpu_s(it.process.pid) for shard in shards for it in shard)

    source, target = (shard[0] for shard in shards)
    with ProcessPoolExecutor(len(COUNTERS), multiprocessing.get_context("fork")) as pool, ExitStack() as stack:
        stack.callback(stop.touch)
        writers = [pool.submit(write, source.port, key, stop) for key in COUNTERS]
        time.sleep(2)
        before_s, began = used_s(), time.monotonic()
        move(source, target)
        time_s, spent_s = time.monotonic() - began, used_s() - before_s
        wait_until_freed(source)
    moving, other = writers[0].result(), writers[1].result() + writers[2].result()
    return {
        "seconds for the move": time_s,
        "ms of the longest wait for that slot": longest_ms(moving, began),
        "ms of the longest wait for other slots": longest_ms(other, began),
        "ms of the longest wait in the second before": longest_ms(moving + other, began - 1, began),
        "CPU seconds": spent_s,
    }


def measure(command: str, is_strong: bool, keys: int, replicas: int) -> dict[str, float]:
    with temporary_site(command) as site:
        shards = start_shards(site, is_strong, replicas)
        primaries = {"source": shards[0][0], "target": shards[1][0]}
        fill(shards[0], keys)
        reset_peak(primaries["target"])
        level = reset_peak(primaries["source"])
        figures = move_under_writes(shards, site.home / "stop")
        expect("the keys of the target", primaries["target"].call("DBSIZE"), keys + 2)
        return figures | {f"MB more at the {name}": (peak_resident_bytes(it.process.pid) - level) / 1e6 for name, it in primaries.items()}


def compare(commands: Mapping[str, str], strong: Mapping[str, str], megabytes: int, replicas: int, rounds: int) -> Figures:
    """The commands of `strong` run as a strong cluster."""
    both = {**commands, **strong}
    return medians_in_turns(both, rounds, lambda name, _: measure(both[name], name in strong, 1000 * megabytes, replicas))


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_servers()
    add = parser.add_argument
    add("--megabytes", metavar="N", type=count, action="append", help="the size of the slot; repeatable (default: 100)")
    add("--rounds", metavar="N", type=count, default=3, help="moves for each row (default: 3)")
    add("--replicas", metavar="N", type=count, default=0, help="of each shard with the bus (default: none)")
    add("--strong", metavar="NAME", action="append", default=[], help="also measure this server as a strong cluster")
    options = parser.parse_args()
    options.servers = by_name(parser, options.servers)
    if unknown := set(options.strong) - set(options.servers):
        parser.error(f"no server has the name {min(unknown)!r}")
    return options


def main() -> None:
    options = parsed()
    strong = {f"{name}, strong": options.servers[name] for name in options.strong}
    with exit_on_errors("ci/slot-migration", 1):
        for megabytes in options.megabytes or [100]:
            print_comparison(f"{megabytes} MB", compare(options.servers, strong, megabytes, options.replicas, options.rounds))
