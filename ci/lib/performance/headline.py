"""The figures that the README shows."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from lib.performance.figures import MEAN, Result


@dataclass(frozen=True)
class Headline:
    title: str
    unit: str
    ours: list[str]
    by_server: dict[str, float]


# Title and unit, and the part and row that have the figure.
HEADLINES = [
    ("Instructions for a request, mean of 14 tests", "", "instructions", MEAN),
    ("CPU time in pipelines, mean of 13 tests", "µs", "commands", MEAN),
    ("CPU time for a GET, 64 in a pipeline", "µs", "commands", "GET (64)"),
    ("CPU time for a GET, one at a time", "µs", "commands", "GET"),
    ("Mixed load: CPU time, 16 in a pipeline", "µs", "mixed", "16 in a pipeline: primary"),
    ("Mixed load: CPU time, one at a time", "µs", "mixed", "one at a time: primary"),
    ("Mixed load: 99.9th percentile while it saves", "µs", "latency", "99.9th percentile"),
    ("Memory for a key with a value of 32 bytes", "bytes", "memory", "a key of 10 bytes with a value of 32"),
]


def headlines(results: Mapping[str, Result]) -> Iterator[Headline]:
    """Those whose parts have been measured."""
    for title, unit, part, row in HEADLINES:
        if part in results:
            table = next(table for table in results[part]["tables"] if row in table["rows"])
            yield Headline(title, unit, table["ours"], table["rows"][row])
