"""By how much the clients' pause exceeds the election.

The election ends when a successor first reports that it is the primary. Its end is taken as the time of the last question
to which none did, so a figure is too long rather than too short. The pause ends when every connection has had a write
acknowledged after that. A busy machine delays single rounds, so the verdict is on the median of each fault.
"""

import selectors
import statistics
import time
from collections.abc import Callable, Sequence
from contextlib import closing

from lib.cases import Setup
from lib.checks import expect, require
from lib.proxy.deployment import SIDECAR_LOGIN, SIDECAR_USER, start_members
from lib.proxy.fronts import start_sidecar
from lib.resp import Connection, encode
from lib.topologies.group import Group, Member
from lib.waiting import PATIENCE

CONNECTIONS = 100
EXCESS_MAX_MS = 100
POLL_S = 0.002
FAULTS: dict[str, Callable[[Member], object]] = {"kill": Member.kill, "stop": Member.pause, "FAILOVER": lambda primary: primary.call("FAILOVER")}


class Election:
    def __init__(self, successors: Sequence[Member]) -> None:
        self.successors, self.has_ended, self.last_seen_at = successors, False, time.monotonic()

    def poll(self) -> None:
        asked_at = time.monotonic()
        if not self.has_ended and asked_at >= self.last_seen_at + POLL_S:
            self.has_ended = any(it.report()["state"] == "primary" for it in self.successors)
            self.last_seen_at = self.last_seen_at if self.has_ended else asked_at


class Writers:
    """Each connection counts in a key of its own."""

    def __init__(self, connections: Sequence[Connection]) -> None:
        self.connections, self.count, self.selector = connections, 0, selectors.DefaultSelector()
        for connection in connections:
            self.selector.register(connection.socket, selectors.EVENT_READ, connection)

    def write_once(self, meanwhile: Callable[[], None]) -> None:
        self.count += 1
        for number, connection in enumerate(self.connections):
            connection.socket.sendall(encode(["INCR", number]))
        unanswered, deadline = len(self.connections), time.monotonic() + PATIENCE
        while unanswered:
            require(time.monotonic() < deadline, f"{unanswered} writes got no reply")
            meanwhile()
            for key, _ in self.selector.select(POLL_S):
                expect("a count", key.data.reply(), self.count)
                unanswered -= 1


def measure_excess_ms(group: Group, writers: Writers, fault: Callable[[Member], object]) -> float:
    writers.write_once(lambda: None)
    former, *successors = group.primary_first()
    election = Election(successors)
    fault(former)
    deadline = time.monotonic() + PATIENCE
    while not election.has_ended:
        require(time.monotonic() < deadline, "no successor was elected")
        writers.write_once(election.poll)
    excess_ms = (time.monotonic() - election.last_seen_at) * 1000
    former.resume()
    group.settle()
    return excess_ms


def measure(setup: Setup, rounds: int) -> str:
    group = start_members(setup, *SIDECAR_USER)
    sidecar = start_sidecar(setup, group, *SIDECAR_LOGIN)
    writers = Writers([setup.stack.enter_context(closing(sidecar.connect())) for _ in range(CONNECTIONS)])
    times_ms = {name: [measure_excess_ms(group, writers, fault) for _ in range(rounds)] for name, fault in FAULTS.items()}
    print(f"\n{'ms beyond the election':28}{'median':>9}{'longest':>9}")
    for name, times in times_ms.items():
        print(f"  {name:26}{statistics.median(times):9.0f}{max(times):9.0f}")
    slow = [name for name, times in times_ms.items() if statistics.median(times) > EXCESS_MAX_MS]
    require(not slow, f"the pause exceeds the election by more than {EXCESS_MAX_MS} ms after: {', '.join(slow)}")
    return f"with {CONNECTIONS} connections the pause exceeds the election by at most {EXCESS_MAX_MS} ms, in the median of {rounds} rounds"
