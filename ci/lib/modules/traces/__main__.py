"""Runs a random load on Redis 8.8 and on Seawall, with a module that traces its callbacks, and compares the traces.

  PYTHONPATH=ci python3 -m lib.modules.traces [--ours PROGRAM] [--seeds FIRST..LAST|COUNT] [--all] [CASE...]

  reference   Each known difference in known.py has its sentence in docs/reference/module-api.md.
  redis       Redis gives the same trace twice, so the load leaves nothing to chance.
  seawall     Seawall's trace is that of Redis, but for the known differences.
  sanitized   Runs only if it is named, and needs a server that `ci/sanitize --build` has made. Repeats `seawall`, and
              fails on any report of AddressSanitizer.

With 100 seeds or more, a case also fails if a kind of callback never came, or if a known difference was never seen.

Each case has a network namespace of its own. Needs root, a C compiler and the servers of `ci/install peers`. The first
run installs Debian's sources of Redis, for their header. A failed case keeps the logs and traces of its last seed.
"""

import argparse
import os
import time
from functools import partial

from lib.arguments import count
from lib.cases import Case, Runner, case_parser
from lib.modules.catalog import install
from lib.modules.sanitized import sanitized
from lib.modules.traces.comparison import redis_twice, with_seawall
from lib.modules.traces.known import in_reference


def seeds(word: str) -> range:
    first, dots, last = word.partition("..")
    if not dots:
        start = int(os.environ.get("SEAWALL_SEED") or time.time())
        return range(start, start + count(word))
    if int(first) > int(last):
        raise argparse.ArgumentTypeError(f"{word} has no seed")
    return range(int(first), int(last) + 1)


def main() -> None:
    parser = case_parser("python3 -m lib.modules.traces", __doc__)
    parser.add_argument("--seeds", type=seeds, default="200", metavar="FIRST..LAST|COUNT", help="a count starts at $SEAWALL_SEED, or else at the time (default: 200)")
    parser.add_argument("--all", action="store_true", help="prints every difference, and not only the first")
    options = parser.parse_args()
    seawall = partial(with_seawall, seeds=options.seeds, prints_all=options.all)
    cases: dict[str, Case] = {
        "reference": in_reference,
        "redis": partial(redis_twice, seeds=options.seeds, prints_all=options.all),
        "seawall": seawall,
        "sanitized": partial(sanitized, case=seawall),
    }
    runner = Runner(parser, cases, only_by_name=["sanitized"])
    runner.run(needs_ours=runner.has("seawall", "sanitized"), install=partial(install, "sources"))


main()
