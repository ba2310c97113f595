"""What a write costs through the proxy, beside HAProxy and a direct connection.

All ways lead to one group, and take turns in each round. A ratio is the median of the rounds' ratios, because the machine's
speed drifts. The load is redis-benchmark's SET of 32 bytes, on the same machine.
"""

import os
import statistics
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from lib.cases import Setup
from lib.checks import expect, require
from lib.commands import run
from lib.ports import free_port
from lib.proxy.deployment import MEMBERS
from lib.proxy.fronts import start_haproxy, start_sidecar
from lib.servers import Server
from lib.topologies.group import Member, start_group
from lib.topologies.site import Launch
from lib.usage import cpu_s

# The numbers of clients, and of requests in a pipeline.
SHAPES = ((1, 1), (50, 1), (1, 16), (50, 16))
RATE_RATIO_MIN = 0.8
CPU_RATIO_MAX = 1.5
# No busy moment may cause an election, and no rewrite may fall into one way's turn.
OPTIONS = ("--group-timeout", "10000", "--auto-aof-rewrite-percentage", "0")
TRIAL_PIPELINES = 200


@dataclass(frozen=True)
class Way:
    port: int
    # The process whose CPU time is measured.
    process: Server


@dataclass(frozen=True)
class Sample:
    writes_per_s: float
    cpu_us: float
    log_bytes: float


def measure_once(primary: Member, way: Way, clients: int, pipeline: int, writes: int) -> Sample:
    """The CPU time and the bytes of the log are those of one write."""
    pid, offset = way.process.process.pid, primary.figure("log_end_offset")
    used_s, began = cpu_s(pid), time.monotonic()
    run("redis-benchmark", "-p", way.port, "-c", clients, "-P", pipeline, "-n", writes, "-t", "set", "-d", 32, "-r", 10000, "-q")
    elapsed_s, used_s = time.monotonic() - began, cpu_s(pid) - used_s
    expect("the primary's state", primary.report()["state"], "primary")
    return Sample(writes / elapsed_s, used_s / writes * 1e6, (primary.figure("log_end_offset") - offset) / writes)


Round = Mapping[str, Sample]


def measure_shape(primary: Member, ways: Mapping[str, Way], shape: tuple[int, int], rounds: int, turn_s: float) -> list[Round]:
    at_once = shape[0] * shape[1]
    trial = measure_once(primary, ways["direct"], *shape, TRIAL_PIPELINES * at_once)
    writes = at_once * max(round(trial.writes_per_s * turn_s / at_once), 1)
    orders = (list(ways)[:: -1 if number % 2 else 1] for number in range(rounds))
    return [{name: measure_once(primary, ways[name], *shape, writes) for name in order} for order in orders]


def ratios(rounds: Sequence[Round], field: str, name: str, other: str) -> list[float]:
    return [getattr(it[name], field) / getattr(it[other], field) for it in rounds]


def print_shape(title: str, rounds: Sequence[Round]) -> None:
    def cell(values: Sequence[float]) -> str:
        return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})"

    print(f"\n{title:28}{'writes/s':>9}{'of HAProxy':>22}{'of direct':>22}{'CPU µs':>9}{'of HAProxy':>22}{'log bytes':>11}{'of direct':>11}")
    for name in rounds[0]:
        rate, cpu_us, log_bytes = (statistics.median(getattr(it[name], field) for it in rounds) for field in ("writes_per_s", "cpu_us", "log_bytes"))
        rates = "".join(f"{cell(ratios(rounds, 'writes_per_s', name, other)):>22}" for other in ("HAProxy", "direct"))
        cpu = f"{cpu_us:9.2f}{cell(ratios(rounds, 'cpu_us', name, 'HAProxy')):>22}" if name in ("HAProxy", "sidecar") else " " * 31
        log_ratio = statistics.median(ratios(rounds, "log_bytes", name, "direct"))
        print(f"  {name:26}{rate:9.0f}{rates}{cpu}{log_bytes:11.0f}{log_ratio:11.2f}", flush=True)


def missed_targets(title: str, rounds: Sequence[Round]) -> list[str]:
    rates = {name: statistics.median(ratios(rounds, "writes_per_s", name, "HAProxy")) for name in rounds[0] if name not in ("direct", "HAProxy")}
    cpu = statistics.median(ratios(rounds, "cpu_us", "sidecar", "HAProxy"))
    missed = [f"{title}: {name} has {rate:.2f} of HAProxy's writes" for name, rate in rates.items() if rate < RATE_RATIO_MIN]
    return missed + [f"{title}: the sidecar has {cpu:.2f} of HAProxy's CPU time"] * (cpu > CPU_RATIO_MAX)


def measure(setup: Setup, rounds: int, turn_s: float) -> str:
    launches = [Launch(("--http-port", str(free_port()), "--proxy-port", str(free_port()))) for _ in range(MEMBERS)]
    group = start_group(setup, *OPTIONS, launches=launches)
    primary, follower, _ = group.primary_first()
    ways = {"direct": primary, "HAProxy": start_haproxy(setup, group.servers), "sidecar": start_sidecar(setup, group)}
    members = {"the primary's proxy port": primary, "a follower's proxy port": follower}
    all_ways = {name: Way(it.port, it) for name, it in ways.items()} | {name: Way(int(it.option("--proxy-port")), it) for name, it in members.items()}
    missed = []
    for clients, pipeline in SHAPES:
        title, samples = f"{clients} clients, pipeline {pipeline}", measure_shape(primary, all_ways, (clients, pipeline), rounds, turn_s)
        print_shape(title, samples)
        missed += missed_targets(title, samples)
    print(f"\nMedians of {rounds} rounds, with their ranges. Load of the machine: {os.getloadavg()[0]:.1f}")
    require(not missed, "; ".join(missed))
    return f"at least {RATE_RATIO_MIN} of HAProxy's writes a second, and at most {CPU_RATIO_MAX} of its CPU time"
