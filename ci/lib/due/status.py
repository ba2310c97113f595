"""ci/test status: prints what is red, open or stale in the long tier. It fails only if a table cannot be read."""

import contextlib
import functools
import sys
from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from lib.due.steps import STEP_MAX_S, output_of, steps_of
from lib.due.tables import PASS, Finding, Problem, Row, Tables

FRESH_DAYS = 7
FRESH_COMMITS = 100


def commits_since(checkout: Path, commit: str) -> int:
    """0 if that is unknown, as in a shallow clone or an archive."""
    with contextlib.suppress(Problem, OSError):
        return int(output_of(checkout, "git", "rev-list", "--count", f"{commit}..HEAD", "--"))
    return 0


def stale(rows: Sequence[Row], now: datetime, behind: Callable[[str], int]) -> Iterator[str]:
    for row in rows:
        if (days := (now - row.ended).days) >= FRESH_DAYS:
            yield f"{row.step} ({days} days)"
        elif behind(row.commit) > FRESH_COMMITS:
            yield f"{row.step} ({behind(row.commit)} commits)"


def findings_text(findings: Sequence[Finding]) -> str:
    return "".join(f"\n  {it.check}: {it.message}\n    at {it.commit}: {it.replay}" for it in findings)


def lines(checkout: Path, now: datetime) -> Iterator[str]:
    tables, names = Tables(checkout), [step.name for step in steps_of(checkout)]
    saved = tables.status().rows
    rows = [saved[name] for name in names if name in saved]
    yield f"{sum(row.result == PASS for row in rows)} of the long tier's {len(names)} steps have passed. `ci/test due` runs the oldest."
    sections = {
        "Red": "".join(f"\n  {row.step}: {row.result} at {row.commit}" for row in rows if row.result != PASS),
        "Open findings": findings_text(tables.findings()),
        "Without a row": "".join(f" {name}" for name in names if name not in saved),
        "Stale": ",".join(f" {it}" for it in stale(rows, now, functools.cache(functools.partial(commits_since, checkout)))),
        "Too long": ",".join(f" {row.step} ({row.seconds} s)" for row in rows if row.seconds > STEP_MAX_S),
    }
    yield from (f"{title}:{text}" for title, text in sections.items() if text)


if __name__ == "__main__":
    try:
        print(*lines(Path.cwd(), datetime.now(UTC)), sep="\n")
    except (Problem, OSError) as problem:
        sys.exit(f"ci/test status: {problem}")
