"""What all deployments have in common: the load, and how its cost is measured."""

import os
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from lib.servers import Server

CLIENTS = 50
# Named as redis-benchmark names them.
KEYS = [b"key:%012d" % number for number in range(10_000)]
VALUE = b"x" * 32


@dataclass(frozen=True)
class Cost:
    per_second: float
    # Microseconds of all servers together, for one request.
    cpu_us: float


class Deployment(Protocol):
    """Three servers that have all of KEYS. Both methods raise Failed unless each request has had its effect."""

    title: str

    def write(self, count: int) -> Cost: ...

    def read(self, count: int) -> Cost: ...


def cpu_s(server: Server) -> float:
    """User and system time of all threads."""
    fields = Path(f"/proc/{server.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(servers: Sequence[Server], count: int, send: Callable[[], None], catch_up: Callable[[], None]) -> Cost:
    """The rate is that of `send`. The CPU time includes what the servers still do during `catch_up`."""
    cpu_before, start = sum(map(cpu_s, servers)), time.monotonic()
    send()
    seconds = time.monotonic() - start
    catch_up()
    return Cost(count / seconds, (sum(map(cpu_s, servers)) - cpu_before) / count * 1e6)
