"""Measures how many one-line mistakes in the server the simulator finds.

  ci/mutants [--seed N] [--count 300] [--area NAME]... [--random]
  ci/mutants --written FILE [--random]

It draws mutants by the seed: a statement or one side of && or || is dropped, a comparison is changed, another field of
the same type is read, a time is 20 times as long, or a limit of work is a twentieth. One copy of the simulator is built
with all of them. A survey of some seeds of each scenario shows which runs reach which mutant.
Each mutant then gets those runs, until one fails or its CPU time is used up.

A mutant that survives needs a new check, or a line in ci/lib/mutants/harmless.txt. The status is 1 if less than
90 % are reached, or less than 90 % of those that are not harmless are found. The budget is CPU time, so the result
depends on the machine, and CI does not run this. After closing a gap, measure with a new seed.

  found          a run failed, panicked or did not end, and passes without the mutant
  not reached    no run of the survey executes the line
  no difference  wherever it was reached, it would have given the same value
  no effect      the surveyed runs have the same trace with it
  survived       a run took another course, and passed

The FILE of --written is TOML. `find` must occur once in the source. MISTAKE is true while that mistake is on.

  [[mistake]]
  file = "src/ha/group/driving.rs"
  what = "a follower never learns of a commit by a heartbeat"
  find = "self.step(Input::Heartbeat, now);"
  replace = "if !MISTAKE { self.step(Input::Heartbeat, now); }"
"""

import argparse
import os
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib.mutants import tree, trials, written
from lib.mutants.sites import Site
from lib.mutants.trials import Result, Verdict

MUTANTS_MAX = 4096
SHARE_MIN = 0.9
HARMLESS = Path(__file__).with_name("harmless.txt")


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("ci/mutants", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="decides which mutants are drawn")
    parser.add_argument("--count", type=int, default=300, help="the number of mutants")
    parser.add_argument("--area", action="append", choices=list(tree.AREAS), help="by default all")
    parser.add_argument("--written", type=Path, help="takes the mistakes from this file, and draws none")
    parser.add_argument("--random", action="store_true", help="uses no expected replies of transcripts")
    parser.add_argument("--survey", type=int, default=10, help="the seeds of each scenario in the survey")
    parser.add_argument("--runs", default="", help="uses only the scenarios and transcripts with this in their name")
    parser.add_argument("--cpu-seconds", type=float, default=20, help="for each mutant")
    parser.add_argument("--only", type=int, action="append", help="tries only the mutant with this number")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="runs at a time")
    parser.add_argument("--list", action="store_true", help="prints a draw, without building it")
    parser.add_argument("--folder", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--profile", required=True, help=argparse.SUPPRESS)
    chosen = parser.parse_args()
    if not 0 < chosen.count <= MUTANTS_MAX or chosen.survey < 1:
        parser.error(f"--count is from 1 to {MUTANTS_MAX}, and --survey at least 1")
    return chosen


def harmless_names() -> set[str]:
    """In the file, a comment gives the reason for the names below it."""
    return {line for line in HARMLESS.read_text().splitlines() if line and not line.startswith("#")}


def survey(simulator: Path, chosen: argparse.Namespace, pool: ThreadPoolExecutor) -> list[Result]:
    runs = [run for run in trials.surveyed(simulator, chosen.survey, chosen.runs) if not (chosen.random and run.is_transcript)]
    results = list(pool.map(lambda run: trials.play(simulator, run, None), runs))
    for result in filter(trials.has_failed, results):
        print(f"without a mutant, {result.run.scenario} seed {result.run.seed} fails: {result.reason}")
    print(f"the survey has taken {sum(result.cpu_s for result in results):.0f} CPU s", flush=True)
    return results


def describe(number: int, site: Site, verdict: Verdict) -> str:
    found = f"\n{'':19}{verdict.witness}" if verdict.witness else ""
    cost = f"line {site.line}, {verdict.runs} runs, {verdict.cpu_s:.1f} s"
    return f"{number:4} {verdict.outcome:13} {site.name} ({cost}){found}"


def print_table(outcomes: dict[str, Counter[str]]) -> None:
    columns = ["not reached", "no difference", "no effect", "survived", "harmless", "found"]
    print(f"\n{'area':12}{'mutants':>8}" + "".join(f"{column:>15}" for column in columns))
    for area, counts in outcomes.items():
        print(f"{area:12}{counts.total():8}" + "".join(f"{counts[column]:15}" for column in columns))


def conclude(tried: list[tuple[Site, Verdict]]) -> bool:
    harmless, outcomes = harmless_names(), {area: Counter[str]() for area in [*tree.AREAS, "all"]}
    for site, verdict in tried:
        outcome = "harmless" if verdict.outcome not in ("found", "not reached") and site.name in harmless else verdict.outcome
        for area in {tree.area_of(site.file) or "all", "all"}:
            outcomes[area][outcome] += 1
    print_table(outcomes)
    counts = outcomes["all"]
    reached = 1 - counts["not reached"] / counts.total()
    found = counts["found"] / max(1, counts.total() - counts["harmless"])
    print(f"reached: {reached:.0%}. Found, of all that are not shown to be harmless: {found:.0%}")
    print(f"first found by a transcript: {sum(verdict.is_by_transcript for _, verdict in tried)}")
    return min(reached, found) >= SHARE_MIN


def measure(mutants: list[Site], simulator: Path, chosen: argparse.Namespace) -> bool:
    numbers = [number for number in range(len(mutants)) if not chosen.only or number in chosen.only]
    tried = []
    with ThreadPoolExecutor(chosen.jobs) as pool:
        results = survey(simulator, chosen, pool)
        verdicts = pool.map(lambda number: trials.try_mutant(simulator, number, results, chosen.cpu_seconds), numbers)
        for number, verdict in zip(numbers, verdicts, strict=True):
            print(describe(number, mutants[number], verdict), flush=True)
            tried.append((mutants[number], verdict))
    return bool(tried) and conclude(tried)


def mutants_of(chosen: argparse.Namespace) -> list[Site]:
    if chosen.written:
        return written.read(chosen.written)
    candidates = tree.all_sites(chosen.area or tree.AREAS)
    print(f"{len(candidates)} places for a mistake", flush=True)
    if chosen.list:
        return tree.draw(candidates, chosen.count, chosen.seed)
    return tree.compiling_draw(chosen.folder, candidates, chosen.count, chosen.seed)


def main() -> None:
    chosen = options()
    mutants = mutants_of(chosen)
    if chosen.list:
        print("\n".join(site.name for site in mutants))
        return
    tree.write_copy(chosen.folder, dict(enumerate(mutants)))
    simulator = tree.build(chosen.folder, chosen.profile, has_core_tests=not chosen.random)
    print(f"to repeat a run: SEAWALL_MUTANT=NUMBER {simulator} run --scenario NAME --seed N", flush=True)
    sys.exit(0 if measure(mutants, simulator, chosen) else 1)


if __name__ == "__main__":
    main()
