"""One deployment of each kind, with HTTP at every node, and the faults that the checks need.

Timeouts are so long that a busy machine causes no failover. A fault shortens them while it needs them.
"""

import json
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from lib import waiting
from lib.ports import free_port
from lib.replication.proxy import Proxy
from lib.servers import Server, all_up
from lib.topologies.cluster import SHORT_NODE_TIMEOUT_MS, start_cluster
from lib.topologies.group import start_group
from lib.topologies.sentinel import start_with_sentinel
from lib.topologies.site import Launch, Site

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


def with_http(count: int) -> list[Launch]:
    return [Launch(http_options()) for _ in range(count)]


def instance(node: Server) -> str:
    """The address of its HTTP port, which is its name in Prometheus."""
    return f"127.0.0.1:{node.option('--http-port')}"


def url(node: Server, route: str = "/") -> str:
    return f"http://{instance(node)}{route}"


def status(node: Server) -> Any:
    return json.loads(get(url(node, "/status.json")))


class Deployments:
    """A single server, a primary with a replica, Sentinel, a cluster and a group. All get the `common` arguments."""

    def __init__(self, site: Site, common: Sequence[str]) -> None:
        self.site, self.common = site, common
        with ThreadPoolExecutor() as pool:
            starts = (self.start_servers, self.start_sentinels, self.start_cluster, self.start_group)
            for started in [pool.submit(start) for start in starts]:
                started.result()
        for node in self.sentinels:
            node.call("SENTINEL", "MONITOR", MARKUP, "127.0.0.1", self.single.port, 2)

    def start_server(self, name: str, *options: str) -> Server:
        return self.site.start(name, *options, *self.common, *http_options())

    def start_servers(self) -> None:
        self.single = self.start_server("single", "--appendonly", "yes", "--enable-debug-command", "yes")
        self.primary = self.start_server("primary", "--repl-diskless-sync-delay", "0", "--enable-flex", "yes")
        self.link = Proxy(self.primary.port)
        self.site.stack.callback(self.link.close)
        self.replica = self.start_server("replica", "--replicaof", "127.0.0.1", str(self.link.port), "--replica-announce-ip", MARKUP)
        all_up(self.replica, patience=PATIENCE_S)

    def start_sentinels(self) -> None:
        sentinels = [Launch([*self.common, *http_options()]) for _ in range(3)]
        self.watched = start_with_sentinel(self.site, *self.common, down_after_ms=DOWN_AFTER_MS, launches=with_http(3), sentinels=sentinels)
        self.sentinels = self.watched.sentinels

    def start_cluster(self) -> None:
        self.cluster = start_cluster(self.site, *self.common, launches=with_http(6))

    def start_group(self) -> None:
        launches = [Launch([*http_options(), "--proxy-port", str(free_port())]) for _ in range(3)]
        self.group = start_group(self.site, "--group-timeout", str(GROUP_TIMEOUT_MS), *self.common, launches=launches, timeout_s=PATIENCE_S)

    def nodes(self) -> list[Server]:
        plain = [self.single, self.primary, self.replica]
        return [*plain, *self.watched.servers, *self.sentinels, *self.cluster.servers, *self.group.servers]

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
            "a follower of a group": self.group.primary_first()[1],
        }

    def set_down_after(self, milliseconds: int) -> None:
        self.watched.configure("down-after-milliseconds", milliseconds)


class Failovers:
    """Three failovers at once. `heir` is the replica that takes over in the cluster."""

    def __init__(self, deployments: Deployments) -> None:
        self.deployments = deployments
        self.of_sentinels = deployments.watched.primary()
        self.of_cluster = deployments.cluster.primaries()[0]
        self.of_group = deployments.group.primary()
        self.killed = [self.of_sentinels, self.of_cluster, self.of_group]
        self.heir = deployments.cluster.replicas_of(self.of_cluster)[0]

    def begin(self) -> None:
        """Kills a primary under sentinels, in the cluster and in the group. The cluster's is not replaced yet."""
        it = self.deployments
        self.heir.set("cluster-replica-no-failover", "yes")
        it.cluster.catch_up()
        for node in self.killed:
            node.kill()
        it.cluster.set_node_timeout(SHORT_NODE_TIMEOUT_MS)
        it.set_down_after(SHORT_DOWN_AFTER_MS)
        it.watched.wait_for_successor(self.of_sentinels)
        it.set_down_after(DOWN_AFTER_MS)

    def finish(self) -> None:
        """Lets the cluster fail over too, and waits for all three."""
        it = self.deployments
        self.heir.set("cluster-replica-no-failover", "no")
        it.cluster.wait_for_promotion(self.heir)
        it.group.primary()

    def restart(self) -> None:
        for node in self.killed:
            node.start()
        self.deployments.watched.settle()
        self.deployments.cluster.settle()
        self.deployments.group.settle()


@contextmanager
def silent(nodes: Sequence[Server]) -> Iterator[None]:
    """Pauses processes, which to the other nodes is a partition."""
    for node in nodes:
        node.pause()
    try:
        yield
    finally:
        for node in nodes:
            node.resume()
