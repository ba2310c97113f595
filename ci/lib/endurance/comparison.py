"""Runs a plan on both sides at the same time, so that whatever else the machine does disturbs both."""

import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from lib.endurance import events, loads
from lib.endurance.draw import draw_round
from lib.endurance.monitors import ExpiryMonitor, MemoryMonitor, WaitMonitor
from lib.endurance.plan import (
    ROUND_S,
    Event,
    LargeDeletion,
    Plan,
    Resync,
    Save,
    SlowCommands,
)
from lib.endurance.rules import Figures, Measure, Pair, pair_up
from lib.endurance.side import Program, Side
from lib.waiting import Failed

# Each monitor, load and event of both sides needs a thread of its own.
THREADS_MAX = 64
# A run ends early when a server has grown beyond this, to protect the machine.
RESIDENT_MAX_MB = 2048
# Beside slow commands, a snapshot takes this much for its buffers, as docs/durability.md says.
LONG_SLICES_MB = 50
MEMORY_RULES = ("peak_resident_mb", "peak_used_mb", "settled_used_mb")
# A round that lacks one of these figures has measured nothing.
REQUIRED = (Measure("longest_wait_s"), Measure("peak_resident_mb"))

Monitor = WaitMonitor | MemoryMonitor | ExpiryMonitor


class Comparison:
    """Both sides with their first data. Their monitors and loads run until `stack` is closed."""

    def __init__(self, plan: Plan, programs: tuple[Program, Program], stack: ExitStack) -> None:
        self.plan, self.theirs_has_less = plan, False
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="seawall-endurance-")))
        # The sides are closed before the threads are joined, which ends each thread's waits.
        self.threads = stack.enter_context(ThreadPoolExecutor(THREADS_MAX))
        self.sides = self.ours, self.theirs = [Side(program, plan, folder, stack) for program in programs]
        self.monitors: list[Monitor] = []
        self.background: list[Future[None]] = []
        # A server that the first data have filled refuses a subscription.
        expiries = [ExpiryMonitor(side) for side in self.sides]
        # The sides begin each load together, so that its first keys expire at about the same time on both.
        for load in plan.loads:
            self.run_together(partial(loads.write_first_data, side, load) for side in self.sides)
        for expiry in expiries:
            self.start_background(expiry.side, expiry)

    def start_background(self, side: Side, expiry: ExpiryMonitor) -> None:
        monitors: list[Monitor] = [WaitMonitor(side), MemoryMonitor(side), expiry]
        self.monitors += monitors
        self.background += [self.threads.submit(monitor.run) for monitor in monitors]
        self.background += [self.threads.submit(loads.run_load, side, load, expiry) for load in self.plan.loads]

    def run_together(self, jobs: Iterable[Callable[[], None]]) -> None:
        for future in [self.threads.submit(job) for job in jobs]:
            future.result()

    def rounds(self) -> Iterator[list[Pair]]:
        """Runs one round after another, and yields the figures of each."""
        for number in range(1, self.plan.rounds + 1):
            self.run_round(number)
            if crash := self.theirs.crash():
                raise Failed(crash)
            if crash := self.ours.crash():
                yield [Pair(Measure("crashes"), number, 1, 0, crash)]
                return
            ours, theirs = self.take_figures()
            pairs = [with_allowance(self.plan, pair) for pair in pair_up(number, ours, theirs, self.ours.meter.last_error)]
            yield self.comparable(pairs)
            if max(figures[Measure("peak_resident_mb")] for figures in (ours, theirs)) > RESIDENT_MAX_MB:
                if not any(pair.breaks_rule() for pair in pairs):
                    raise Failed(f"a server has grown beyond {RESIDENT_MAX_MB} MB")
                return

    def comparable(self, pairs: list[Pair]) -> list[Pair]:
        """Once the other server has evicted far more keys, it has less data, and its memory says nothing about ours.

        Its saves say nothing in a round in which only it has evicted the large value.
        """
        evicted = (pair for pair in pairs if pair.measure.rule == "evicted_keys")
        self.theirs_has_less |= any(replace(pair, ours=pair.theirs, theirs=pair.ours).breaks_rule() for pair in evicted)
        left_out = set(MEMORY_RULES if self.theirs_has_less else ())
        if self.theirs.has_evicted_large_value and not self.ours.has_evicted_large_value:
            left_out.add("save_s")
        return [pair for pair in pairs if pair.measure.rule not in left_out]

    def run_round(self, number: int) -> None:
        """A round takes longer than ROUND_S if a server holds an event up. The other side waits for it."""
        end_s = time.monotonic() + ROUND_S
        self.ours.has_evicted_large_value = self.theirs.has_evicted_large_value = False
        # The replica is detached first, so that it does not get the data of the other events twice.
        drawn = sorted(draw_round(self.plan, number), key=lambda event: not isinstance(event, Resync))
        for event in drawn:
            self.run_together(partial(events.prepare, side, event) for side in self.sides)
        origin_s = time.monotonic()
        self.run_together(partial(events.apply, side, event, origin_s) for event in drawn for side in self.sides)
        # The last second lets a server free what the events have left.
        time.sleep(max(1, end_s - time.monotonic()))

    def take_figures(self) -> tuple[Figures, Figures]:
        """Raises Failed if the figures cannot be trusted."""
        for future in self.background:
            if future.done():
                future.result()
        self.run_together(monitor.end_round for monitor in self.monitors)
        ours, theirs = self.ours.meter.take(), self.theirs.meter.take()
        if theirs[Measure("errors")]:
            raise Failed(f"the server to compare with gave an error: {self.theirs.meter.last_error}")
        if missing := [measure.title() for measure in REQUIRED if measure not in ours or measure not in theirs]:
            raise Failed(f"a round has not measured this: {', '.join(missing)}")
        return ours, theirs


def with_allowance(plan: Plan, pair: Pair) -> Pair:
    drawn = draw_round(plan, pair.round)
    if pair.measure.rule == "resync_s":
        return replace(pair, allowance=max(0, large_transfer_s(drawn) - pair.theirs))
    kinds = {type(event) for event in drawn}
    has_long_slices = SlowCommands in kinds and not kinds.isdisjoint((Save, Resync))
    return replace(pair, allowance=LONG_SLICES_MB) if has_long_slices and pair.measure.rule == "peak_resident_mb" else pair


def large_transfer_s(drawn: list[Event]) -> float:
    """The time that the link needs for the large value. A resync that took less has not copied it."""
    large_bytes = sum(it.elements * it.element_bytes for it in drawn if isinstance(it, LargeDeletion))
    return sum(large_bytes / it.link_bytes_per_s for it in drawn if isinstance(it, Resync) and it.link_bytes_per_s)


@contextmanager
def compare(plan: Plan, programs: tuple[Program, Program]) -> Iterator[Comparison]:
    """No process, thread or folder outlasts the `with` block."""
    with ExitStack() as stack:
        yield Comparison(plan, programs, stack)
