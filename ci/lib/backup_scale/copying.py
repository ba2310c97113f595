"""Runs `seawall copy` under writes, from a Redis that refuses SYNC, PSYNC and CONFIG, into a group and a cluster."""

import random
import resource
import shlex
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from lib.backup_scale import copy_data
from lib.backup_scale.measures import PATIENCE_S, Cost
from lib.programs import installed
from lib.servers import Server
from lib.topologies.cluster import start_cluster
from lib.topologies.group import start_group
from lib.topologies.site import THREE, Launch, Site
from lib.usage import peak_resident_bytes
from lib.waiting import Failed

DEBUG = ["--enable-debug-command", "yes"]
# The user that docs/copy.md recommends.
RULES = (
    "on >secret ~* +info +scan +dump +pexpiretime +select +ping +client|tracking +client|no-touch +function|list "
    "+cluster|nodes"
)
# About 2,000 writes a second.
STEP_WRITES, STEP_S = 20, 0.01
# After the first pass there is one more write for this many keys.
KEYS_PER_LATE_WRITE = 50
# Short names and small values must stay well below the bound in docs/copy.md.
PEAK_BYTES_MAX = 200 << 20
# Each starts a target, and returns its primaries in the order of their slots.
TARGETS: dict[str, Callable[[Site], Sequence[Server]]] = {
    "group": lambda site: [start_group(site, *DEBUG, "--group-timeout", "20000").primary()],
    "cluster": lambda site: start_cluster(site, *DEBUG, launches=THREE).servers,
}


def children_cpu_s() -> float:
    """Counts only processes that have ended, and so none of the running servers."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def write_and_finish(tool: subprocess.Popen[bytes], source: Server, log: Path, keys: int) -> int:
    """Writes until the tool has followed for a while, and lets it finish. Returns its peak memory."""
    connection, chance, end = source.connect(), random.Random(log.name), time.monotonic() + PATIENCE_S
    late_steps, peak = keys // KEYS_PER_LATE_WRITE // STEP_WRITES + 1, 0
    while tool.poll() is None and time.monotonic() < end:
        peak = max(peak, peak_resident_bytes(tool.pid))
        if late_steps:
            copy_data.send(connection, [it for _ in range(STEP_WRITES) for it in copy_data.random_write(chance, keys)])
            late_steps -= "Following changes" in log.read_text()
            if not late_steps:
                tool.send_signal(signal.SIGTERM)
        time.sleep(STEP_S)
    return peak


def run_copy(program: str, source: Server, target: Server, log: Path, keys: int) -> Cost:
    words = [*shlex.split(program), "copy", "--follow", f"redis://copy:secret@127.0.0.1:{source.port}", f"127.0.0.1:{target.port}"]
    before_s = children_cpu_s()
    with log.open("wb") as output, subprocess.Popen(words, stdout=output, stderr=output) as tool:
        try:
            peak = write_and_finish(tool, source, log, keys)
        finally:
            tool.kill()
    if tool.returncode or peak > PEAK_BYTES_MAX:
        raise Failed(f"the copy has ended with {tool.returncode}, and has used {peak >> 20} MB; see {log}")
    return Cost(children_cpu_s() - before_s, peak)


def measure(site: Site, keys: int, servers: str | None = None) -> dict[str, Cost]:
    """The time is the CPU time of the tool. `servers` is the program of the targets."""
    if not (redis := installed().get("redis88")):
        raise Failed("Redis 8.8 is needed: ci/install peers")
    source, costs = site.start("source", *DEBUG, launch=Launch(command=redis)), {}
    source.call("ACL", "SETUSER", "copy", *RULES.split())
    copy_data.fill(source.connect(), keys)
    for name, start in TARGETS.items():
        with ExitStack() as stack:
            primaries = start(Site(servers or site.command, site.home, stack))
            costs[f"copy into a {name} (CPU time)"] = run_copy(site.command, source, primaries[0], site.home / f"{name}.log", keys)
            copy_data.require_equal(source, primaries)
    return costs
