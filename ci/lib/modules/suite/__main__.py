"""Runs the tests of the module API that come with Redis 8.0 and Valkey 9.1 against Seawall.

  PYTHONPATH=ci python3 -m lib.modules.suite [--ours PROGRAM] [CASE...]

A CASE is `redis`, `valkey`, or one file of their tests/unit/moduleapi, such as `redis/hash`. Each file has a network
namespace of its own, and $UNIT_TIMEOUT_S seconds (300). It fails if a server crashes, if a test fails that failures.txt
does not list, or if a listed test passes.

Seawall has no MODULE UNLOAD. That command is left out, and the server restarts before it loads the next module. A test
that has passed only in this way is counted as `unloads`, and not as `passed`.
Two tests of each suite expect that replicas lack the keys that a module has not replicated. They run with
`propagate-module-keys no`.

Needs root, tclsh, a C compiler and the programs of `ci/install peers`. The first run installs Debian's sources.
"""

from collections import Counter
from functools import partial

from lib.cases import Case, Runner, Setup, case_parser
from lib.modules.catalog import PEERS, install
from lib.modules.suite.expected import listed_for, surprises
from lib.modules.suite.tree import build_modules, crashes, make_tree, run_unit, tests_of
from lib.waiting import Failed

TOTALS: dict[str, Counter[str]] = {product: Counter() for product in PEERS}


def summary(counts: Counter[str]) -> str:
    return ", ".join(f"{outcome} {counts[outcome]}" for outcome in ("passed", "unloads", "failed", "skipped"))


def check(setup: Setup, product: str, unit: str) -> str:
    listed = listed_for(f"{product}/{unit}")
    if any(entry.outcome == "omitted" for entry in listed):
        TOTALS[product]["omitted"] += 1
        return "NOT RUN, for the reason in failures.txt"
    make_tree(setup.home, product, unit, setup.ours)
    results = run_unit(setup.home, unit, [entry.title for entry in listed if entry.outcome == "skipped"])
    counts = Counter(result.outcome for result in results)
    TOTALS[product] += counts
    if faults := [*surprises(results, listed), *crashes(setup.home)]:
        raise Failed("\n    ".join([summary(counts), *faults]))
    return summary(counts)


def cases() -> dict[str, Case]:
    files = ((product, file) for product in PEERS for file in sorted(tests_of(product).glob("unit/moduleapi/*.tcl")))
    return {f"{product}/{file.stem}": partial(check, product=product, unit=file.stem) for product, file in files}


def main() -> None:
    parser = case_parser("python3 -m lib.modules.suite", __doc__)
    # Answers --help before anything is installed.
    parser.parse_args()
    install("sources")
    try:
        Runner(parser, cases()).run(install=build_modules)
    finally:
        for product, counts in TOTALS.items():
            print(f"The tests of {product}: {summary(counts)}. Files not run: {counts['omitted']}")


main()
