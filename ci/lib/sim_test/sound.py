"""Sound programs on current libraries get no false alarm, whether the machine is idle or busy."""

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from lib.commands import start_program
from lib.group_clients import libraries
from lib.installers import node_with
from lib.sim_test import samples
from lib.sim_test.simulator import TIMEOUT_S, Report, Simulator
from lib.sim_test.verdicts import print_findings

SOURCES = samples.SOURCES / "sound"
MIN_RUNS = 20
ENDLESS = ("--for", "4")
NO_PROOF = 3
BUSY_PROCESSES_PER_CORE = 2
CASES_WHEN_BUSY = ("reply-lost", "primary-killed", "primary-gone")
# This program also ends if its parent is killed, and at the latest after the seconds of its second argument.
SPIN = """
import os, sys, time
parent, end = int(sys.argv[1]), time.monotonic() + int(sys.argv[2])
while os.getppid() == parent and time.monotonic() < end:
    pass
"""


@dataclass(frozen=True)
class Program:
    file: str
    # These options state its deployment and its needs.
    options: tuple[str, ...]
    # Some topologies have too few cases to reach MIN_RUNS with one run of each.
    runs_per_case: int = 1

    def command(self) -> list[str]:
        source = str(SOURCES / self.file)
        if self.file.endswith(".py"):
            return [str(samples.python_with_libraries()), source]
        node_redis = node_with(libraries.HOME / "node-redis", f"redis@{libraries.NODE_REDIS}") / "node_modules"
        return ["env", f"NODE_PATH={samples.node_modules()}:{node_redis}", "node", source]


def may_lose(*patterns: str) -> tuple[str, ...]:
    return tuple(word for pattern in patterns for word in ("--may-lose", pattern))


PROGRAMS = {
    "cache-aside": Program("cache_aside.py", (*ENDLESS, *may_lose("cache:*"))),
    "order-stream": Program("order_stream.py", (*ENDLESS, *may_lose("orders", "shipped"), "--may-repeat", "orders")),
    "catalogue-import": Program("catalogue_import.py", ("--persistence", "always")),
    "rate-limiter": Program("rate_limiter.cjs", may_lose("limit:*")),
    "leader": Program("leader.cjs", (*ENDLESS, "--topology", "group"), runs_per_case=2),
    "sessions": Program("sessions.cjs", (*ENDLESS, "--topology", "cluster", *may_lose("session:*"))),
    "notifications": Program("notifications.cjs", ENDLESS),
    "bullmq": Program("thumbnails.cjs", (*ENDLESS, *may_lose("bull:thumbnails:*"), "--may-repeat", "bull:thumbnails:*")),
    "celery": Program("celery_mail.py", (*ENDLESS, *may_lose("celery*", "unacked*", "_kombu.*"), "--may-repeat", "celery")),
    # After a lost reply, redis-py repeats the transaction in which a worker counts a job and appends its result.
    "rq": Program("rq_reports.py", (*ENDLESS, *may_lose("rq:*"), "--may-repeat", "rq:worker:*", "--may-repeat", "rq:results:*")),
}


def sound(sim: Simulator) -> None:
    for name in sim.selected(PROGRAMS):
        program = PROGRAMS[name]
        report = sim.test(program.command(), *program.options, "--runs", program.runs_per_case)
        passed = report.count("passed")
        text = f"{name}: {passed} of {report.runs} runs pass in {report.seconds:.0f} s, {describe(report)}"
        sim.expect(report.status == 0 and passed == report.runs >= MIN_RUNS, text, report)
        print_findings(report)


def sound_when_busy(sim: Simulator) -> None:
    cases = [word for case in CASES_WHEN_BUSY for word in ("--case", case)]
    for name in sim.selected(PROGRAMS):
        program = PROGRAMS[name]
        # The libraries are installed before the machine gets busy.
        command = program.command()
        with busy_cores(sim.folder("busy") / "output.txt"):
            report = sim.test(command, *program.options, *cases)
        passed, unproven = report.count("passed"), report.count("inconclusive")
        text = f"{name}, busy: of {report.runs} runs, {passed} pass and {unproven} prove nothing"
        sim.expect(report.status in (0, NO_PROOF), text, report)
        print_findings(report)


def describe(report: Report) -> str:
    recovery_s, case = max((scenario["figures"].get("recovery_s", 0), scenario["name"]) for scenario in report.scenarios)
    suspected = sum(map(bool, report.figure("suspicions").values()))
    return f"the longest recovery takes {recovery_s:.1f} s ({case}), and {suspected} cases have suspicions"


@contextmanager
def busy_cores(log: Path) -> Iterator[None]:
    with ExitStack() as stack:
        for _ in range(BUSY_PROCESSES_PER_CORE * len(os.sched_getaffinity(0))):
            start_program(stack, [sys.executable, "-c", SPIN, os.getpid(), TIMEOUT_S], log)
        yield
