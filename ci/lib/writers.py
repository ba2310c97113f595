"""Clients that write through failovers and restarts, and count afterwards which acknowledged writes are gone.

Each adds rising numbers to a set of its own. `Writer` is a thread of this process, and `Load` runs several of them.
`ClientProgram` is another process, for the checks of real client libraries.
"""

import itertools
import subprocess
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from lib.checks import require
from lib.discovery import Finder
from lib.resp import Connection, Refused
from lib.waiting import POLL_S, wait_for, wait_for_value

# Whether there are three shards or four, each has one of these keys.
KEYS = ["a", "b", "c", "d"]
PATIENCE_S = 120
RETRY_S = 0.02


class Writer:
    """After any error it looks for the primary again, as libraries do. For other writes, override `send` and `stored`."""

    retry_s = RETRY_S

    def __init__(self, key: str, find: Finder) -> None:
        self.key, self.find = key, find
        self.numbers = itertools.count(1)
        self.acknowledged: list[int] = []
        # When each of them was acknowledged.
        self.times: list[float] = []
        self.last_error = "no error"

    def send(self, primary: Connection, number: int) -> None:
        primary.call("SADD", self.key, number)

    def stored(self, primary: Connection) -> set[int]:
        return set(map(int, primary.call("SMEMBERS", self.key)))

    def run(self, stop: threading.Event, pause_s: float) -> None:
        while not stop.wait(self.retry_s):
            try:
                with closing(self.find(self.key)) as primary:
                    while not stop.wait(pause_s):
                        self.send(primary, number := next(self.numbers))
                        self.record(number)
            except (OSError, Refused) as error:
                self.last_error = str(error)

    def record(self, number: int) -> None:
        self.times.append(time.monotonic())
        self.acknowledged.append(number)

    def lost(self) -> int:
        acknowledged = set(self.acknowledged)

        def read() -> list[set[int]]:
            with closing(self.find(self.key)) as primary:
                return [self.stored(primary)]

        return len(acknowledged - wait_for_value(f"the key {self.key} can be read", read, PATIENCE_S, 0.1)[0])

    def longest_gap_s(self, since: float) -> float:
        """The longest time between two acknowledgements that both came after a moment."""
        times = [at for at in self.times if at >= since]
        return max((later - earlier for earlier, later in itertools.pairwise(times)), default=0)


class Load:
    """The writers run within a `with` block, and there may be several such blocks."""

    def __init__(self, writers: Sequence[Writer], pause_s: float, timeout_s: float = PATIENCE_S) -> None:
        self.writers, self.pause_s, self.timeout_s = writers, pause_s, timeout_s
        self.stop, self.marked_at = threading.Event(), 0.0
        self.threads: list[threading.Thread] = []

    @classmethod
    def of_sets(cls, find: Finder, pause_s: float) -> Self:
        return cls([Writer(key, find) for key in KEYS], pause_s)

    def __enter__(self) -> Self:
        self.stop.clear()
        self.marked_at = time.monotonic()
        self.threads = [threading.Thread(target=it.run, args=(self.stop, self.pause_s), daemon=True) for it in self.writers]
        for thread in self.threads:
            thread.start()
        self.advance()
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        try:
            if not failure:
                self.advance()
        finally:
            self.stop.set()
        for thread in self.threads:
            thread.join()

    def advance(self, writes: int = 10) -> None:
        """Waits until each writer has got more acknowledgements."""
        goals = [(writer, len(writer.acknowledged) + writes) for writer in self.writers]

        def is_reached() -> bool | str:
            return next((f"{it.key}: {it.last_error}" for it, goal in goals if len(it.acknowledged) < goal), True)

        wait_for("all writers make progress", is_reached, self.timeout_s, POLL_S)

    def mark(self) -> None:
        """Begins a new period for `longest_gap_s`. It returns when each writer has an acknowledgement in that period."""
        self.marked_at = time.monotonic()
        self.advance(2)

    def longest_gap_s(self) -> float:
        """The longest gap since the block began, or since `mark`. Within the block, `advance` first, so that a gap has ended."""
        return max(writer.longest_gap_s(self.marked_at) for writer in self.writers)

    def acknowledged(self) -> int:
        return sum(len(writer.acknowledged) for writer in self.writers)

    def lost(self) -> int:
        return sum(writer.lost() for writer in self.writers)

    def expect_no_loss(self) -> str:
        """Returns a line for the report."""
        lost = self.lost()
        require(not lost, f"{lost} of {self.acknowledged()} acknowledged writes are lost")
        return f"none of {self.acknowledged()} acknowledged writes is lost"

    def prove_counting(self) -> None:
        """Removes one acknowledged write, which `lost` must notice."""
        writer = self.writers[0]
        with closing(writer.find(writer.key)) as primary:
            primary.call("SREM", writer.key, writer.acknowledged[0])
        require(self.lost() == 1, "a write that was removed is not counted as lost")


@dataclass(frozen=True)
class Write:
    number: int
    ended_at: float
    # It is `ok`, or the error.
    outcome: str


class ClientProgram:
    """A process that prints a line for each write: the number, and then `ok` or the error. It ends when `stack` is closed."""

    def __init__(self, stack: ExitStack, words: Sequence[object], log: Path) -> None:
        self.log = log
        self.writes: list[Write] = []
        with log.open("a") as errors:
            self.process = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True)
        self.reader = threading.Thread(target=self.read_output, daemon=True)
        self.reader.start()
        stack.callback(self.kill)

    def read_output(self) -> None:
        with self.log.open("a", buffering=1) as log:
            for line in self.process.stdout or ():
                number, _, outcome = line.strip().partition(" ")
                if number.isdigit():
                    self.writes.append(Write(int(number), time.monotonic(), outcome))
                log.write(f"{time.time():.3f} {line}")

    def kill(self) -> None:
        """Afterwards `writes` has all that the program has printed."""
        self.process.kill()
        self.process.wait()
        self.reader.join(PATIENCE_S)

    def acknowledged(self) -> dict[int, float]:
        """The time of each acknowledgement, by the write's number."""
        return {write.number: write.ended_at for write in self.writes if write.outcome == "ok"}

    def writes_after(self, moment: float) -> list[Write]:
        """The first write that ends after the moment is left out, since it may have been sent before."""
        return [write for write in self.writes if write.ended_at > moment][1:]
