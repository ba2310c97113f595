"""The figures that the README's table and the chart show."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from lib.performance.figures import FLOOR, Result


@dataclass(frozen=True)
class Headline:
    title: str
    unit: str
    ours: str
    by_server: dict[str, float]


# Title and unit, and the part and row that have the figure.
HEADLINES = [
    ("CPU time for a GET, one at a time", "µs", "single", "GET"),
    ("CPU time for a GET, 16 in a pipeline", "µs", "commands", "GET (16)"),
    ("Mixed load: CPU time for a single request", "µs", "mixed", "one at a time: primary"),
    ("Mixed load: median latency while saving", "µs", "latency", "median"),
    ("Memory for a key with a value of 32 bytes", "bytes", "memory", "a key of 10 bytes with a value of 32"),
]


def headlines(results: Mapping[str, Result]) -> Iterator[Headline]:
    """The headlines whose parts have been measured. Each has the peers, and only the first build of Seawall."""
    for title, unit, part, row in HEADLINES:
        if part in results:
            table = next(table for table in results[part]["tables"] if row in table["rows"])
            ours, *other_builds = table["ours"]
            left_out = {*other_builds, FLOOR}
            yield Headline(title, unit, ours, {name: value for name, value in table["rows"][row].items() if name not in left_out})
