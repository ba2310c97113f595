"""CPU time for requests that come one at a time, by the method of lib/performance/single.py, for any requests and replies."""

import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

from lib import usage
from lib.benchmarks.memory import accept
from lib.performance.commands import CLIENTS
from lib.resp import Connection
from lib.servers import Server

# The machine's speed drifts. In short turns, all servers meet the same drift.
TURN_REQUESTS = 20 * CLIENTS


def cpu_us(servers: Sequence[Server], requests: Sequence[bytes]) -> dict[str, float]:
    """Each server gets all requests. Its time includes what it does in the background while the others have their turns."""
    # The core and the scheduling policy belong to a thread, so they end with this one.
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(take_turns, servers, requests).result()


def take_turns(servers: Sequence[Server], requests: Sequence[bytes]) -> dict[str, float]:
    os.sched_setaffinity(0, {usage.two_cores()[0]})
    for pid in (0, *(server.process.pid for server in servers)):
        os.sched_setscheduler(pid, os.SCHED_BATCH, os.sched_param(0))
    with ExitStack() as stack:
        clients = {server: [stack.enter_context(closing(server.connect())) for _ in range(CLIENTS)] for server in servers}
        for connections in clients.values():
            send(connections, [b"PING\r\n"] * CLIENTS)
        before = {server: usage.cpu_s(server.process.pid) for server in servers}
        for turn, first in enumerate(range(0, len(requests), TURN_REQUESTS)):
            for server in servers if turn % 2 else servers[::-1]:
                send(clients[server], requests[first : first + TURN_REQUESTS])
        return {server.name: (usage.cpu_s(server.process.pid) - before[server]) / len(requests) * 1e6 for server in servers}


def send(connections: Sequence[Connection], requests: Sequence[bytes]) -> None:
    """In a round each client sends one request, and then all read their replies."""
    for first in range(0, len(requests), len(connections)):
        pairs = list(zip(connections, requests[first : first + len(connections)], strict=False))
        for connection, request in pairs:
            connection.socket.sendall(request)
        accept([connection.reply() for connection, _ in pairs])
