"""Sweeps new seeds of these scenarios for a time, and runs every twentieth seed twice to compare its traces.

It fails if a run does. A point that is not met does not fail it: `ci/test due` adds up the points of all hunts.
"""

import argparse
import os
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path

from lib.due import points
from lib.due.tables import Problem
from lib.sweep.schedule import (
    SEEDS_MAX,
    Progress,
    Repeat,
    Turn,
    next_scenario,
    next_turn,
    sought_points,
)
from lib.sweep.turns import Outcome, Simulator


@dataclass
class Hunt:
    simulator: Simulator
    first_seed: int
    scenarios: list[Progress]
    table: dict[str, points.Met]
    today: date
    clock: Callable[[], float] = time.monotonic
    # The table may have other points than the server until a turn has listed those of the server.
    knows_points: bool = False

    def run(self, seconds: float) -> None:
        end = self.clock() + seconds
        while scenario := next_scenario(self.scenarios, sought_points(self.table, self.today), end - self.clock()):
            self.play(scenario, next_turn(scenario, self.first_seed, self.simulator.jobs))

    def play(self, scenario: Progress, turn: Turn) -> None:
        began = self.clock()
        outcome = self.simulator.play(turn)
        scenario.seconds += self.clock() - began
        scenario.seeds += len(turn.seeds)
        scenario.repeated += turn.repeat is not Repeat.NO
        self.add_points(scenario, outcome)
        if outcome.failures:
            scenario.has_failed = True
            print(outcome.failures, flush=True)

    def add_points(self, scenario: Progress, outcome: Outcome) -> None:
        if outcome.points is not None:
            self.table, self.knows_points = points.with_names(self.table, outcome.points, self.today), True
        if self.knows_points and outcome.unmet is not None:
            scenario.met |= self.table.keys() - outcome.unmet
            self.table = points.with_met(self.table, scenario.met, scenario.name, self.today)

    def summary(self) -> str:
        lines = [f"{it.name}: {it.seeds} seeds, {it.repeated} of them twice, in {it.seconds:.1f} s" for it in self.scenarios]
        met = set().union(*(it.met for it in self.scenarios))
        failed = " ".join(it.name for it in self.scenarios if it.has_failed)
        return "\n".join([*lines, f"These runs have met {len(met)} of the server's {len(self.table)} points.", f"problems  {failed or 'none'}"])


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("ci/sweep --hunt", description=__doc__)
    parser.add_argument("simulator")
    parser.add_argument("scenarios", nargs="+")
    parser.add_argument("--seconds", type=float, required=True)
    # Hunts that begin in different seconds share no seed.
    parser.add_argument("--seed", type=int, default=int(time.time()) * SEEDS_MAX, help="the first seed (default: from the time)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="the number of runs at a time")
    parser.add_argument("--points", type=Path, help="reads and updates this table of points (default: only reads ci/points.tsv)")
    return parser.parse_args()


def main(options: argparse.Namespace) -> int:
    table, scenarios = points.read(options.points or Path("ci/points.tsv")), [Progress(name) for name in options.scenarios]
    hunt = Hunt(Simulator(options.simulator, max(1, options.jobs)), options.seed, scenarios, table, datetime.now(UTC).date())
    print(f"--- {len(scenarios)} scenarios for {options.seconds:g} s, with the seeds from {options.seed} on", flush=True)
    hunt.run(options.seconds)
    if options.points:
        points.write(options.points, hunt.table)
    print(hunt.summary())
    return int(any(it.has_failed for it in scenarios))


if __name__ == "__main__":
    try:
        sys.exit(main(read_options()))
    except (Problem, OSError) as problem:
        sys.exit(f"ci/sweep --hunt: {problem}")
