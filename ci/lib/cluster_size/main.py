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
import shutil
import signal
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from lib.arguments import by_name, named_command, output_file
from lib.cluster_size import measures
from lib.cluster_size.messages import Node, cluster_of, nodes_conf
from lib.cluster_size.mocks import NODE_TIMEOUT_S, Mocks, listening
from lib.ports import BUS_OFFSET, free_port
from lib.resp import Refused
from lib.servers import Server, exit_on_signals
from lib.waiting import Failed

PEERS = range(6, 4001, 2)
OPTIONS = f"--cluster-enabled yes --cluster-node-timeout {NODE_TIMEOUT_S * 1000} --cluster-require-full-coverage no"
TITLES = {
    "idle_percent": "idle: % of a core",
    "moved_us": "MOVED: µs",
    "slots_us": "CLUSTER SLOTS: µs",
    "shards_us": "CLUSTER SHARDS: µs",
    "victims": "primaries that die",
    "marked_failed": "  marked as failed",
    "longest_wait_ms": "  longest wait: ms",
    "refused_requests": "  refused requests",
    "deaths_cpu_s": "  CPU time: s",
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
        server = Server(name, command, str(home), *OPTIONS.split(), port=port)
        stack.callback(server.kill)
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


def print_table(results: dict[str, dict[str, float]]) -> None:
    print(" " * 22 + "".join(f"{name:>14}" for name in results))
    for key, title in TITLES.items():
        print(f"{title:<22}" + "".join(f"{round(figures[key], 2):>14g}" for figures in results.values()))


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("servers", metavar="NAME=COMMAND", nargs="+", type=named_command, help="a server, and its name in the results")
    add("--peers", metavar="N", type=int, default=990, help="mock nodes (default: 990)")
    add("--json", metavar="FILE", type=output_file, help="also write the results to this file")
    options = parser.parse_args()
    if options.peers not in PEERS:
        parser.error(f"--peers must be an even number from {PEERS[0]} to {PEERS[-1]}")
    options.servers = by_name(parser, options.servers)
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    home, home_is_needed = Path(tempfile.mkdtemp(prefix="cluster-size-")), False
    try:
        servers = enumerate(options.servers.items())
        results = {name: run(name, command, home / str(number), options.peers) for number, (name, command) in servers}
    except (Failed, Refused, OSError) as error:
        print(f"ci/cluster-size: {error}\nThe logs are in {home}.", file=sys.stderr)
        home_is_needed = True
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    finally:
        if not home_is_needed:
            shutil.rmtree(home)
    print_table(results)
    if options.json:
        options.json.write_text(json.dumps({"peers": options.peers, "servers": results}, indent=2) + "\n")
