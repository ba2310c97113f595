"""Decides which steps are due, why, and in which order. It reads no file and no clock."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from enum import IntEnum

from lib.due.history import Changes
from lib.due.inputs import HUNT, IN_TURN, Inputs
from lib.due.steps import STEP_MAX_S, Step
from lib.due.tables import PASS, Row

DAYS_MAX = 7


class Urgency(IntEnum):
    """The most urgent comes first. Age comes before changes, or a stream of changes would keep other steps from their weekly run."""

    NOT_GREEN = 0
    NEVER_RUN = 1
    OLD = 2
    CHANGED = 3


@dataclass(frozen=True)
class State:
    """All that decides whether a step is due."""

    step: Step
    inputs: Inputs
    row: Row | None
    changes: Changes

    @property
    def ended(self) -> float:
        return self.row.ended.timestamp() if self.row else 0

    @property
    def seconds(self) -> int:
        """A step without a recorded time counts with the time that a step may take."""
        return self.row.seconds if self.row else STEP_MAX_S


@dataclass(frozen=True)
class Due:
    state: State
    urgency: Urgency
    why: str


def files_text(files: Sequence[str]) -> str:
    return files[0] + (f" and {len(files) - 1} more" if len(files) > 1 else "")


def own_reason(state: State, now: datetime) -> Due | None:
    if (row := state.row) is None:
        return Due(state, Urgency.NEVER_RUN, "it has never run")
    if row.result != PASS:
        return Due(state, Urgency.NOT_GREEN, f"its result at {row.commit} was '{row.result}'")
    if (days := (now - row.ended).days) >= DAYS_MAX:
        return Due(state, Urgency.OLD, f"it last ran {days} days ago")
    if state.changes.files:
        return Due(state, Urgency.CHANGED, f"{files_text(state.changes.files)} changed since {row.commit}")
    return None


def turn_among(parts: Sequence[State], now: datetime) -> Due | None:
    """The oldest part is due, unless a part has passed since the last change, or will run for a reason of its own."""
    if any(own_reason(part, now) or not part.changes.turn_files for part in parts):
        return None
    oldest, newest = min(parts, key=lambda it: it.ended), max(parts, key=lambda it: it.ended)
    return Due(oldest, Urgency.CHANGED, f"it has its turn, as {files_text(newest.changes.turn_files)} changed since a part ran")


def due_of(states: Sequence[State], now: datetime) -> list[Due]:
    """The steps that are due, the most urgent first. Among equally urgent ones, the oldest comes first."""
    reasons = [own_reason(state, now) for state in states]
    for name in {state.inputs.name for state in states if state.inputs.kind == IN_TURN}:
        reasons.append(turn_among([state for state in states if state.inputs.name == name], now))
    return sorted(filter(None, reasons), key=lambda it: (it.urgency, it.state.ended))


def hunted_since(states: Iterable[State]) -> date | None:
    """The day since which every part of the hunt has passed. None while a part is not green, since its points may be missing."""
    rows = [state.row for state in states if state.inputs.kind == HUNT]
    days = [row.ended.date() for row in rows if row and row.result == PASS]
    return min(days) if days and len(days) == len(rows) else None


def total_text(due: Sequence[Due]) -> str:
    if not due:
        return "Nothing is due."
    seconds, unknown = sum(it.state.seconds for it in due), sum(it.state.row is None for it in due)
    guess = f" That counts {STEP_MAX_S} s for each of the {unknown} without a recorded time." if unknown else ""
    return f"Steps that are due: {len(due)}, with {seconds} s ({seconds / 3600:.1f} hours) of step time.{guess}"
