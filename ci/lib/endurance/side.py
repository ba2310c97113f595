"""One of the two programs: its primary, its replica behind a slow link, and the clients that talk to them."""

import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any, Self

from lib.endurance.meter import Interval, Meter
from lib.endurance.plan import Plan
from lib.endurance.requests import Request
from lib.replication.proxy import Proxy
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.topologies.site import Launch, Site

# A request that has no reply after this time counts as an error.
REPLY_TIMEOUT_S = 60
# A paced client sends one pipeline in each tick.
TICK_S = 0.05
# A client that was held up sends the pipelines of this time at once, and drops older ones.
CATCH_UP_S = 1.0
PRIMARY_OPTIONS = (
    # The events of keys and of single fields tell when they expire or are evicted.
    *("--notify-keyspace-events", "KIxeh"),
    # The default delay of five seconds would be most of a resync's time.
    *("--repl-diskless-sync-delay", "0"),
)


@dataclass(frozen=True)
class Program:
    """All runs use the same two ports, because a process never gives a port back."""

    name: str
    command: str
    primary_port: int
    replica_port: int


class Side:
    """Its servers run when the constructor returns. `stack` ends them, and so ends each wait for a reply."""

    def __init__(self, program: Program, plan: Plan, folder: Path, stack: ExitStack) -> None:
        self.name, self.plan = program.name, plan
        self.meter, self.stopped = Meter(), threading.Event()
        self.client_pause, self.replica_stop = Interval(), Interval()
        # Whether the large value of this round was gone before its deletion.
        self.has_evicted_large_value = False
        self.link: Proxy | None = None
        site = Site(program.command, folder, stack)
        options = [word for name, value in plan.parameters for word in (f"--{name}", *value.split())]
        self.servers = [site.start(f"{self.name} primary", *PRIMARY_OPTIONS, *options, launch=Launch(port=program.primary_port))]
        if not plan.slows_writers:
            # Redis and older releases do not know this parameter.
            with suppress(Refused):
                self.primary.set("replica-slows-writers", "no")
        if plan.compression_idle_s is not None:
            with suppress(Refused):
                self.primary.call("CONFIG", "SET", "value-compression", "yes", "value-compression-idle-time", plan.compression_idle_s)
        # A server without Roaring bitmaps keeps the same bits in strings.
        with suppress(Refused):
            self.primary.set("bitmap-default-roaring", "yes")
        if "replica" in plan.traits:
            self.servers.append(site.start(f"{self.name} replica", "--databases", str(plan.databases), launch=Launch(port=program.replica_port)))
            self.link = Proxy(program.primary_port)
            stack.callback(self.link.close)
        # The stack calls this first, so that no client takes the end of a server for an error.
        stack.callback(self.stopped.set)

    @property
    def primary(self) -> Server:
        return self.servers[0]

    @property
    def replica(self) -> Server:
        return self.servers[1]

    def crash(self) -> str:
        """Describes the end of a server. The text is empty while all of them run."""
        ended = (it for it in self.servers if not it.alive())
        return next((f"{it.name} ended with {it.process.returncode}; {it.end_of_log()}" for it in ended), "")

    def sleep_until(self, moment_s: float) -> bool:
        """Returns false, at once, if the run has ended."""
        return not self.stopped.wait(max(0, moment_s - time.monotonic()))

    def ticks(self, end_s: float = float("inf"), tick_s: float = TICK_S) -> Iterator[None]:
        """Yields once for each tick, until `end_s` or the end of the run."""
        due_s = time.monotonic()
        while self.sleep_until(due_s) and time.monotonic() < end_s:
            yield
            due_s = max(due_s + tick_s, time.monotonic() - CATCH_UP_S)

    def batches(self, per_s: float, end_s: float = float("inf")) -> Iterator[range]:
        """Yields rising numbers at the rate `per_s`, those of one tick together."""
        done = 0
        for tick, _ in enumerate(self.ticks(end_s), 1):
            due = int(tick * TICK_S * per_s)
            if due > done:
                yield range(done, due)
            done = due


class Client:
    """A connection that counts errors instead of raising them. After it has broken, the next request opens another."""

    def __init__(self, side: Side, db: int = 0, server: Server | None = None) -> None:
        self.side, self.db, self.server = side, db, server or side.primary
        self.connection: Connection | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def connected(self) -> Connection:
        if not self.connection:
            self.connection = self.server.connect(REPLY_TIMEOUT_S)
            if self.db:
                self.connection.call("SELECT", self.db)
        return self.connection

    def send(self, requests: Sequence[Request], expected_error: str | None = None) -> list[Any]:
        """Returns a reply for each request. A broken connection gives error replies."""
        try:
            replies = self.connected().pipeline(requests)
        except (OSError, Refused) as error:
            self.close()
            self.side.meter.note_error(f"{requests[0][0]!r}: {error}")
            return [Refused(str(error))] * len(requests)
        for reply in replies:
            if isinstance(reply, Refused) and not (expected_error and expected_error in str(reply)):
                self.side.meter.note_error(str(reply))
        return replies

    def call(self, *words: object, expected_error: str | None = None) -> Any:
        return self.send([words], expected_error)[0]

    def send_all(self, requests: Iterable[Request], pipeline_length: int) -> None:
        """Sends the requests as fast as the server takes them, but gives up if the connection breaks."""
        remaining = iter(requests)
        while not self.side.stopped.is_set() and (pipeline := list(islice(remaining, pipeline_length))):
            self.send(pipeline)
            if not self.connection:
                return

    def info(self, *sections: str) -> dict[str, str]:
        """The fields of INFO. After an error there are none."""
        reply = self.call("INFO", *sections)
        lines = reply.decode(errors="replace").splitlines() if isinstance(reply, bytes) else []
        return {name: content for name, colon, content in (line.partition(":") for line in lines) if colon}


def is_snapshotting(info: dict[str, str]) -> bool:
    """Whether INFO persistence shows a save, a rewrite of the AOF, or the snapshot of a full resync."""
    return "1" in (info.get(flag) for flag in ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled"))
