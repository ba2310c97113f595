"""Measures the CPU time in which a large cluster of real nodes forms.

  ci/cluster-forming [--nodes N] [--node-timeout MS] [--same-epoch] NAME=COMMAND...

The steps are those of redis-cli --cluster create: half of the nodes get slots, each gets an epoch, and all meet the
first. When all know each other, the second half become replicas. The cluster has formed when each node is `ok`, has
a link to each other one and knows its role, and each replica has its data.

The servers are measured one after the other, on loopback. The CPU time is that of all their threads and children, from
the first MEET on. Use release builds and an idle machine. Exits with status 1 if a cluster does not form.
"""

import argparse
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, closing

from lib.arguments import by_name, count
from lib.cases import FAILURES
from lib.cluster_size.measures import cluster_info
from lib.performance.command_line import Parser
from lib.performance.markdown import number
from lib.resp import Refused, encode
from lib.servers import Server, exit_on_signals
from lib.topologies.cluster import even_shares
from lib.topologies.site import PROMPT_RESYNCS, temporary_site
from lib.usage import cpu_s
from lib.waiting import wait_for

NODES, NODE_TIMEOUT_MS = 100, 15000
PATIENCE_S = 120
POLL_S = 0.2


def sees(node: Server, nodes: int, replicas: int) -> bool:
    view = node.call("CLUSTER", "NODES").decode()
    counts = [view.count(word) for word in (" connected", "slave", "handshake", "fail")]
    return counts == [nodes, replicas, 0, 0] and cluster_info(node)["cluster_state"] == "ok"


def wait_for_all(what: str, nodes: list[Server], condition: Callable[[Server], bool]) -> None:
    """Asks one node at a time, so that the questions cost little."""
    left = list(nodes)

    def have_all() -> bool | str:
        while left and condition(left[-1]):
            left.pop()
        return not left or f"{left[-1].name} does not"

    wait_for(what, have_all, PATIENCE_S, POLL_S)


def send_together(requests: dict[Server, list[object]]) -> None:
    with ExitStack() as stack:
        links = [stack.enter_context(closing(node.connect())) for node in requests]
        for link, request in zip(links, requests.values(), strict=True):
            link.socket.sendall(encode(request))
        for link in links:
            if isinstance(reply := link.reply(), Refused):
                raise reply


def prepare(nodes: list[Server], has_same_epoch: bool) -> None:
    for node, slots in zip(nodes, even_shares(len(nodes) // 2), strict=False):
        node.call("CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
    if not has_same_epoch:
        for epoch, node in enumerate(nodes, 1):
            node.call("CLUSTER", "SET-CONFIG-EPOCH", epoch)


def form(nodes: list[Server]) -> None:
    replicas = nodes[len(nodes) // 2 :]
    send_together({node: ["CLUSTER", "MEET", "127.0.0.1", nodes[0].port] for node in nodes[1:]})
    wait_for_all("all nodes know each other", nodes, lambda node: sees(node, len(nodes), 0))
    pairs = zip(nodes, replicas, strict=False)
    send_together({replica: ["CLUSTER", "REPLICATE", primary.call("CLUSTER", "MYID")] for primary, replica in pairs})
    wait_for_all("all replicas have their data", replicas, Server.link_up)
    wait_for_all("all nodes know all replicas", nodes, lambda node: sees(node, len(nodes), len(replicas)))


def measure(command: str, size: int, node_timeout_ms: int = NODE_TIMEOUT_MS, has_same_epoch: bool = False) -> dict[str, float]:
    options = ["--cluster-enabled", "yes", "--cluster-node-timeout", str(node_timeout_ms), *PROMPT_RESYNCS]
    with temporary_site(command) as site:
        nodes = [site.start(f"node-{index}", *options) for index in range(size)]
        prepare(nodes, has_same_epoch)
        began, before_s = time.monotonic(), used_s(nodes)
        form(nodes)
        times = {"CPU seconds": used_s(nodes) - before_s, "seconds": time.monotonic() - began}
        return times | {"messages": sum(int(cluster_info(node)["cluster_stats_messages_sent"]) for node in nodes)}


def used_s(nodes: list[Server]) -> float:
    return sum(cpu_s(node.process.pid) for node in nodes)


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_servers()
    add = parser.add_argument
    add("--nodes", metavar="N", type=count, default=NODES, help=f"an even number (default: {NODES})")
    add("--node-timeout", metavar="MS", type=count, default=NODE_TIMEOUT_MS, help=f"cluster-node-timeout (default: {NODE_TIMEOUT_MS})")
    add("--same-epoch", action="store_true", help="give no epochs, so that the nodes have to resolve their collisions")
    options = parser.parse_args()
    if options.nodes % 2:
        parser.error("--nodes must be an even number")
    options.servers = by_name(parser, options.servers)
    return options


def main() -> None:
    options, status = parsed(), 0
    exit_on_signals()
    for name, command in options.servers.items():
        try:
            figures = measure(command, options.nodes, options.node_timeout, options.same_epoch)
            result = ", ".join(f"{number(figure)} {unit}" for unit, figure in figures.items())
        except FAILURES as error:
            result, status = f"has not formed: {error}", 1
        print(f"{name}: {result}", flush=True)
    sys.exit(status)
