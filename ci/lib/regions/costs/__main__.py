"""Measures what active-active regions cost, each figure beside its baseline from the same run.

  PYTHONPATH=ci python3 -m lib.regions.costs --ours PROGRAM --old PROGRAM [PART...]

  instructions  of a request in pipelines of 64, counted by callgrind outside the periodic task, less those of an idle server
  apply         the CPU time of a peer that applies those writes, and the bytes that it reads
  memory        `used_memory` without the backlog, for a million elements of strings, hashes, counters, leaderboards, carts,
                streams and bitmaps
  churn         a million keys come and go beside 100,000 that stay, while the peer is down
  merge         of a million strings, until all are updated: against a full resync, and against a tenth of the keys
  waits         the longest wait of a client that sends a request each millisecond during such a merge

Values have 100 bytes, and there is no AOF. Times are medians of rounds that take turns. It fails if the two ends of a
link differ, and never because of a figure. Use release builds on an idle machine.
"""

import argparse

from lib.arguments import count, one_of, positive, tool_parser
from lib.cases import exit_on_failure
from lib.performance.markdown import grid
from lib.regions.costs import merges, requests, sizes
from lib.regions.costs.benchmark import Benchmark
from lib.servers import exit_on_signals

PARTS = {
    "instructions": requests.instructions,
    "apply": requests.applying,
    "memory": sizes.memory,
    "churn": requests.churning,
    "merge": merges.merging,
    "waits": merges.waiting,
}
# With fewer keys the smallest backlog would hold their writes, and there would be no merge.
MIN_SCALE = 0.1


def parsed() -> argparse.Namespace:
    parser = tool_parser("python3 -m lib.regions.costs", __doc__)
    parser.add_argument("parts", nargs="*", type=one_of(PARTS), metavar="PART", default=list(PARTS))
    parser.add_argument("--ours", metavar="PROGRAM", required=True)
    parser.add_argument("--old", metavar="PROGRAM", default="", help="a release without regions, for `instructions`")
    parser.add_argument("--rounds", type=count, default=3)
    parser.add_argument("--scale", type=positive, default=1.0, help="multiplies the numbers of keys and requests")
    options = parser.parse_args()
    if "instructions" in options.parts and not options.old:
        parser.error("`instructions` needs --old")
    if options.scale < MIN_SCALE:
        parser.error(f"the smallest scale is {MIN_SCALE}")
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    benchmark = Benchmark(options.ours, options.old, options.scale, options.rounds)
    with exit_on_failure("lib.regions.costs", 1):
        for part in options.parts:
            rows = [row.cells() for row in PARTS[part](benchmark)]
            print(grid([part, "figure", "against", "its figure", "ratio", "target"], rows), end="\n\n", flush=True)


main()
