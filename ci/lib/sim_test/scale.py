"""Measures the time of the standard faults, and how the simulator's costs grow with the traffic."""

import os
import re
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

from lib.sim_test.samples import python
from lib.sim_test.simulator import TOPOLOGIES, Simulator, note
from lib.waiting import Failed

REQUESTS = 20_000
KEYS = 100_000
SAMPLE_INTERVAL_S = 0.005


class Costs(NamedTuple):
    cpu_s: float
    wall_s: float
    peak_mib: float


def scale(sim: Simulator) -> None:
    print_growth(sim, "bulk", REQUESTS, "requests", f"SET #{REQUESTS // 4}")
    print_growth(sim, "many_keys", KEYS, "keys", f"MSET #{KEYS // 40}")
    for topology in sim.selected(TOPOLOGIES):
        report = sim.test(python("idempotent"), "--topology", topology, jobs=1)
        alone_s = report.scenarios[0]["seconds"]
        note(f"{topology}: {report.runs} cases in {report.seconds:.0f} s, of which no-fault takes {alone_s:.1f} s")
    note(f"load of the machine: {os.getloadavg()[1]:.1f}")


def print_growth(sim: Simulator, program: str, size: int, unit: str, position: str) -> None:
    few, many = measure(sim, program, size, position), measure(sim, program, 10 * size, position)
    for name, before, after in zip(("CPU seconds", "seconds", "MiB at the peak"), few, many, strict=True):
        note(f"{name}: {before:.1f} for {size:,} {unit}, {after:.1f} for ten times as many, factor {after / before:.1f}")


def measure(sim: Simulator, program: str, size: int, position: str) -> Costs:
    options = ("--fault", f"kill primary after {position} for 2", "--max-lost", "any", "--max-lag", "any")
    command = [str(sim.program), "test", *options, "--", *python(program, size)]
    output = sim.folder("scale") / "output.txt"
    with output.open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        costs = watch(process.pid)
    if process.returncode:
        raise Failed(f"the run of {program} with {size:,} exited with {process.returncode}: see {output}")
    return costs


def watch(pid: int) -> Costs:
    """Reads /proc until the process has ended. The figures of wait4 would include the program under test."""
    start, peak_kib = time.monotonic(), 0
    while found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
        peak_kib = int(found[1])
        time.sleep(SAMPLE_INTERVAL_S)
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return Costs((int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), time.monotonic() - start, peak_kib / 1024)
