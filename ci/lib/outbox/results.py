"""What a worker has left in PostgreSQL, and the verdict on that."""

from collections.abc import Iterator
from dataclasses import dataclass

from lib.outbox.workload import NEW_KINDS, OLD_KINDS

RESULTS_FILE = "workers.json"
LABELS = {
    "worker": "",
    "failovers": "failovers",
    "kills": "kills of the worker",
    "crashes": "crashes of PostgreSQL",
    "changed": "changed keys",
    "entries": "entries in the feed",
    "missed": "changes that PostgreSQL lacks",
    "only_in_table": "changes that only PostgreSQL has",
    "lost": "acknowledged writes that the servers lost",
}
# A run with less has not shown enough.
LEAST = {"failovers": 3, "kills": 5, "crashes": 1}


@dataclass
class Result:
    """`LABELS` explains the counts. `kinds` are those of the changed keys."""

    worker: str
    failovers: int
    kills: int
    crashes: int
    kinds: list[str]
    changed: int
    entries: int | None
    missed: int
    only_in_table: int
    lost: int


def print_table(results: list[Result]) -> None:
    for name, label in LABELS.items():
        cells = (getattr(result, name) for result in results)
        print(f"{label:42}" + "".join(f"{'-' if cell is None else cell:>19}" for cell in cells))


def problems(feed: Result, subscriber: Result) -> Iterator[str]:
    for name in ("missed", "only_in_table", "lost"):
        if count := getattr(feed, name):
            yield f"FAILED: {count} {LABELS[name]}"
    if feed.entries != feed.changed:
        yield f"FAILED: {feed.changed} keys changed once, but the feed got {feed.entries} entries"
    if not subscriber.missed:
        yield "INCONCLUSIVE: the faults were too mild to lose a notification"
    for result in (feed, subscriber):
        yield from (f"INCONCLUSIVE: {result.worker} had {gap}" for gap in gaps(result))


def gaps(result: Result) -> Iterator[str]:
    yield from (f"fewer than {least} {LABELS[name]}" for name, least in LEAST.items() if getattr(result, name) < least)
    yield from (f"no change of the kind {kind}" for kind in OLD_KINDS + NEW_KINDS if kind not in result.kinds)
