"""Runs workloads against a server, and notes CPU time, memory, and how long other clients are held up."""

import itertools
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from lib.resp import Refused, encode
from lib.servers import Server
from lib.types_scale.workload import Command, Large
from lib.usage import cpu_s
from lib.waiting import Failed

PIPELINE = 64
PATIENCE_S = 3600
# After DEL the server frees in the background for at most this long.
FREEING_S = 60


@dataclass(frozen=True)
class Spent:
    commands: int
    cpu_s: float
    bytes: int


def used_bytes(server: Server) -> int:
    return int(server.fields("memory")["used_memory"])


def send(server: Server, commands: Iterable[Command]) -> Spent:
    """Sends commands in pipelines, on a connection whose buffers do not count afterwards."""
    before_s, before_bytes, count, rest = cpu_s(server.process.pid), used_bytes(server), 0, iter(commands)
    connection = server.connect(PATIENCE_S)
    while batch := list(itertools.islice(rest, PIPELINE)):
        count += len(batch)
        for reply in connection.pipeline(batch):
            if isinstance(reply, Refused):
                raise reply
    spent_s = cpu_s(server.process.pid) - before_s
    connection.call("QUIT")
    connection.close()
    return Spent(count, spent_s, used_bytes(server) - before_bytes)


def longest_request_s(server: Server, request: Callable[[int], Command], goes_on: Callable[[], bool]) -> float:
    """Sends requests one at a time while something goes on. `goes_on` may ask the server, and its wait counts too."""
    longest = 0.0
    for number in itertools.count():
        begun = time.monotonic()
        server.call(*request(number))
        middle = time.monotonic()
        is_over = not goes_on()
        longest = max(longest, middle - begun, time.monotonic() - middle)
        if is_over:
            break
    return longest


def during_save(server: Server, large: Large) -> float:
    begun = time.monotonic()
    server.call("BGSAVE")
    start_s = time.monotonic() - begun
    longest = longest_request_s(server, large.change, lambda: server.fields("persistence")["rdb_bgsave_in_progress"] == "1")
    if server.fields("persistence")["rdb_last_bgsave_status"] != "ok":
        raise Failed(f"BGSAVE has failed; see {server.log}")
    return max(start_s, longest)


def during(server: Server, command: Command, is_settled: Callable[[], bool]) -> float:
    """The longest PING from when another client sends a command, until its reply begins and the server has settled."""
    other = server.connect(PATIENCE_S)
    other.socket.sendall(encode(command))
    longest = longest_request_s(server, lambda _: ["PING"], lambda: not (other.has_input() and is_settled()))
    if isinstance(reply := other.reply(), Refused):
        raise reply
    other.close()
    return longest


def during_deletion(server: Server, large: Large) -> float:
    deadline = time.monotonic() + FREEING_S

    def is_freed() -> bool:
        return server.fields("memory")["lazyfree_pending_objects"] == "0" or time.monotonic() > deadline

    return during(server, ["DEL", large.key], is_freed)


def stalls_s(server: Server, large: Large) -> list[float]:
    """During a save with changes, during a long read, and during the deletion."""
    return [during_save(server, large), during(server, large.read, lambda: True), during_deletion(server, large)]
