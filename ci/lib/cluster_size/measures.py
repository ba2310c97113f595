"""What is measured at the real node. CPU times are those of its main thread."""

import itertools
import time
from collections.abc import Sequence

from lib.cluster_size.messages import Node
from lib.cluster_size.mocks import NODE_TIMEOUT_S, PING_PERIOD_S, Mocks
from lib.discovery import slot_of
from lib.resp import Refused, encode
from lib.servers import Server
from lib.usage import main_thread_cpu_s
from lib.waiting import Failed, wait_for

IDLE_S = 4 * PING_PERIOD_S
# After the node timeout, this time is left for marking the dead as failed.
AGREEMENT_S = 10
PROBE_PERIOD_S = 0.005
END = b"+PONG\r\n"


def cpu_s(server: Server) -> float:
    return main_thread_cpu_s(server.process.pid)


def key_of(node: Node) -> str:
    keys = (f"key:{number}" for number in itertools.count())
    return next(key for key in keys if slot_of(key) in node.slots)


def cluster_info(server: Server) -> dict[str, str]:
    return dict(line.split(":", 1) for line in server.call("CLUSTER", "INFO").decode().splitlines())


def await_links(server: Server, nodes: Sequence[Node]) -> None:
    def is_linked() -> bool | str:
        links = len(server.call("CLUSTER", "LINKS"))
        return links == 2 * (len(nodes) - 1) and cluster_info(server)["cluster_state"] == "ok" or f"{links} links"

    wait_for(f"{server.name} has two links to each mock, and serves", is_linked, 60, 0.5)


def idle_share(server: Server) -> float:
    """Of one core."""
    before = cpu_s(server)
    time.sleep(IDLE_S)
    return (cpu_s(server) - before) / IDLE_S


def request_s(server: Server, pipeline: Sequence[Sequence[str]], rounds: int, idle: float) -> float:
    """The CPU time of one request, without what the node would have used meanwhile anyway. Replies are not parsed."""
    requests = b"".join(map(encode, [*pipeline, ["PING"]]))
    client = server.connect()
    before, start = cpu_s(server), time.monotonic()
    for _ in range(rounds):
        client.socket.sendall(requests)
        tail = b""
        while tail != END:
            if not (part := client.socket.recv(1 << 20)):
                raise Failed(f"{server.name} has closed the connection")
            tail = (tail + part[-len(END) :])[-len(END) :]
    used = cpu_s(server) - before - idle * (time.monotonic() - start)
    client.close()
    return used / rounds / len(pipeline)


def moved_s(server: Server, nodes: Sequence[Node], idle: float) -> float:
    requests = [["GET", key_of(node)] for node in nodes[1:] if not node.primary]
    if not all(str(reply).startswith("MOVED ") for reply in server.connect().pipeline(requests)):
        raise Failed(f"{server.name} does not answer MOVED for the slots of others")
    return request_s(server, requests, 500_000 // len(requests), idle)


def deaths(server: Server, real: Node, mocks: Mocks) -> dict[str, float]:
    """One client writes to a slot of the real node while the victims die, and are marked as failed."""
    request, waits, refused = [["SET", key_of(real), "value"]], [], 0
    client, before = server.connect(), cpu_s(server)
    mocks.kill_victims()
    end = time.monotonic() + NODE_TIMEOUT_S + AGREEMENT_S
    while (start := time.monotonic()) < end:
        refused += isinstance(client.pipeline(request)[0], Refused)
        waits.append(time.monotonic() - start)
        time.sleep(PROBE_PERIOD_S)
    used = cpu_s(server) - before
    flags = [line.split()[2].split(",") for line in server.call("CLUSTER", "NODES").decode().splitlines()]
    failed = sum("fail" in of_node for of_node in flags)
    return {"longest_wait_ms": max(waits) * 1e3, "refused_requests": refused, "deaths_cpu_s": used, "marked_failed": failed}
