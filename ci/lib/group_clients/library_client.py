"""Runs the programs in tests/clients/recovery, and finds the time from which their writes succeed steadily.

Each program adds rising numbers to a set, and sleeps for 20 ms after each. It prints a line for each write: the number,
and then `ok` or the error.
"""

import time
from collections.abc import Collection, Container, Sequence

from lib.group_clients.libraries import Library
from lib.topologies.site import Site
from lib.waiting import POLL_S, wait_for
from lib.writers import ClientProgram, Write

STEADY_WRITES = 40
# A longer time between two acknowledgements counts as an interruption.
GAP_MAX_S = 1.0


def steady_from(writes: Sequence[Write], lost: Container[int] = ()) -> float | None:
    """When the first write after the last interruption ended. `None` if too few have succeeded since."""
    first = 0
    for index, write in enumerate(writes):
        if write.outcome != "ok" or write.number in lost:
            first = index + 1
        elif index and write.ended_at - writes[index - 1].ended_at > GAP_MAX_S:
            first = index
    return writes[first].ended_at if len(writes) - first >= STEADY_WRITES else None


class LibraryClient(ClientProgram):
    """It is given the ports of sentinels, or of nodes of a cluster."""

    def __init__(self, site: Site, library: Library, key: str, ports: Sequence[int]) -> None:
        super().__init__(site.stack, [*library.command, key, *ports], site.home / f"{key}.log")
        self.library, self.key = library, key
        self.lost: set[int] = set()

    def is_steady(self, since: float) -> bool:
        return steady_from(self.writes_after(since)) is not None

    def state(self) -> str:
        """Why it does not write steadily."""
        if self.process.poll() is not None:
            return f"it has ended with {self.process.returncode}"
        errors = [write.outcome for write in self.writes[-STEADY_WRITES:] if write.outcome != "ok"]
        return errors[-1][:150] if errors else "its writes hang, or are lost"


def wait_until_steady(clients: Collection[LibraryClient], timeout_s: float) -> None:
    since = time.monotonic()

    def are_steady() -> bool | str:
        return "; ".join(f"{it.key}: {it.state()}" for it in clients if not it.is_steady(since)) or True

    wait_for("all clients write steadily", are_steady, timeout_s, POLL_S)
