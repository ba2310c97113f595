"""Figures beside others, and their targets."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from lib.vectors.speed import Figure


@dataclass(frozen=True)
class Row:
    """Our figure, then that of `beside` if it was measured, and the most that their ratio may be."""

    name: str
    figures: Sequence[Figure]
    target: float | None = None
    beside: str = "RediSearch"


def cell(figure: Figure) -> str:
    return f"{figure.value:,.{0 if figure.value >= 100 else 1}f}" + (f" ({figure.note})" if figure.note else "")


def print_table(rows: Iterable[Row]) -> Iterator[str]:
    """Yields the missed targets."""
    print("| what | Seawall | beside | it has | ratio | target |\n|---|--:|---|--:|--:|--:|")
    for row in rows:
        ours, *others = row.figures
        if not others:
            print(f"| {row.name} | {cell(ours)} | | | | |", flush=True)
            continue
        ratio = ours.value / others[0].value if others[0].value else float("inf")
        is_missed = row.target is not None and ratio > row.target
        target = f"{row.target or ''}{', missed' if is_missed else ''}"
        print(f"| {row.name} | {cell(ours)} | {row.beside} | {cell(others[0])} | {ratio:.2f} | {target} |", flush=True)
        if is_missed:
            yield f"{row.name}: {ratio:.2f} of {row.beside}, above {row.target}"
