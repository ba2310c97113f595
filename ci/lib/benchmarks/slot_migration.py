"""Measures the move of one large slot under writes: its time, the longest wait of a client, and memory.

  ci/slot-migration [--megabytes N ...] [--rounds N] [--replicas N] [--strong NAME] NAME=COMMAND...
  ci/slot-migration --megabytes 100 --megabytes 1000 --strong ours ours=target/release/seawall valkey=valkey9-server

Each round starts two shards on loopback, fills one slot with values of 1000 bytes, and sends CLUSTER MIGRATESLOTS. One
client writes to that slot and one to another slot of each shard, each up to 500 times a second. They go on until the
source has deleted and freed its keys. The columns are medians:

  time     until the target serves the slot
  moving   the longest wait of the client of that slot, with its redirections
  other    the longest wait of the other clients
  idle     the longest wait of any in the second before the move
  CPU      of all servers and their children, during `time`
  source   by how much the resident memory of the source's primary has grown at most, without a child's
  target   the peak of the target's primary, less what the source had with the same data

A strong cluster has groups of three, which sync every write. For as much disk work with the bus, give `--replicas 2` and
add `--appendonly yes --appendfsync always` to COMMAND.

Use release builds and an idle machine. Exits with status 1 if a move fails or loses a write.
"""

import argparse
import multiprocessing
import statistics
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from functools import cache
from pathlib import Path

from lib.arguments import by_name, count, named_command
from lib.group_operations.group import Group, Member
from lib.ports import free_port
from lib.resp import Connection, Refused
from lib.servers import Server, exit_on_signals
from lib.usage import cpu_s, resident_bytes
from lib.waiting import Failed, wait_for

# The slot of `{b}`. `{c}` stays at the source, and `{a}` is at the target.
SLOT = 3300
COUNTERS = ["{b}counter", "{c}counter", "{a}counter"]
VALUE = bytes(range(250)) * 4
INTERVAL_S = 0.002
TIMEOUT_S = 300
COLUMNS = ["time s", "moving ms", "other ms", "idle ms", "CPU s", "source MB", "target MB"]

# Its primary comes first.
Shard = list[Server]
# The start and the length of each request.
Waits = list[tuple[float, float]]


def start_node(stack: ExitStack, command: str, home: str) -> Server:
    port, options = free_port(), "--cluster-enabled yes --cluster-node-timeout 5000 --repl-diskless-sync-delay 0"
    node = Server(f"node {port}", command, f"{home}/{port}", *options.split(), port=port)
    stack.callback(node.kill)
    return node


def start_with_bus(stack: ExitStack, command: str, home: str, replicas: int) -> list[Shard]:
    source, target = ([start_node(stack, command, home) for _ in range(1 + replicas)] for _ in range(2))
    source[0].call("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
    target[0].call("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
    for epoch, node in enumerate(source + target, 1):
        node.call("CLUSTER", "SET-CONFIG-EPOCH", epoch)
        node.call("CLUSTER", "MEET", "127.0.0.1", source[0].port)
    wait_for("the cluster is up", lambda: all(b"cluster_state:ok" in it.call("CLUSTER", "INFO") for it in source + target))
    for primary, *others in (source, target):
        for replica in others:
            replica.call("CLUSTER", "REPLICATE", primary.call("CLUSTER", "MYID"))
            wait_for("the replica has its data", replica.link_up)
    return [source, target]


def start_group(stack: ExitStack, command: str, home: str) -> Shard:
    ports, members = [free_port() for _ in range(3)], []
    for port in ports:
        options = ["--cluster-enabled", "yes", "--appendonly", "yes", "--group-sentinel-port", str(free_port())]
        options += ["--group", f"group-{ports[0]}", *(f"127.0.0.1:{it}" for it in ports)]
        members.append(Member(f"member {port}", command, f"{home}/{port}", *options, port=port))
        stack.callback(members[-1].kill)
    group = Group(members)
    group.wait_until_caught_up()
    return [*group.primary_first()]


def start_strong(stack: ExitStack, command: str, home: str) -> list[Shard]:
    source, target = (start_group(stack, command, home) for _ in range(2))
    source[0].call("SHARD", "CREATE")
    target[0].call("SHARD", "JOIN", source[0].call("SHARD", "STATE"))
    wait_for("the shards know each other", lambda: target[0].call("CLUSTER", "MYID") in source[0].call("CLUSTER", "NODES"))
    source[0].call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 8192, 16383, "NODE", target[0].call("CLUSTER", "MYID"))
    wait_for("the target has slots", lambda: b"success" in source[0].call("CLUSTER", "GETSLOTMIGRATIONS")[0])
    return [source, target]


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


def peak_bytes(server: Server) -> int:
    return int(Path(f"/proc/{server.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) * 1024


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


def move_under_writes(shards: list[Shard], stop: Path) -> list[float]:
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
    return [time_s, longest_ms(moving, began), longest_ms(other, began), longest_ms(moving + other, began - 1, began), spent_s]


def measure(command: str, is_strong: bool, keys: int, replicas: int) -> list[float]:
    with tempfile.TemporaryDirectory(prefix="slot-migration-") as home, ExitStack() as stack:
        shards = start_strong(stack, command, home) if is_strong else start_with_bus(stack, command, home, replicas)
        source, target = (shard[0] for shard in shards)
        fill(shards[0], keys)
        reset_peak(target)
        level = reset_peak(source)
        figures = move_under_writes(shards, Path(home, "stop"))
        if target.call("DBSIZE") != keys + 2:
            raise Failed(f"the target has {target.call('DBSIZE')} keys, not {keys + 2}")
        return figures + [(peak_bytes(server) - level) / 1e6 for server in (source, target)]


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("servers", metavar="NAME=COMMAND", nargs="+", type=named_command, help="a server, and its name in the results")
    add("--megabytes", metavar="N", type=count, action="append", help="the size of the slot; repeatable (default: 100)")
    add("--rounds", metavar="N", type=count, default=3, help="moves for each row (default: 3)")
    add("--replicas", metavar="N", type=count, default=0, help="of each shard with the bus (default: none)")
    add("--strong", metavar="NAME", action="append", default=[], help="also measure this server as a strong cluster")
    options = parser.parse_args()
    options.servers = by_name(parser, options.servers)
    if unknown := set(options.strong) - set(options.servers):
        parser.error(f"no server has the name {min(unknown)!r}")
    return options


def compare(options: argparse.Namespace, megabytes: int) -> None:
    rows = {name: (command, False) for name, command in options.servers.items()}
    rows |= {f"{name}, strong": (options.servers[name], True) for name in options.strong}
    print(f"{f'{megabytes} MB':20}", *(f"{column:>10}" for column in COLUMNS), flush=True)
    # The servers take turns, so that a change of the machine's speed meets all.
    rounds = [[measure(*row, 1000 * megabytes, options.replicas) for row in rows.values()] for _ in range(options.rounds)]
    for name, *results in zip(rows, *rounds, strict=True):
        print(f"{name:20}", *(f"{statistics.median(column):10.2f}" for column in zip(*results, strict=True)), flush=True)


def main() -> None:
    options = parsed()
    exit_on_signals()
    try:
        for megabytes in options.megabytes or [100]:
            compare(options, megabytes)
    except (Failed, Refused, OSError) as error:
        sys.exit(f"ci/slot-migration: {error}")
