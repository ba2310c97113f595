"""Figures, their targets, and the table of both."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

ROW = "{:<62}{:>11}{:>11}{:>8}  {:<17}{}"
HEADING = ROW.format("", "ours", "other", "ratio", "range", "target")


@dataclass(frozen=True)
class Ratio:
    title: str
    ours: float
    # None if the other program is left out.
    other: float | None
    target: float
    is_minimum: bool = False


def print_row(rounds: Sequence[Ratio]) -> bool:
    """Prints the medians of one figure. Returns whether it misses its target."""
    first, ours = rounds[0], f"{median(it.ours for it in rounds):,.2f}"
    pairs = [(it.other, it.ours / it.other) for it in rounds if it.other is not None]
    if not pairs:
        print(ROW.format(first.title, ours, "", "", "", "not compared"), flush=True)
        return False
    others, ratios = zip(*pairs, strict=True)
    ratio: float = median(ratios)
    is_missed = ratio < first.target if first.is_minimum else ratio > first.target
    verdict = f"{'>=' if first.is_minimum else '<='} {first.target}, {'MISSED' if is_missed else 'met'}"
    spread = f"{min(ratios):.3f} to {max(ratios):.3f}" if len(ratios) > 1 else ""
    print(ROW.format(first.title, ours, f"{median(others):,.2f}", f"{ratio:.3f}", spread, verdict), flush=True)
    return is_missed
