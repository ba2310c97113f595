"""Gathers what the policy needs to know about each step, from the table of inputs, the rows and git."""

from collections.abc import Mapping, Sequence

from lib.due.history import Changes, History
from lib.due.inputs import Inputs, of_step
from lib.due.policy import State
from lib.due.steps import Step
from lib.due.tables import Row


def states_of(steps: Sequence[Step], table: Mapping[str, Inputs], rows: Mapping[str, Row], history: History) -> list[State]:
    def state_of(step: Step) -> State:
        inputs, row = of_step(table, step.name), rows.get(step.name)
        return State(step, inputs, row, history.changes(row, inputs) if row else Changes())

    return list(map(state_of, steps))
