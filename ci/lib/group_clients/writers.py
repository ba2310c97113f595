"""Runs the programs in tests/clients/recovery, and finds the time from which their writes succeed steadily.

Each program adds rising numbers to a set, and sleeps for 20 ms after each. It prints a line for each write: the number,
and then `ok` or the error.
"""

import subprocess
import threading
import time
from collections.abc import Container, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.group_clients.libraries import Library

STEADY_WRITES = 40
# A longer time between two acknowledgements counts as an interruption.
GAP_MAX_S = 1.0


@dataclass(frozen=True)
class Write:
    number: int
    ended_at: float
    outcome: str


def steady_from(writes: Sequence[Write], lost: Container[int] = ()) -> float | None:
    """When the first write after the last interruption ended. `None` if too few have succeeded since."""
    first = 0
    for index, write in enumerate(writes):
        if write.outcome != "ok" or write.number in lost:
            first = index + 1
        elif index and write.ended_at - writes[index - 1].ended_at > GAP_MAX_S:
            first = index
    return writes[first].ended_at if len(writes) - first >= STEADY_WRITES else None


class Writer:
    """A library's program. Its output and its errors go to a log, with the time of each write."""

    def __init__(self, library: Library, key: str, ports: Sequence[int], home: Path) -> None:
        self.library, self.key, self.log = library, key, home / f"{key}.log"
        self.writes: list[Write] = []
        self.lost: set[int] = set()
        words = [*library.command, key, *map(str, ports)]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True)
        threading.Thread(target=self.read_output, daemon=True).start()

    def read_output(self) -> None:
        with self.log.open("a", buffering=1) as log:
            for line in self.process.stdout or ():
                number, _, outcome = line.strip().partition(" ")
                if number.isdigit():
                    self.writes.append(Write(int(number), time.monotonic(), outcome))
                log.write(f"{time.time():.3f} {line}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def writes_after(self, moment: float) -> list[Write]:
        """The first write that ends after the moment is left out, since it may have been sent before."""
        return [write for write in self.writes if write.ended_at > moment][1:]

    def is_steady(self, since: float) -> bool:
        return steady_from(self.writes_after(since)) is not None

    def acknowledged(self) -> set[int]:
        return {write.number for write in self.writes if write.outcome == "ok"}

    def state(self) -> str:
        """Why it does not write steadily."""
        if self.process.poll() is not None:
            return f"it has ended with {self.process.returncode}"
        errors = [write.outcome for write in self.writes[-STEADY_WRITES:] if write.outcome != "ok"]
        return errors[-1][:150] if errors else "its writes hang, or are lost"
