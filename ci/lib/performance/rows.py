"""A figure of Seawall beside a baseline and a target. Commands print such rows, and ci/performance makes tables of them."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from statistics import median

from lib.performance.figures import Table, listing
from lib.performance.markdown import grid, line, number


class Noted(float):
    """A figure with a remark, such as the setting with which it was reached."""

    note = ""


def noted(value: float, note: str) -> Noted:
    figure = Noted(value)
    figure.note = note
    return figure


@dataclass(frozen=True)
class Row:
    title: str
    # Seawall's figure, and then that of `against` if it was measured.
    figures: Sequence[float]
    # The most that the ratio of the two may be, or with `is_minimum` the least.
    target: float | None = None
    against: str = ""
    is_minimum: bool = False
    # The ratio of each round, if the figures are medians.
    ratios: Sequence[float] = ()

    @property
    def ratio(self) -> float | None:
        if self.ratios:
            return median(self.ratios)
        if len(self.figures) < 2:
            return None
        return self.figures[0] / self.figures[1] if self.figures[1] else float("inf")

    @property
    def is_missed(self) -> bool:
        if self.target is None or self.ratio is None:
            return False
        return self.ratio < self.target if self.is_minimum else self.ratio > self.target


def median_rows(rows: Iterable[Row]) -> list[Row]:
    """Joins the rounds of each row. Ratios are taken within a round, because the machine's speed drifts between rounds."""
    rounds: dict[tuple[str, str], list[Row]] = {}
    for row in rows:
        rounds.setdefault((row.title, row.against), []).append(row)
    return [median_row(it) if len(it) > 1 else it[0] for it in rounds.values()]


def median_row(rounds: Sequence[Row]) -> Row:
    figures = [median(column) for column in zip(*(row.figures for row in rounds), strict=True)]
    return replace(rounds[0], figures=figures, ratios=[row.ratio for row in rounds if row.ratio is not None])


def remark(figure: float) -> str:
    return f" ({figure.note})" if isinstance(figure, Noted) else ""


def cells(row: Row) -> list[str]:
    ours, *others = (number(figure) + remark(figure) for figure in row.figures)
    if not others:
        return [row.title, ours, "", "", "", ""]
    spread = f" ({min(row.ratios):.3f} to {max(row.ratios):.3f})" if row.ratios else ""
    target = "" if row.target is None else f"{'at least' if row.is_minimum else 'at most'} {row.target}{', MISSED' * row.is_missed}"
    return [row.title, ours, row.against, others[0], f"{row.ratio:.3f}{spread}", target]


def print_rows(rows: Iterable[Row], title: str = "what") -> list[str]:
    """Prints each row as soon as it is measured. Returns a sentence for each target that is missed."""
    print(grid([title, "Seawall", "against", "its figure", "ratio", "target"], []), flush=True)
    missed = []
    for row in rows:
        print(line(cells(row)), flush=True)
        if row.is_missed:
            missed.append(f"{row.title}: {row.ratio:.2f} of {row.against} misses the target of {row.target}")
    print()
    return missed


def table_of(title: str, rows: Iterable[Row]) -> Table:
    """A page shows no targets."""
    return listing(title, dict(map(titled_figures, rows)))


def titled_figures(row: Row) -> tuple[str, dict[str, float]]:
    title, figures = row.title + remark(row.figures[0]), {"Seawall": row.figures[0]}
    if row.ratio is not None:
        title += f", against {row.against}{remark(row.figures[1])}"
        figures["the other"] = row.figures[1]
        if row.figures[1]:
            figures["ratio"] = row.ratio
    if row.ratios:
        figures |= {"its least": min(row.ratios), "its greatest": max(row.ratios)}
    return title, figures
