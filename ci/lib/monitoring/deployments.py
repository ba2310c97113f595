"""One deployment of each kind, with HTTP at every node, and the faults that the checks need.

Timeouts are so long that a busy machine causes no failover. A fault shortens them while it needs them.
"""

import json
import signal
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from lib import waiting
from lib.clusters.nodes import NODE_TIMEOUT, SHORT_NODE_TIMEOUT, Cluster, Node
from lib.demo import deployments as demo
from lib.failovers import group as sentinel
from lib.ports import consecutive_ports, free_port
from lib.replication.proxy import Proxy
from lib.servers import Server, all_up

PATIENCE_S = 90
DOWN_AFTER_MS, SHORT_DOWN_AFTER_MS = 30000, 1500
GROUP_TIMEOUT_MS = 10000
# The name of a group and of a replica's host. It would break HTML, JSON and labels that do not escape it.
# The exporter cannot read a name with `=`.
MARKUP = '<img><b>"bold"</b>\\n&amp;'

# The environment may name a proxy, which cannot reach loopback.
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for(what: str, condition: Callable[[], object], patience: float = PATIENCE_S) -> Any:
    return waiting.wait_for(what, condition, patience, 0.2)


def get(url: str) -> str:
    with opener.open(url, timeout=PATIENCE_S) as response:
        return str(response.read().decode())


def http_options() -> list[str]:
    return ["--http-port", str(free_port())]


def instance(node: Server) -> str:
    """The address of its HTTP port, which is its name in Prometheus."""
    return f"127.0.0.1:{node.options[node.options.index('--http-port') + 1]}"


def url(node: Server, route: str = "/") -> str:
    return f"http://{instance(node)}{route}"


def address(node: Server) -> str:
    return f"127.0.0.1:{node.port}"


def status(node: Server) -> Any:
    return json.loads(get(url(node, "/status.json")))


class ClusterWithHttp(Cluster):
    def start_node(self, program: str, *options: str, port: int | None = None) -> Node:
        node: Node = Cluster.start_node(self, program, *options, *http_options(), port=port)
        return node


class Deployments:
    """A single server, a primary with a replica, Sentinel, a cluster and a group. All get the `common` arguments."""

    def __init__(self, stack: ExitStack, program: str, home: Path, common: Sequence[str]) -> None:
        self.stack, self.program, self.home, self.common = stack, program, home, common
        with ThreadPoolExecutor() as pool:
            starts = (self.start_servers, self.start_sentinels, self.start_cluster, self.start_group)
            for started in [pool.submit(start) for start in starts]:
                started.result()
        for node in self.sentinels:
            node.call("SENTINEL", "MONITOR", MARKUP, "127.0.0.1", self.single.port, 2)

    def options(self) -> list[str]:
        return [*self.common, *http_options()]

    def start_server(self, name: str, *options: str) -> Server:
        server = Server(name, self.program, str(self.home / name), *options, *self.options())
        self.stack.callback(server.kill)
        return server

    def start_servers(self) -> None:
        self.single = self.start_server("single", "--appendonly", "yes", "--enable-debug-command", "yes")
        self.primary = self.start_server("primary", "--repl-diskless-sync-delay", "0", "--enable-flex", "yes")
        self.link = Proxy(self.primary.port)
        self.stack.callback(self.link.close)
        self.replica = self.start_server("replica", "--replicaof", "127.0.0.1", str(self.link.port), "--replica-announce-ip", MARKUP)
        all_up(self.replica, patience=PATIENCE_S)

    def start_sentinels(self) -> None:
        place = (self.home / "sentinel", consecutive_ports(sentinel.PORTS))
        self.watched = sentinel.Group(*place, {"ours": self.program}, "ours", ["ours"] * 3, DOWN_AFTER_MS, options=self.options)
        self.stack.callback(self.watched.end)
        self.sentinels: list[Server] = self.watched.sentinels

    def start_cluster(self) -> None:
        self.cluster = self.stack.enter_context(ClusterWithHttp(self.home / "cluster"))
        self.cluster.create([self.program] * 6, *self.common)

    def start_group(self) -> None:
        def options() -> list[str]:
            return ["--group-timeout", str(GROUP_TIMEOUT_MS), *self.options()]

        self.group = demo.StrongMode(self.stack, self.program, self.home, consecutive_ports(demo.PORTS), options)
        self.group.settle()

    def nodes(self) -> list[Server]:
        plain = [self.single, self.primary, self.replica]
        return [*plain, *self.watched.servers, *self.sentinels, *self.cluster.nodes, *self.group.members]

    def one_of_each_kind(self) -> dict[str, Server]:
        primary, shard_primary = self.group.primary(), self.cluster.primaries()[0]
        return {
            "a single server": self.single,
            "a primary": self.primary,
            "a replica": self.replica,
            "a sentinel": self.sentinels[0],
            "a primary of a cluster": shard_primary,
            "a replica of a cluster": self.cluster.replicas_of(shard_primary)[0],
            "the primary of a group": primary,
            "a follower of a group": next(it for it in self.group.members if it is not primary),
        }

    def set_down_after(self, milliseconds: int) -> None:
        for node in self.sentinels:
            node.call("SENTINEL", "SET", sentinel.NAME, "down-after-milliseconds", milliseconds)


class Failovers:
    """Three failovers at once. `heir` is the replica that takes over in the cluster."""

    def __init__(self, deployments: Deployments) -> None:
        self.deployments = deployments
        self.of_sentinels: Server = deployments.watched.primary()
        self.of_cluster: Node = deployments.cluster.primaries()[0]
        self.of_group = deployments.group.primary()
        self.killed = [self.of_sentinels, self.of_cluster, self.of_group]
        self.heir: Node = deployments.cluster.replicas_of(self.of_cluster)[0]

    def begin(self) -> None:
        """Kills a primary under sentinels, in the cluster and in the group. The cluster's is not replaced yet."""
        it = self.deployments
        self.heir.set("cluster-replica-no-failover", "yes")
        it.cluster.catch_up()
        for node in self.killed:
            node.kill()
        it.cluster.set_node_timeout(SHORT_NODE_TIMEOUT)
        it.set_down_after(SHORT_DOWN_AFTER_MS)
        wait_for("the sentinels name a new primary", lambda: self.of_sentinels.port not in [node.primary() for node in it.watched.sentinels])
        it.set_down_after(DOWN_AFTER_MS)

    def finish(self) -> None:
        """Lets the cluster fail over too, and waits for all three."""
        it = self.deployments
        self.heir.set("cluster-replica-no-failover", "no")
        wait_for("the cluster has a new primary", lambda: self.heir.is_primary() and all(node.is_up() for node in it.cluster.running()))
        it.cluster.set_node_timeout(NODE_TIMEOUT)
        wait_for("the group has a new primary", lambda: any(node.info("group_state") == "primary" for node in alive(it.group.members)))

    def restart(self) -> None:
        for node in self.killed:
            node.start()
        self.deployments.watched.settle("the old primary follows")
        self.deployments.cluster.settle()
        self.deployments.group.settle()


def alive(nodes: Sequence[Server]) -> list[Server]:
    return [node for node in nodes if node.alive()]


@contextmanager
def silent(nodes: Sequence[Server]) -> Iterator[None]:
    """Stops processes. Their connections stay open, so to the other nodes it is a partition."""
    for node in nodes:
        node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in nodes:
            node.signal(signal.SIGCONT)
