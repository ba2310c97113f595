"""Decides which scenario and seeds the hunt runs next. It reads no clock and starts no program.

Each scenario first gets one run, however short the time is. After that the scenarios share the time, not the number of
runs, since a run of one can cost a thousand times as much as a run of another.
"""

import zlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from enum import Enum

from lib.due.points import Met
from lib.due.tables import NONE
from lib.sweep.points import TRANSCRIPT_SEEDS, area

# No scenario gets more seeds in one hunt. ci/test reserves this number for each part, so that no seed is used twice.
SEEDS_MAX = 10_007
REPEAT_EVERY = 20
# A turn is planned to take this time: long enough to pay for the start of a process, and short enough to share the time evenly.
TURN_S = 3
# The hunt looks for a point that it has not met for this number of days, well before that becomes a finding.
SOUGHT_AFTER_DAYS = 2
# These scenarios get this many shares of the time: one that has met a sought point before, and one that reaches its area.
SHARES_OF_HINT, SHARES_OF_AREA = 10, 3


class Repeat(Enum):
    NO = "once"
    # Two runs in one process differ if the first leaves state behind.
    IN_PROCESS = "twice in one process"
    # Runs in two processes differ if addresses or the keys of hash tables reach the trace.
    IN_TWO_PROCESSES = "in two processes"


@dataclass(frozen=True)
class Turn:
    scenario: str
    seeds: range
    repeat: Repeat


@dataclass
class Progress:
    """What one scenario has done in this hunt."""

    name: str
    seeds: int = 0
    repeated: int = 0
    seconds: float = 0
    met: set[str] = field(default_factory=set)
    # A scenario that has failed gets no further turn, so that one bug does not fill the findings.
    has_failed: bool = False


def sought_points(table: Mapping[str, Met], today: date) -> dict[str, Met]:
    return {point: met for point, met in table.items() if met.scenario == NONE or (today - met.day).days >= SOUGHT_AFTER_DAYS}


def shares_of(scenario: Progress, hints: Collection[str], areas: Collection[str]) -> int:
    if scenario.name in hints:
        return SHARES_OF_HINT
    return SHARES_OF_AREA if any(area(point) in areas for point in scenario.met) else 1


def next_scenario(scenarios: Sequence[Progress], sought: Mapping[str, Met], seconds_left: float) -> Progress | None:
    """Returns None when the hunt is over."""
    if waiting := [it for it in scenarios if it.seeds == 0]:
        return waiting[0]
    left = [it for it in scenarios if seconds_left > 0 and it.seeds < SEEDS_MAX and not it.has_failed]
    # Only transcripts meet some of the points, so all of them are played before the time is shared.
    if unfinished := [it for it in left if it.name == "transcripts" and it.seeds < TRANSCRIPT_SEEDS]:
        return unfinished[0]
    hints, areas = {met.scenario for met in sought.values()}, set(map(area, sought))
    return min(left, key=lambda it: it.seconds / shares_of(it, hints, areas), default=None)


def next_turn(scenario: Progress, first_seed: int, jobs: int) -> Turn:
    """A seed that is repeated has a turn of its own. The two ways of repeating alternate."""
    seed = first_seed + scenario.seeds
    # Some scenarios choose their case by the seed's remainder. The offset makes each hunt repeat other cases.
    position = scenario.seeds + zlib.crc32(f"{scenario.name} {first_seed}".encode())
    cycle, place = divmod(position, REPEAT_EVERY)
    if place == 0:
        return Turn(scenario.name, range(seed, seed + 1), Repeat.IN_TWO_PROCESSES if cycle % 2 else Repeat.IN_PROCESS)
    fitting = jobs * max(1, int(TURN_S * scenario.seeds / scenario.seconds) // jobs) if scenario.seconds else 1
    count = min(fitting, REPEAT_EVERY - place, SEEDS_MAX - scenario.seeds)
    return Turn(scenario.name, range(seed, seed + count), Repeat.NO)
