"""ci/test status: prints what is due in the long tier and why, and the open findings. It fails only if a table cannot be read."""

import sys
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from lib.due import inputs, points
from lib.due.history import History
from lib.due.policy import Due, due_of, total_text
from lib.due.steps import STEP_MAX_S, steps_of
from lib.due.survey import states_of
from lib.due.tables import PASS, Finding, Problem, Tables


def findings_text(findings: Sequence[Finding]) -> str:
    return "".join(f"\n  {it.check}: {it.message}\n    at {it.commit}: {it.replay}" for it in findings)


def due_text(due: Sequence[Due]) -> str:
    return "".join(f"\n  {it.state.step.name:26}{it.state.seconds:5} s  {it.state.inputs.kind:10}  {it.why}" for it in due)


def lines(checkout: Path, now: datetime) -> Iterator[str]:
    tables = Tables(checkout)
    # A damaged table of points would otherwise show only in the next hunt.
    points.read(tables.points_file)
    states = states_of(steps_of(checkout), inputs.read(checkout), tables.status().rows, History(checkout, "HEAD"))
    rows, due = [state.row for state in states if state.row], due_of(states, now)
    sections = {
        "Due, the most urgent first": due_text(due),
        "Red": "".join(f"\n  {row.step}: {row.result} at {row.commit}" for row in rows if row.result != PASS),
        "Open findings": findings_text(tables.findings()),
        "Too long": ",".join(f" {row.step} ({row.seconds} s)" for row in rows if row.seconds > STEP_MAX_S),
    }
    yield from (f"{title}:{text}" for title, text in sections.items() if text)
    yield f"{sum(row.result == PASS for row in rows)} of the long tier's {len(states)} steps have passed. {total_text(due)}"


if __name__ == "__main__":
    try:
        print(*lines(Path.cwd(), datetime.now(UTC)), sep="\n")
    except (Problem, OSError) as problem:
        sys.exit(f"ci/test status: {problem}")
