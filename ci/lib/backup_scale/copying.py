"""Runs `seawall copy` under writes, from a Redis that refuses SYNC, PSYNC and CONFIG, into a group and a cluster."""

import random
import resource
import signal
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

from lib.backup_scale import copy_data
from lib.backup_scale.measures import PATIENCE_S, Cost, peak_bytes
from lib.demo.deployments import PORTS, StrongMode
from lib.ports import consecutive_ports, free_port
from lib.programs import installed
from lib.servers import Server
from lib.waiting import Failed, wait_for

DEBUG = ["--enable-debug-command", "yes"]
# The user that docs/copy.md recommends.
RULES = (
    "on >secret ~* +info +scan +dump +pexpiretime +select +ping +client|tracking +client|no-touch +function|list "
    "+cluster|nodes"
)
SHARDS = 3
# About 2,000 writes a second.
STEP_WRITES, STEP_S = 20, 0.01
# After the first pass there is one more write for this many keys.
KEYS_PER_LATE_WRITE = 50
# Short names and small values must stay well below the bound in docs/copy.md.
PEAK_BYTES_MAX = 200 << 20


def start_group(stack: ExitStack, program: str, home: Path) -> list[Server]:
    group = StrongMode(stack, program, home, consecutive_ports(PORTS), lambda: [*DEBUG, "--group-timeout", "20000"])
    group.settle()
    return [group.primary()]


def start_cluster(stack: ExitStack, program: str, home: Path) -> list[Server]:
    nodes, buses = [], [free_port() for _ in range(SHARDS)]
    for shard, bus in enumerate(buses):
        options = [*DEBUG, "--cluster-enabled", "yes", "--cluster-port", str(bus)]
        nodes.append(node := Server(f"shard {shard}", program, str(home / f"shard-{shard}"), *options))
        stack.callback(node.kill)
        slots = copy_data.slots_of(shard, SHARDS)
        node.call("CLUSTER", "SET-CONFIG-EPOCH", shard + 1)
        node.call("CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
        for other in range(shard):
            node.call("CLUSTER", "MEET", "127.0.0.1", nodes[other].port, buses[other])
    wait_for("the cluster is up", lambda: all(b"cluster_state:ok" in node.call("CLUSTER", "INFO") for node in nodes))
    return nodes


def children_cpu_s() -> float:
    """Counts only processes that have ended, and so none of the running servers."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def write_and_finish(tool: subprocess.Popen[bytes], source: Server, log: Path, keys: int) -> int:
    """Writes until the tool has followed for a while, and lets it finish. Returns its peak memory."""
    connection, chance, end = source.connect(), random.Random(log.name), time.monotonic() + PATIENCE_S
    late_steps, peak = keys // KEYS_PER_LATE_WRITE // STEP_WRITES + 1, 0
    while tool.poll() is None and time.monotonic() < end:
        peak = max(peak, peak_bytes(tool.pid))
        if late_steps:
            copy_data.send(connection, [it for _ in range(STEP_WRITES) for it in copy_data.random_write(chance, keys)])
            late_steps -= "Following changes" in log.read_text()
            if not late_steps:
                tool.send_signal(signal.SIGTERM)
        time.sleep(STEP_S)
    return peak


def run_copy(program: str, source: Server, target: Server, log: Path, keys: int) -> Cost:
    words = [program, "copy", "--follow", f"redis://copy:secret@127.0.0.1:{source.port}", f"127.0.0.1:{target.port}"]
    before_s = children_cpu_s()
    with log.open("wb") as output, subprocess.Popen(words, stdout=output, stderr=output) as tool:
        try:
            peak = write_and_finish(tool, source, log, keys)
        finally:
            tool.kill()
    if tool.returncode or peak > PEAK_BYTES_MAX:
        raise Failed(f"the copy has ended with {tool.returncode}, and has used {peak >> 20} MB; see {log}")
    return Cost(children_cpu_s() - before_s, peak)


def measure(program: str, home: Path, keys: int, servers: str | None = None) -> dict[str, Cost]:
    """The time is the CPU time of the tool. `servers` is the program of the targets."""
    if not (redis := installed().get("redis88")):
        raise Failed("Redis 8.8 is needed: ci/install peers")
    costs = {}
    with ExitStack() as outer:
        source = Server("source", redis, str(home / "source"), *DEBUG)
        outer.callback(source.kill)
        source.call("ACL", "SETUSER", "copy", *RULES.split())
        copy_data.fill(source.connect(), keys)
        for name, start in (("group", start_group), ("cluster", start_cluster)):
            with ExitStack() as stack:
                primaries = start(stack, servers or program, home)
                costs[f"copy into a {name} (CPU time)"] = run_copy(program, source, primaries[0], home / f"{name}.log", keys)
                copy_data.require_equal(source, primaries)
    return costs
