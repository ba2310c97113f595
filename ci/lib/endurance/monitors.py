"""What is measured during all rounds: a writer's waits, memory, and the age of expired data.

Each monitor has `run`, which a thread calls once, and `end_round`, which gives the meter what is still open.
"""

import math
import threading
import time
from contextlib import closing
from pathlib import Path

from lib.endurance.plan import MB
from lib.endurance.requests import WATCHED
from lib.endurance.rules import Measure
from lib.endurance.side import Client, Side, is_snapshotting
from lib.resp import Connection
from lib.usage import anonymous_bytes

MEMORY_SAMPLE_S = 0.2
# No further item is watched while this many have not been removed, which bounds the tool's memory.
WATCHED_MAX = 2000


def core_wait_s(pid: int) -> float:
    """The time for which the main thread was ready to run but had no core."""
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[1]) / 1e9


class WaitMonitor:
    """A client that sends one small write in each tick, and times it."""

    def __init__(self, side: Side) -> None:
        self.side = side
        # While a write is under way, this has its start and `core_wait_s` at that moment.
        self.pending: tuple[float, float] | None = None

    def run(self) -> None:
        with Client(self.side) as client:
            for _ in self.side.ticks():
                self.pending = time.monotonic(), core_wait_s(self.side.primary.process.pid)
                client.call("INCR", "counter")
                self.note_wait()
                self.pending = None

    def note_wait(self) -> None:
        """The server is not to blame for CLIENT PAUSE, nor for the time in which other processes had the cores."""
        if pending := self.pending:
            (start_s, core_wait_before_s), now_s = pending, time.monotonic()
            excused_s = core_wait_s(self.side.primary.process.pid) - core_wait_before_s
            excused_s += self.side.client_pause.overlap_s(start_s, now_s)
            self.side.meter.note_peak(Measure("longest_wait_s"), now_s - start_s - excused_s)

    def end_round(self) -> None:
        self.note_wait()


class MemoryMonitor:
    def __init__(self, side: Side) -> None:
        self.side = side
        self.evicted_keys = 0

    def run(self) -> None:
        meter = self.side.meter
        with Client(self.side) as client:
            for _ in self.side.ticks(tick_s=MEMORY_SAMPLE_S):
                meter.note_peak(Measure("peak_resident_mb"), anonymous_bytes(self.side.primary.process.pid) / MB)
                if info := client.info("memory"):
                    meter.note_peak(Measure("peak_used_mb"), int(info["used_memory"]) / MB)

    def end_round(self) -> None:
        with Client(self.side) as client:
            info = client.info("memory", "stats", "persistence")
        if not info:
            return
        evicted_before, self.evicted_keys = self.evicted_keys, int(info["evicted_keys"])
        self.side.meter.note_peak(Measure("evicted_keys"), self.evicted_keys - evicted_before)
        # A snapshot keeps deleted values, which Redis does not count since its child process has them.
        if not is_snapshotting(info):
            # The buffers of a replica that is behind and of the AOF come and go, and count in the peak.
            settled_bytes = int(info["used_memory"]) - int(info["mem_not_counted_for_evict"])
            self.side.meter.note_peak(Measure("settled_used_mb"), settled_bytes / MB)


class ExpiryMonitor:
    """Learns from keyspace notifications when the watched keys and fields go. Reading them would make them expire."""

    def __init__(self, side: Side) -> None:
        self.side = side
        self.lock = threading.Lock()
        # For each key and field that has not been removed, this has its measure and the moment of its expiry.
        self.watched: dict[tuple[str, str], tuple[Measure, float]] = {}
        self.connection = self.subscribe()

    def subscribe(self) -> Connection:
        connection = self.side.primary.connect()
        connection.call("PSUBSCRIBE", f"__keyspace@*__:{WATCHED}*")
        connection.call("PSUBSCRIBE", f"__subkeyspaceitem@*__:{WATCHED}*\n{WATCHED}*")
        connection.socket.settimeout(None)
        return connection

    def before_write(self, place: tuple[str, str], measure: Measure) -> None:
        """The item is known before it is written, because its notification may overtake the reply."""
        with self.lock:
            if len(self.watched) < WATCHED_MAX:
                self.watched[place] = measure, math.inf

    def after_write(self, place: tuple[str, str], ttl_ms: int, is_written: bool) -> None:
        with self.lock:
            if (entry := self.watched.pop(place, None)) and is_written:
                self.watched[place] = entry[0], time.monotonic() + ttl_ms / 1000

    def run(self) -> None:
        with closing(self.connection):
            try:
                while True:
                    _, _, channel, event = self.connection.reply()
                    key, _, field = channel.decode().partition("__:")[2].partition("\n")
                    self.on_event(key, field, event)
            except OSError as error:
                self.side.meter.note_error(f"the subscriber: {error}")

    def on_event(self, key: str, field: str, event: bytes) -> None:
        with self.lock:
            if event == b"evicted":
                self.watched = {place: entry for place, entry in self.watched.items() if place[0] != key}
            elif event in (b"expired", b"hexpired") and (entry := self.watched.pop((key, field), None)):
                measure, expiry_s = entry
                self.side.meter.note_samples(measure, [max(0, time.monotonic() - expiry_s)])

    def end_round(self) -> None:
        """An expired item that is still there counts with its present age."""
        now_s = time.monotonic()
        with self.lock:
            for measure, expiry_s in self.watched.values():
                if expiry_s < now_s:
                    self.side.meter.note_samples(measure, [now_s - expiry_s])
