"""CPU time, memory and stalls, with the work that a server does after its replies."""

import math
import re
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

from lib.extremes.exchange import POLL_S, End, Exchange, Pinger
from lib.performance.rows import noted
from lib.resp import encode
from lib.servers import Server
from lib.types_scale.measures import send, used_bytes
from lib.types_scale.workload import Command
from lib.usage import cpu_s
from lib.vectors.speed import ROUNDS
from lib.waiting import Failed, wait_for

INDEX = "index"
TURNS = 20
TIMEOUT_S = 1800
# A server is idle if it has run for less than this share of an interval, and does not wait for a core.
IDLE_SHARE = 0.08
IDLE_INTERVAL_S = 0.4


def index_info(server: Server) -> dict[str, Any]:
    reply = server.call("FT.INFO", INDEX)
    return {name if isinstance(name, str) else name.decode(): value for name, value in zip(reply[::2], reply[1::2], strict=True)}


def expect_documents(server: Server, count: int) -> None:
    info = index_info(server)
    if int(info["num_docs"]) != count or int(info["indexing"]):
        raise Failed(f"{server.name} is idle, and has indexed {int(info['num_docs'])} of {count} documents")


def wait_until_idle(server: Server, poll: Callable[[], None] = lambda: None) -> None:
    pid = server.process.pid

    def is_idle() -> bool:
        before_s, end = cpu_s(pid), time.monotonic() + IDLE_INTERVAL_S
        while time.monotonic() < end:
            poll()
            time.sleep(POLL_S)
        is_running = ") R " in Path(f"/proc/{pid}/stat").read_text()
        return not is_running and cpu_s(pid) - before_s < IDLE_SHARE * IDLE_INTERVAL_S

    wait_for(f"{server.name} is idle", is_idle, TIMEOUT_S, 0)


def writing_us(servers: Sequence[Server], commands: Sequence[Command], count: int) -> list[float]:
    """The time for each of `count` items. The servers take turns, so that a busy machine slows all."""
    before_s, size = {it: cpu_s(it.process.pid) for it in servers}, math.ceil(len(commands) / TURNS)
    for start in range(0, len(commands), size):
        for server in servers:
            send(server, commands[start : start + size])
    for server in servers:
        wait_until_idle(server)
    return [(cpu_s(it.process.pid) - before_s[it]) / count * 1e6 for it in servers]


def bytes_without_index(server: Server, documents: Sequence[Command]) -> int:
    send(server, documents)
    wait_until_idle(server)
    used = used_bytes(server)
    server.call("FLUSHALL", "SYNC")
    return used


def build(servers: Sequence[Server], create: Command, documents: Sequence[Command]) -> tuple[list[float], list[float]]:
    """For one document: the bytes that the index adds to used_memory, and the time of its write."""
    plain = {server: bytes_without_index(server, documents) for server in servers}
    for server in servers:
        server.call(*create)
    times = writing_us(servers, documents, len(documents))
    for server in servers:
        expect_documents(server, len(documents))
    return [(used_bytes(it) - plain[it]) / len(documents) for it in servers], times


def reading_us(work: Sequence[tuple[Server, Sequence[Command]]]) -> list[float]:
    """The time of a request in each server's fastest round."""
    rounds = [[send(server, requests).cpu_s / len(requests) for server, requests in work] for _ in range(ROUNDS)]
    return [min(times) * 1e6 for times in zip(*rounds, strict=True)]


def stall_ms(server: Server, commands: Iterable[Command]) -> float:
    """The longest wait of a PING until the server is idle again. The figure is its lower bound, the note its upper one."""
    requests = b"".join(map(encode, commands))
    pinger = Pinger(server)
    end, (client,) = Exchange(server, TIMEOUT_S, pinger=pinger).run(requests)
    if end is not End.DONE or not client.answered:
        raise Failed(f"{server.name} has not answered; {server.end_of_log()}")
    if error := re.match(rb"(?:[+:].*\n)*-(.*)\r", client.head):
        raise Failed(f"{server.name} has replied {error[1]!r}")
    wait_until_idle(server, pinger.poll)
    pinger.connection.close()
    return noted(pinger.at_least_s * 1000, f"at most {pinger.at_most_s * 1000:,.0f}")
