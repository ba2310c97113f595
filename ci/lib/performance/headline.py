"""The figures that the README's table and the chart show."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from lib.performance.figures import Result


@dataclass(frozen=True)
class Headline:
    title: str
    unit: str
    ours: str
    by_server: dict[str, float]


# The title and the unit of each, and the part, the table and the row that have its figure.
# Single GETs come from a client on another core, as they do in production. The part `single` shows a larger gain.
HEADLINES = [
    ("CPU time for a GET, one at a time", "µs", "commands", "µs, one at a time", "GET"),
    ("CPU time for a GET, 16 in a pipeline", "µs", "commands", "µs, in a pipeline", "GET (16)"),
    ("Mixed load: CPU time for a single request", "µs", "mixed", "µs of CPU time for a request", "one at a time: primary"),
    ("Mixed load: median latency while saving", "µs", "latency", "µs during a BGSAVE", "median"),
    ("Mixed load: median latency in a full resync", "µs", "latency", "µs during a full resync", "median"),
    ("Memory for a key with a value of 32 bytes", "bytes", "memory", "bytes", "a key of 10 bytes with a value of 32"),
]


def headlines(results: Mapping[str, Result]) -> Iterator[Headline]:
    """The headlines whose parts have been measured. Each has the peers, and only the first build of Seawall."""
    for title, unit, part, heading, row in HEADLINES:
        for table in results[part]["tables"] if part in results else []:
            if table["title"] == heading:
                ours, *other_builds = table["ours"]
                yield Headline(title, unit, ours, {name: value for name, value in table["rows"][row].items() if name not in other_builds})
