"""Waiting for a condition, with a timeout."""

import time
from collections.abc import Callable
from typing import TypeVar, cast

from lib.resp import Refused

# The default timeout in seconds. It allows for a busy machine and a build without optimisation.
PATIENCE = 30.0
# The pause between two polls of a condition that costs servers some work.
POLL_S = 0.05
Value = TypeVar("Value")


class Failed(Exception):
    """A check has failed. The text says what it found."""


def wait_for(what: str, condition: Callable[[], object], patience: float | None = None, pause: float = 0.01) -> object:
    """Polls until the condition returns a true value that is not a text, and returns that value.

    A text, an error reply or a broken connection says why the condition does not hold yet. The last such reason is
    part of the failure after `patience` seconds.
    """
    patience = patience or PATIENCE
    deadline = time.monotonic() + patience
    last: object = None
    while time.monotonic() < deadline:
        try:
            last = condition()
            if last and not isinstance(last, str):
                return last
        except (OSError, Refused) as error:
            last = str(error)
        time.sleep(pause)
    raise Failed(f"waited {patience:.0f} s for this: {what}" + (f" ({last})" if isinstance(last, str) else ""))


def wait_for_value(what: str, condition: Callable[[], Value | str | None], patience: float | None = None, pause: float = 0.01) -> Value:
    """The same as `wait_for`, for a caller that needs the type of the value."""
    return cast(Value, wait_for(what, condition, patience, pause))
