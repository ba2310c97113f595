"""Which figures are findings. For each measure, less is better."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple


@dataclass(frozen=True)
class Rule:
    """A figure breaks the rule if it is more than `ratio` times Redis's, and also exceeds it by more than `margin`."""

    title: str
    unit: str
    ratio: float
    margin: float
    reason: str


RULES = {
    "expired_age_s": Rule("age of expired data", "s", 3, 1.5, "Redis finds expired keys by sampling, so its own figure varies"),
    "longest_wait_s": Rule("longest wait of a writer", "s", 2, 0.5, "a busy disk or a fork can stop either server briefly"),
    "burst_slowdown": Rule("slowdown of a write burst", "x", 2, 1, "a busy machine slows both bursts, but not equally"),
    "errors": Rule("errors other than OOM", "", 1, 0, "all requests are valid, so one error is too many"),
    "oom_errors": Rule("OOM errors", "", 3, 100, "at the limit, a few bytes decide whether a write fits"),
    "miss_percent": Rule("cache misses", "%", 1.25, 5, "eviction and the timing of TTLs move the hit ratio by a few points"),
    "evicted_keys": Rule("evicted keys", "", 2, 2000, "a full cache evicts all the time, in amounts that vary"),
    "peak_resident_mb": Rule("peak of resident memory", "MB", 2, 48, "allocators return free pages at different times"),
    "peak_used_mb": Rule("peak of used_memory", "MB", 2, 32, "samples can miss the short peak of a buffer"),
    "settled_used_mb": Rule("used_memory after the events", "MB", 2, 8, "empty servers differ by a few megabytes"),
    "shrunk_value_bytes": Rule("size of a shrunk value", "bytes", 3, 512, "spare room for a few elements saves reallocations"),
    "save_s": Rule("time of a save", "s", 1.5, 2, "a save ends with a sync, whose time depends on the disk's other users"),
    "resync_s": Rule("time of a full resync", "s", 1.5, 2.5, "a resync may have to wait for a save or for a timer"),
    "crashes": Rule("crashes", "", 1, 0, "no workload may end a server"),
}
# A busy machine does not explain these, and a second run might not meet them again. So one run is enough.
CERTAIN_RULES = ("errors", "crashes")
# A run that lasts for hours keeps this many rounds for each measure: those in which it was worst.
ROUNDS_KEPT = 10


class Measure(NamedTuple):
    """`rule` is a key of RULES. `subject` tells several figures of one rule apart, such as those of keys and of fields."""

    rule: str
    subject: str = ""

    def title(self) -> str:
        return RULES[self.rule].title + (f" ({self.subject})" if self.subject else "")


Figures = Mapping[Measure, float]


@dataclass(frozen=True)
class Pair:
    """The figures of both sides for one measure in one round. `detail` has the text of an error or a crash."""

    measure: Measure
    round: int
    ours: float
    theirs: float
    detail: str = ""
    # The part of our figure that is not judged, for a reason that the manual states.
    allowance: float = 0

    def excess(self) -> float:
        """How far our figure is above the highest one that the rule allows."""
        rule = RULES[self.measure.rule]
        return self.ours - self.allowance - max(self.theirs * rule.ratio, self.theirs + rule.margin)

    def breaks_rule(self) -> bool:
        return self.excess() > 0

    def figures(self) -> str:
        ours, theirs = (f"{figure:.0f}" if figure >= 100 else f"{figure:.3g}" for figure in (self.ours, self.theirs))
        return f"{ours} against {theirs} {RULES[self.measure.rule].unit}".rstrip()


@dataclass(frozen=True)
class Finding:
    first: Pair
    # This is the same round of a second run, if there was a need for one.
    again: Pair | None = None


def pair_up(number: int, ours: Figures, theirs: Figures, last_error: str = "") -> list[Pair]:
    """A figure that only one side has, such as the time of a save that the other could not begin, is left out."""
    return [
        Pair(measure, number, ours[measure], theirs[measure], last_error if measure.rule == "errors" else "")
        for measure in sorted(ours)
        if measure in theirs
    ]


class Summary:
    """The worst rounds of a run, for each measure. Its size does not depend on the run's length."""

    def __init__(self) -> None:
        self.kept: dict[Measure, list[Pair]] = {}

    def add(self, pairs: Iterable[Pair]) -> None:
        for pair in pairs:
            kept = [*self.kept.get(pair.measure, []), pair]
            self.kept[pair.measure] = sorted(kept, key=Pair.excess, reverse=True)[:ROUNDS_KEPT]

    def worst(self) -> list[Pair]:
        return [self.kept[measure][0] for measure in sorted(self.kept)]


class Verdict:
    """Decides which measures of a first run are findings: those that break their rule in the same round of a second run."""

    def __init__(self, first_run: Summary, repeats: bool) -> None:
        self.findings: dict[Measure, Finding] = {}
        # These pairs have broken their rule once. The worst of each measure comes first.
        self.suspects: dict[Measure, list[Pair]] = {}
        for worst in filter(Pair.breaks_rule, first_run.worst()):
            if repeats and worst.measure.rule not in CERTAIN_RULES:
                self.suspects[worst.measure] = list(filter(Pair.breaks_rule, first_run.kept[worst.measure]))
            else:
                self.findings[worst.measure] = Finding(worst)

    def on_second_run(self, pairs: Iterable[Pair]) -> None:
        for again in filter(Pair.breaks_rule, pairs):
            if again.measure.rule in CERTAIN_RULES:
                self.findings.setdefault(again.measure, Finding(again))
            elif first := next((it for it in self.suspects.get(again.measure, []) if it.round == again.round), None):
                self.findings[again.measure] = Finding(first, again)
                del self.suspects[again.measure]

    def has_suspect_after(self, number: int) -> bool:
        return any(pair.round > number for pairs in self.suspects.values() for pair in pairs)
