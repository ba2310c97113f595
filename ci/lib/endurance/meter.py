"""Collects the figures of one side during one round, from any thread."""

import threading
from collections.abc import Iterable
from dataclasses import dataclass

from lib.endurance.rules import Figures, Measure

# A mean of fewer samples is left out, because chance would decide it.
SAMPLES_MIN = {"miss_percent": 200, "expired_age_s": 10, "shrunk_value_bytes": 5}
# These counts are figures also while they are 0.
COUNTS = (Measure("errors"), Measure("oom_errors"))


@dataclass(frozen=True)
class Interval:
    """A span of `time.monotonic`, in which the tool itself has paused a server."""

    start_s: float = 0
    end_s: float = 0

    def overlap_s(self, start_s: float, end_s: float) -> float:
        return max(0, min(end_s, self.end_s) - max(start_s, self.start_s))


class Meter:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.figures = dict.fromkeys(COUNTS, 0.0)
        # Each has the sum of the samples and their number.
        self.means: dict[Measure, tuple[float, int]] = {}
        self.last_error = ""

    def note_peak(self, measure: Measure, figure: float) -> None:
        with self.lock:
            self.figures[measure] = max(figure, self.figures.get(measure, 0))

    def note_samples(self, measure: Measure, samples: Iterable[float]) -> None:
        with self.lock:
            total, count = self.means.get(measure, (0, 0))
            for sample in samples:
                total, count = total + sample, count + 1
            self.means[measure] = total, count

    def note_error(self, text: str) -> None:
        with self.lock:
            if text.startswith("OOM"):
                self.figures[Measure("oom_errors")] += 1
            else:
                self.figures[Measure("errors")] += 1
                self.last_error = text

    def take(self) -> Figures:
        """Returns the figures of the round, and begins the next."""
        with self.lock:
            figures, means = self.figures, self.means
            self.figures, self.means = dict.fromkeys(COUNTS, 0.0), {}
        return figures | {it: total / count for it, (total, count) in means.items() if count >= SAMPLES_MIN[it.rule]}
