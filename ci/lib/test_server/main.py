"""Measures the server for tests: its start against that of Redis 8.8, and a pytest suite against fakeredis.

  ci/test-server [--ours PROGRAM] [--starts N] [--tests N] [--rounds N] [start] [suites]

start    the time from starting the program to the first PONG, and the CPU time of all its processes and threads until then
suites   the time of a whole pytest run in which each test has a fresh state, and the CPU time of pytest and the servers

The candidates take turns, and each figure is a median. Installs pytest, redis-py and fakeredis. Needs Linux.
"""

import argparse
import os
from collections.abc import Mapping

from lib.arguments import count, one_of, program, tool_parser
from lib.cases import exit_on_failure
from lib.programs import build, installed, path_of
from lib.rounds import Figures
from lib.servers import exit_on_signals
from lib.test_server.start import measure_starts
from lib.test_server.suites import SUITES, measure_suite
from lib.waiting import Failed

PARTS = ["start", "suites"]


def read_options() -> argparse.Namespace:
    parser = tool_parser("ci/test-server", __doc__)
    parser.add_argument("--ours", type=program, metavar="PROGRAM", help="the server (default: a release build is made)")
    parser.add_argument("--starts", type=count, default=51, metavar="N", help="starts of each server (default: 51)")
    parser.add_argument("--tests", type=count, default=1000, metavar="N", help="tests in a suite (default: 1000)")
    parser.add_argument("--rounds", type=count, default=5, metavar="N", help="runs of each suite (default: 5)")
    parser.add_argument("parts", nargs="*", type=one_of(PARTS), default=PARTS, metavar="PART")
    return parser.parse_args()


def built_server() -> str:
    build("seawall", default_profile="release")
    return path_of(default_profile="release")


def print_figures(title: str, figures: Figures, unit: str) -> None:
    """The last line has the ratios of the first candidate to the second."""
    (first, ours), (second, theirs) = list(figures.items())[:2]
    ratios = {field: ours[field] / theirs[field] for field in ours}
    print(f"\n{title:44}" + "".join(f"{f'{field} {unit}':>12}" for field in ours))
    for name, fields in {**figures, f"{first} / {second}": ratios}.items():
        print_row(name, fields)


def print_row(name: str, fields: Mapping[str, float]) -> None:
    print(f"  {name:42}" + "".join(f"{value:12.2f}" for value in fields.values()), flush=True)


def compare_starts(ours: str, starts: int) -> None:
    if not (redis := installed().get("redis88")):
        raise Failed("redis88-server is not installed. ci/lib/install-peers installs it")
    print_figures("until ready", measure_starts(ours, redis, starts), "ms")


def main() -> None:
    options = read_options()
    exit_on_signals()
    with exit_on_failure("ci/test-server", 1):
        ours = options.ours or built_server()
        print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
        if "start" in options.parts:
            compare_starts(ours, options.starts)
        for name in SUITES if "suites" in options.parts else []:
            print_figures(f"{options.tests} tests, {name}", measure_suite(ours, name, options.tests, options.rounds), "s")
