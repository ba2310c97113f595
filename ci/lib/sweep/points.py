"""Tries new seeds until each named point of the server is met: python3 -m lib.sweep.points SIMULATOR FIRST_SEED SCENARIO...

All transcripts are played first, since they meet most points. Then the time goes to the scenarios that have met most
points in the areas of the missing ones. A point has to be met within 200 seeds of each, as an injected bug has to be found.
"""

import os
import re
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

# ci/test gives a step at least this number of new seeds.
SEEDS_MAX = 200
# A scenario that meets no point of an area in this number of seeds does not reach it.
SEEDS_TO_KNOW = 4
# This number of successive seeds plays each transcript once.
TRANSCRIPT_SEEDS = 20
NEVER_MET = re.compile(r"^  NEVER MET: (.*)$", re.MULTILINE)
COUNTED = re.compile(r"^\d+ of the server's (\d+) points were met$", re.MULTILINE)


def area(point: str) -> str:
    return point.partition(":")[0]


@dataclass
class Scenario:
    name: str
    seeds: int = 0
    seconds: float = 0
    # The points that none of its runs has met. None before the first.
    unmet: set[str] | None = None


@dataclass
class Search:
    simulator: str
    first_seed: int
    scenarios: list[Scenario]
    has_failed: bool = False
    total: int = 0
    missing: set[str] = field(default_factory=set)

    def run(self) -> None:
        self.play(next(it for it in self.scenarios if it.name == "transcripts"), TRANSCRIPT_SEEDS)
        while self.missing and (scenario := self.choose()):
            self.play(scenario, 1)

    def choose(self) -> Scenario | None:
        if untried := [it for it in self.scenarios if it.unmet is None]:
            return untried[0]
        areas = set(map(area, self.missing))
        sought = {point for it in self.scenarios for point in it.unmet or () if area(point) in areas}
        reach = {it.name: len(sought - (it.unmet or set())) for it in self.scenarios}
        left = [it for it in self.scenarios if it.seeds < (SEEDS_MAX if reach[it.name] else SEEDS_TO_KNOW)]
        return min(left, key=lambda it: it.seconds / (1 + reach[it.name]), default=None)

    def play(self, scenario: Scenario, count: int) -> None:
        first, began = self.first_seed + scenario.seeds, time.monotonic()
        unmet = self.sweep(scenario.name, range(first, first + count))
        scenario.seeds, scenario.seconds = scenario.seeds + count, scenario.seconds + time.monotonic() - began
        scenario.unmet = unmet if scenario.unmet is None else scenario.unmet & unmet
        before, self.missing = self.missing, set.intersection(*(it.unmet for it in self.scenarios if it.unmet is not None))
        if self.missing != before:
            names = f": {'; '.join(sorted(self.missing))}" if 0 < len(self.missing) <= 5 else ""
            print(f"after {scenario.name} {first + count - 1}, {len(self.missing)} points are missing{names}", flush=True)

    def sweep(self, scenario: str, seeds: range) -> set[str]:
        """Returns the points that these runs have not met. It prints the runs that fail."""
        words = [self.simulator, "sweep", "--every-point", f"--scenario={scenario}", f"--seeds={seeds.start}..{seeds.stop}"]
        words += [f"--failures={len(seeds)}", *([f"--jobs={jobs}"] if (jobs := os.environ.get("SEAWALL_JOBS")) else [])]
        output = subprocess.run(words, stdout=subprocess.PIPE, text=True, errors="replace", check=False).stdout
        if not (counted := COUNTED.search(output)):
            sys.exit(f"{output}\nthis has counted no points: {' '.join(words)}")
        if "\nproblems  none\n" not in output:
            self.has_failed = True
            print(output[: counted.start()], flush=True)
        self.total = int(counted[1])
        return set(NEVER_MET.findall(output))


def main(simulator: str, first_seed: int, names: Sequence[str]) -> int:
    search = Search(simulator, first_seed, [Scenario(name) for name in names])
    search.run()
    runs = sum(it.seeds for it in search.scenarios)
    print(f"{search.total - len(search.missing)} of the server's {search.total} points were met in {runs} runs")
    for point in sorted(search.missing):
        print(f"  NEVER MET: {point}")
    return int(search.has_failed or bool(search.missing))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2]), sys.argv[3:]))
