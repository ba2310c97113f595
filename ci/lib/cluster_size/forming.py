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
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing

from lib.arguments import by_name, count, named_command
from lib.resp import Refused, encode
from lib.servers import Server, exit_on_signals
from lib.usage import cpu_s
from lib.waiting import Failed, wait_for

SLOTS = 16384
PATIENCE_S = 120
POLL_S = 0.2


def cluster_info(node: Server) -> dict[str, str]:
    return dict(line.split(":", 1) for line in node.call("CLUSTER", "INFO").decode().splitlines())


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
    shards = len(nodes) // 2
    for number, node in enumerate(nodes):
        if number < shards:
            node.call("CLUSTER", "ADDSLOTSRANGE", number * SLOTS // shards, (number + 1) * SLOTS // shards - 1)
        if not has_same_epoch:
            node.call("CLUSTER", "SET-CONFIG-EPOCH", number + 1)


def form(nodes: list[Server]) -> None:
    replicas = nodes[len(nodes) // 2 :]
    send_together({node: ["CLUSTER", "MEET", "127.0.0.1", nodes[0].port] for node in nodes[1:]})
    wait_for_all("all nodes know each other", nodes, lambda node: sees(node, len(nodes), 0))
    pairs = zip(nodes, replicas, strict=False)
    send_together({replica: ["CLUSTER", "REPLICATE", primary.call("CLUSTER", "MYID")] for primary, replica in pairs})
    wait_for_all("all replicas have their data", replicas, Server.link_up)
    wait_for_all("all nodes know all replicas", nodes, lambda node: sees(node, len(nodes), len(replicas)))


def measure(nodes: list[Server]) -> str:
    def used_s() -> float:
        return sum(cpu_s(node.process.pid) for node in nodes)

    began, before_s = time.monotonic(), used_s()
    form(nodes)
    times = f"{used_s() - before_s:.1f} CPU s, {time.monotonic() - began:.0f} s"
    return f"{times}, {sum(int(cluster_info(node)['cluster_stats_messages_sent']) for node in nodes)} messages"


def run(command: str, options: argparse.Namespace) -> str:
    words = f"--cluster-enabled yes --cluster-node-timeout {options.node_timeout} --repl-diskless-sync-delay 0".split()
    with tempfile.TemporaryDirectory(prefix="cluster-forming-") as home, ExitStack() as stack:
        nodes = []
        for number in range(options.nodes):
            nodes.append(Server(f"node {number}", command, f"{home}/{number}", *words))
            stack.callback(nodes[-1].kill)
        prepare(nodes, options.same_epoch)
        return measure(nodes)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("servers", metavar="NAME=COMMAND", nargs="+", type=named_command, help="a server, and its name in the results")
    add("--nodes", metavar="N", type=count, default=100, help="an even number (default: 100)")
    add("--node-timeout", metavar="MS", type=count, default=15000, help="cluster-node-timeout (default: 15000)")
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
            result = run(command, options)
        except (Failed, Refused, OSError) as error:
            result, status = f"has not formed: {error}", 1
        print(f"{name}: {result}", flush=True)
    sys.exit(status)
