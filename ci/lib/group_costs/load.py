"""What Seawall and etcd have in common: the load, and how its cost is measured."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from lib import usage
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


class Contender(Protocol):
    """Three servers that have all of KEYS. Both methods raise Failed unless each request has had its effect."""

    title: str

    def write(self, count: int) -> Cost: ...

    def read(self, count: int) -> Cost: ...


def cpu_s(server: Server) -> float:
    return usage.cpu_s(server.process.pid)


def measure(servers: Sequence[Server], count: int, send: Callable[[], None], catch_up: Callable[[], None]) -> Cost:
    """The rate is that of `send`. The CPU time includes what the servers still do during `catch_up`."""
    cpu_before, start = sum(map(cpu_s, servers)), time.monotonic()
    send()
    seconds = time.monotonic() - start
    catch_up()
    return Cost(count / seconds, (sum(map(cpu_s, servers)) - cpu_before) / count * 1e6)
