"""Measures one real primary among the mock nodes of a large cluster.

  ci/cluster-size [--peers N] [--json FILE] NAME=COMMAND...

Half of the mocks are primaries, and the others their replicas. Each pings the real node four times in the node timeout
of 15 s, with the gossip that Redis and Valkey send. The servers are measured one after the other, each for a minute:
  - the CPU time of the main thread: while no client sends, for a request that gets MOVED, for CLUSTER SLOTS and SHARDS
  - the longest wait of a client that writes every 5 ms while a third of the primaries die. The mocks then report
    these as suspected, and the real node has to count the majority

All runs on loopback. Use release builds and an idle machine. Exits with status 2 if a run could not be completed,
and keeps the logs then.
"""

import argparse
import json
import resource
from contextlib import ExitStack
from pathlib import Path

from lib.arguments import by_name, output_file
from lib.cluster_size import measures
from lib.cluster_size.messages import Node, cluster_of, nodes_conf
from lib.cluster_size.mocks import NODE_TIMEOUT_S, Mocks, listening
from lib.performance.command_line import Parser, folder_kept_on_errors
from lib.performance.markdown import print_comparison
from lib.ports import BUS_OFFSET, free_port
from lib.rounds import Figures
from lib.servers import Server
from lib.topologies.site import Launch, Site

PEERS = range(6, 4001, 2)
OPTIONS = f"--cluster-enabled yes --cluster-node-timeout {NODE_TIMEOUT_S * 1000} --cluster-require-full-coverage no"
# The keys are those of --json.
TITLES = {
    "idle_percent": "% of a core while idle",
    "moved_us": "µs for a request that gets MOVED",
    "slots_us": "µs for `CLUSTER SLOTS`",
    "shards_us": "µs for `CLUSTER SHARDS`",
    "longest_wait_ms": "ms of the longest wait while a third of the primaries die",
    "refused_requests": "requests that are refused meanwhile",
    "deaths_cpu_s": "CPU seconds meanwhile",
    "victims": "primaries that die",
    "marked_failed": "of these are marked as failed",
}


def run(name: str, command: str, home: Path, peers: int) -> dict[str, float]:
    port, listeners = free_port(), [listening() for _ in range(peers)]
    nodes = cluster_of((port, port + BUS_OFFSET), [listener.getsockname()[1] for listener in listeners])
    victims = [node for node in nodes[1:] if not node.primary][::3]
    home.mkdir()
    (home / "nodes.conf").write_text(nodes_conf(nodes))
    with ExitStack() as stack:
        mocks = Mocks(nodes, listeners, victims)
        stack.callback(mocks.end)
        server = Site(command, home.parent, stack).start(home.name, *OPTIONS.split(), launch=Launch(port=port))
        server.name = name
        return {**costs(server, nodes), "victims": len(victims), **measures.deaths(server, nodes[0], mocks)}


def costs(server: Server, nodes: list[Node]) -> dict[str, float]:
    measures.await_links(server, nodes)
    idle = measures.idle_share(server)
    return {
        "idle_percent": idle * 100,
        "moved_us": measures.moved_s(server, nodes, idle) * 1e6,
        "slots_us": measures.request_s(server, [["CLUSTER", "SLOTS"]], 1000, idle) * 1e6,
        "shards_us": measures.request_s(server, [["CLUSTER", "SHARDS"]], 200, idle) * 1e6,
    }


def measure(commands: dict[str, str], home: Path, peers: int) -> Figures:
    # The links to the mocks need more sockets than the usual limit allows.
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    return {name: run(name, command, home / str(number), peers) for number, (name, command) in enumerate(commands.items())}


def titled(results: Figures) -> Figures:
    return {name: {title: figures[field] for field, title in TITLES.items()} for name, figures in results.items()}


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_servers()
    add = parser.add_argument
    add("--peers", metavar="N", type=int, default=990, help="mock nodes (default: 990)")
    add("--json", metavar="FILE", type=output_file, help="also write the results to this file")
    options = parser.parse_args()
    if options.peers not in PEERS:
        parser.error(f"--peers must be an even number from {PEERS[0]} to {PEERS[-1]}")
    options.servers = by_name(parser, options.servers)
    return options


def main() -> None:
    options = parsed()
    with folder_kept_on_errors("ci/cluster-size") as home:
        results = measure(options.servers, home, options.peers)
    print_comparison(f"among {options.peers} nodes", titled(results))
    if options.json:
        options.json.write_text(json.dumps({"peers": options.peers, "servers": results}, indent=2) + "\n")
