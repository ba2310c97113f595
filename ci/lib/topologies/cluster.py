"""A Cluster: primaries that share the slots, with or without replicas."""

import itertools
import time
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

from lib.checks import expect
from lib.discovery import SLOTS, Finder, by_slots, connector
from lib.servers import Server, in_step, tell_link
from lib.topologies.site import PLAIN, PROMPT_RESYNCS, Launch, Site
from lib.topologies.topology import CLIENT_TIMEOUT_S, Topology

# The first is so long that a busy machine causes no failover. The second is set while a primary is down.
NODE_TIMEOUT_MS, SHORT_NODE_TIMEOUT_MS = 15000, 2000
# CLUSTER FAILOVER is sent again after this time. Servers give it up after 5 s.
FAILOVER_RETRY_S = 12
OPTIONS = [
    *("--cluster-enabled", "yes", "--cluster-node-timeout", str(NODE_TIMEOUT_MS), "--cluster-replica-validity-factor", "0"),
    *("--repl-ping-replica-period", "1", *PROMPT_RESYNCS),
]


class Line(NamedTuple):
    """A line of CLUSTER NODES, as far as all nodes must agree on it."""

    address: str
    flags: str
    primary_id: str
    # Nodes need not agree on the epoch of a node without slots, so it is left empty.
    epoch: str
    link: str
    slots: list[str]


class Node(Server):
    @cached_property
    def id(self) -> str:
        return str(self.call("CLUSTER", "MYID").decode())

    def view(self) -> dict[str, Line]:
        """Its CLUSTER NODES, by node ID."""
        lines = map(str.split, self.call("CLUSTER", "NODES").decode().splitlines())
        return {
            node_id: Line(address, flags.removeprefix("myself,"), primary_id, epoch if slots else "", link, slots)
            for node_id, address, flags, primary_id, _, _, epoch, link, *slots in lines
        }

    def line(self) -> Line:
        return self.view()[self.id]

    def is_up(self) -> bool:
        return b"cluster_state:ok" in self.call("CLUSTER", "INFO")

    def owns(self, slot: int) -> bool:
        # An entry in brackets is a slot that is being migrated.
        ranges = (text.split("-") for text in self.line().slots if text[0] != "[")
        return any(int(ends[0]) <= slot <= int(ends[-1]) for ends in ranges)


class Cluster(Topology):
    servers: Sequence[Node]
    timeout_s = 90

    def __init__(self, nodes: Sequence[Node]) -> None:
        self.servers = nodes

    def running(self) -> list[Node]:
        return [node for node in self.servers if node.is_running()]

    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        return by_slots(lambda: [(it.machine.address, it.port) for it in self.servers], connector(timeout_s))

    def primaries(self) -> list[Node]:
        return [node for node in self.running() if node.is_primary()]

    def primary(self, slot: int = 0) -> Node:
        return self.wait_for(f"a primary has the slot {slot}", lambda: next((it for it in self.primaries() if it.owns(slot)), None))

    def replicas_of(self, primary: Node) -> list[Node]:
        return [node for node in self.running() if node.line().primary_id == primary.id]

    def settle(self) -> None:
        self.wait_for("all nodes agree, and all replicas are connected", lambda: self.disorder() or self.disagreement() or True)

    def disorder(self) -> str:
        for node in self.running():
            if not node.is_up():
                return f"the cluster state of {node.name} is not ok"
            if not node.is_primary() and not node.link_up():
                return f"{node.name}: {tell_link(node)}"
        return ""

    def disagreement(self) -> str:
        """The first difference between what a node says of itself and what another says of it."""
        views = {node: node.view() for node in self.servers}
        own_lines = {node.id: view.get(node.id) for node, view in views.items()}
        for node, view in views.items():
            for node_id in view.keys() | own_lines.keys():
                if view.get(node_id) != own_lines.get(node_id):
                    return f"{node.name} sees {view.get(node_id)}, and that node itself {own_lines.get(node_id)}"
        return ""

    def catch_up(self) -> None:
        """Waits until all replicas have all writes. No client may write meanwhile."""
        for primary in self.primaries():
            in_step(primary, *self.replicas_of(primary), patience=self.timeout_s)

    def hand_over(self, primary: Node | None = None) -> None:
        primary = primary or self.primary()
        replica, retry_at = self.replicas_of(primary)[0], 0.0

        def is_promoted() -> bool:
            nonlocal retry_at
            if not replica.is_primary() and time.monotonic() > retry_at:
                retry_at = time.monotonic() + FAILOVER_RETRY_S
                replica.call("CLUSTER", "FAILOVER")
            return replica.is_primary()

        self.wait_for(f"{replica.name} is promoted", is_promoted)
        self.settle()
        expect(f"the primary of {primary.name}", primary.line().primary_id, replica.id)

    def set_node_timeout(self, milliseconds: int) -> None:
        for node in self.running():
            node.set("cluster-node-timeout", milliseconds)

    def wait_for_promotion(self, replica: Node) -> None:
        """Waits until a replica has replaced its primary, which is down. The node timeout is short only meanwhile."""
        self.set_node_timeout(SHORT_NODE_TIMEOUT_MS)
        self.wait_for(f"all see {replica.name} promoted", lambda: all(it.view()[replica.id].slots and it.is_up() for it in self.running()))
        self.set_node_timeout(NODE_TIMEOUT_MS)

    def kill_primary(self) -> None:
        """Returns when its replica has replaced it. No client may write meanwhile, since such writes may be lost."""
        primary = self.primary()
        replica = self.replicas_of(primary)[0]
        self.catch_up()
        primary.kill()
        self.wait_for_promotion(replica)


def even_shares(shards: int) -> list[range]:
    return [range(SLOTS * number // shards, SLOTS * (number + 1) // shards) for number in range(shards)]


def start_cluster(site: Site, *options: str, launches: Sequence[Launch] = (PLAIN,) * 6, slots: Sequence[Iterable[int]] = ()) -> Cluster:
    """`slots` has those of each primary, by default three even shares. The other launches are their replicas, which are dealt out in turn."""
    nodes = [site.start_as(Node, f"node-{number}", *OPTIONS, *options, launch=it) for number, it in enumerate(launches)]
    cluster, slots = Cluster(nodes), slots or even_shares(3)
    for epoch, (node, share) in enumerate(zip(nodes, slots, strict=False), 1):
        node.call("CLUSTER", "ADDSLOTS", *share)
        node.call("CLUSTER", "SET-CONFIG-EPOCH", epoch)
    for node in nodes[1:]:
        nodes[0].call("CLUSTER", "MEET", node.machine.address, node.port)
    cluster.wait_for("all nodes know each other", lambda: all(node.view().keys() == {it.id for it in nodes} for node in nodes))
    for primary, replica in zip(itertools.cycle(nodes[: len(slots)]), nodes[len(slots) :]):
        replica.call("CLUSTER", "REPLICATE", primary.id)
    cluster.settle()
    return cluster
