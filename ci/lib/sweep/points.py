"""Tries new seeds until each named point of the server is met.

  python3 -m lib.sweep.points SIMULATOR FIRST_SEED HINTS SCENARIO...

All transcripts are played first, since they meet most points. Then the time goes to the scenarios that have met most
points in the areas of the missing ones. A point has to be met within 200 seeds of each, as an injected bug has to be found.

The file HINTS keeps the scenario that met each point the last time. That changes only the order of the runs.
"""

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

# ci/test gives a step at least this number of new seeds.
SEEDS_MAX = 200
# A scenario that meets no point of an area in this number of seeds does not reach it.
SEEDS_TO_KNOW = 4
# This number of successive seeds plays each transcript once.
TRANSCRIPT_SEEDS = 20
# A scenario that has met a missing point in an earlier search gets this many times its share.
HINT_WEIGHT = 20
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
    hints_file: Path
    hints: dict[str, str] = field(default_factory=dict)
    has_failed: bool = False
    total: int = 0
    missing: set[str] = field(default_factory=set)

    def run(self) -> None:
        self.hints = json.loads(self.hints_file.read_text()) if self.hints_file.exists() else {}
        self.play(next(it for it in self.scenarios if it.name == "transcripts"), TRANSCRIPT_SEEDS)
        while self.missing and (scenario := self.choose()):
            self.play(scenario, 1)

    def choose(self) -> Scenario | None:
        areas = set(map(area, self.missing))
        sought = {point for it in self.scenarios for point in it.unmet or () if area(point) in areas}
        hinted = {self.hints.get(point) for point in self.missing}
        reach = {it.name: len(sought - it.unmet) if it.unmet is not None else 0 for it in self.scenarios}
        left = [it for it in self.scenarios if it.seeds < (SEEDS_MAX if reach[it.name] or it.name in hinted else SEEDS_TO_KNOW)]
        shares = {name: (1 + count) * (HINT_WEIGHT if name in hinted else 1) for name, count in reach.items()}
        return min(left, key=lambda it: it.seconds / shares[it.name], default=None)

    def play(self, scenario: Scenario, count: int) -> None:
        first, began = self.first_seed + scenario.seeds, time.monotonic()
        unmet = self.sweep(scenario.name, range(first, first + count))
        scenario.seeds, scenario.seconds = scenario.seeds + count, scenario.seconds + time.monotonic() - began
        scenario.unmet = unmet if scenario.unmet is None else scenario.unmet & unmet
        before, self.missing = self.missing, set.intersection(*(it.unmet for it in self.scenarios if it.unmet is not None))
        if self.missing != before:
            self.save_hints(dict.fromkeys(before - self.missing, scenario.name))
            names = f": {'; '.join(sorted(self.missing))}" if 0 < len(self.missing) <= 5 else ""
            print(f"after {scenario.name} {first + count - 1}, {len(self.missing)} points are missing{names}", flush=True)

    def save_hints(self, met: dict[str, str]) -> None:
        self.hints |= met
        new = self.hints_file.with_suffix(f".{os.getpid()}")
        new.write_text(json.dumps(self.hints, indent=0, sort_keys=True))
        new.replace(self.hints_file)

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


def main(simulator: str, first_seed: int, hints_file: Path, names: Sequence[str]) -> int:
    search = Search(simulator, first_seed, [Scenario(name) for name in names], hints_file)
    search.run()
    runs = sum(it.seeds for it in search.scenarios)
    print(f"{search.total - len(search.missing)} of the server's {search.total} points were met in {runs} runs")
    for point in sorted(search.missing):
        print(f"  NEVER MET: {point}")
    return int(search.has_failed or bool(search.missing))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]), sys.argv[4:]))
