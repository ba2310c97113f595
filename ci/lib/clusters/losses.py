"""Schedules in which an atomic slot migration can lose acknowledged writes. If Seawall takes part, a loss is a failure."""

import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

from lib.clusters import data, nodes
from lib.clusters.delays import DelayingProxies
from lib.clusters.jobs import ENDS, Job, listed
from lib.clusters.nodes import HOST, Cluster, expect, wait_for
from lib.ports import BUS_OFFSET, free_port
from lib.resp import Refused
from lib.servers import Server
from lib.topologies.group import Group, Member, start_member, with_port
from lib.topologies.site import THREE, Site
from lib.topologies.strong_cluster import ENABLED

SLOT = 100
TAG = data.tag_for(SLOT)
KEYS = 1000
# Redis and Valkey pause writes for at most 10 s.
DELAY_S = 15
LAG_S = 5
# By these a source tells its target to take the slots: in Redis, in Valkey and in a strong cluster.
LAST_MESSAGES = [b"STREAM-EOF", b"FAILOVER-GRANTED", b"\r\nTAKE\r\n"]


class Shards:
    """The servers of the source and of the target, each with its primary first."""

    def __init__(self, stack: ExitStack, cluster: Cluster, kinds: list[str], programs: dict[str, str]) -> None:
        self.stack, self.cluster, self.kinds, self.programs = stack, cluster, kinds, programs
        self.has_redis, self.note = "redis88" in kinds, ""
        # The first leads to the source's servers, and the second to all others.
        self.networks = DelayingProxies(), DelayingProxies()
        self.source, self.target = self.start_groups() if "strong" in kinds else self.start_nodes()
        self.acknowledged = [f"{TAG}early{number}" for number in range(KEYS)]
        self.source[0].call("MSET", *(word for key in self.acknowledged for word in (key, "value")))
        wait_for("WAIT confirms the keys", lambda: self.source[0].call("WAIT", 1, 1000))

    def start_nodes(self) -> list[list[Server]]:
        for number in range(6):
            port, side = free_port(), min(number % 3, 1)
            proxy = self.networks[side].proxy(port)
            announced = f"--cluster-announce-port {proxy} --cluster-announce-bus-port {port + BUS_OFFSET}"
            node = self.cluster.start_node(self.programs[self.kinds[side]], *announced.split(), port=port)
            if self.has_redis and self.kinds[side] == "bus":
                node.set("cluster-accept-internal-secret", "yes")
        all_nodes, ends = self.cluster.nodes, [*data.FIRST_SLOTS, nodes.SLOTS]
        for number, node in enumerate(all_nodes[:3]):
            node.call("CLUSTER", "ADDSLOTSRANGE", ends[number], ends[number + 1] - 1)
        for node in all_nodes[1:]:
            node.call("CLUSTER", "MEET", HOST, all_nodes[0].port)
        self.cluster.settle()
        for primary, replica in zip(all_nodes, all_nodes[3:], strict=False):
            replica.call("CLUSTER", "REPLICATE", primary.id)
        self.cluster.settle()
        self.cluster.wait_until_listed()
        return [all_nodes[0::3], all_nodes[1::3]]

    def start_groups(self) -> list[list[Server]]:
        source, target = (self.start_group(f"shard{number}", network) for number, network in enumerate(self.networks))
        source[0].call("SHARD", "CREATE")
        target[0].call("SHARD", "JOIN", source[0].call("SHARD", "STATE"))
        wait_for("the source knows the target", lambda: target[0].call("CLUSTER", "MYID") in source[0].call("CLUSTER", "NODES"))
        return [source, target]

    def start_group(self, name: str, network: DelayingProxies) -> list[Server]:
        """The members reach each other through the proxies."""
        site, launches = Site(self.programs["strong"], Path(self.cluster.home), self.stack), [with_port(it) for it in THREE]
        endpoints = [f"{HOST}:{network.proxy(it.port)}" for it in launches]
        members = [start_member(site, Member, name, endpoints, [*ENABLED, "--group-timeout", "4000"], it) for it in launches]
        group = Group(members, name, nodes.PATIENCE)
        group.settle()
        return group.primary_first()

    def start_job(self) -> Job:
        return Job(self.source[0], self.target[0], [SLOT, SLOT], pulls=self.has_redis)

    def replies(self, *request: object) -> list[Any]:
        """Of each server that serves the request within a second."""
        found = []
        for server in self.source + self.target:
            with suppress(OSError, Refused), closing(server.connect(patience=1)) as link:
                found.append(link.call(*request))
        return found

    def count_lost(self) -> int:
        def of_one_owner() -> list[int] | str:
            counts = self.replies("EXISTS", *self.acknowledged)
            return counts if len(counts) == 1 else f"{len(counts)} do"

        return len(self.acknowledged) - wait_for("one server serves the slot", of_one_owner)[0]


def hold_last_message(shards: Shards) -> None:
    for network in shards.networks:
        network.words = LAST_MESSAGES
    shards.start_job()
    wait_for("the last message is sent", lambda: any(network.is_holding.is_set() for network in shards.networks))


def lost_message(shards: Shards) -> None:
    """The connection ends in place of the source's last message. One of the two must serve the slot again."""
    hold_last_message(shards)
    for network in shards.networks:
        network.release(loses=True)
    wait_for("a write is acknowledged", lambda: shards.replies("SET", f"{TAG}after", "value"))
    shards.acknowledged.append(f"{TAG}after")


def late_message(shards: Shards) -> None:
    """The source's last message is delayed. Meanwhile a client writes wherever it is served."""
    hold_last_message(shards)
    end = time.monotonic() + DELAY_S
    while time.monotonic() < end:
        key = f"{TAG}late{time.monotonic_ns()}"
        shards.acknowledged += [key for _ in shards.replies("SET", key, "value")[:1]]
        time.sleep(0.1)
    for network in shards.networks:
        network.release()
    wait_for("the job ends at the target", lambda: all(it[b"state"] in ENDS for it in listed(shards.target[0], shards.has_redis).values()))
    shards.cluster.settle()


def lagging_replica(shards: Shards) -> None:
    """The imported keys do not reach the target's replicas. When the job has ended or is stuck, the target dies."""
    network = shards.networks[1]
    network.exempt_words, network.words = [b"\r\nIMPORT\r\n", b"ESTABLISH"], [TAG.encode()]
    job, end = shards.start_job(), time.monotonic() + LAG_S
    wait_for("the target has keys that its replicas lack", network.is_holding.is_set)
    wait_for("the job ends or is stuck", lambda: time.monotonic() > end or job.state() in ENDS)
    shards.note = f" (the job: {job.state().decode()} {job.message()}".rstrip() + ")"
    wait_for("all nodes agree", lambda: shards.cluster.disagreement() or True)
    shards.target[0].kill()
    network.release(loses=True)
    shards.cluster.set_node_timeout(nodes.SHORT_NODE_TIMEOUT)
    wait_for("the target is replaced", lambda: any(it.info("role") == "master" for it in shards.target[1:]))


SCHEDULES = {"late": late_message, "lost": lost_message, "lag": lagging_replica}


def run(cluster: Cluster, ours: str, kinds: list[str], others: dict[str, str], schedule: Callable[[Shards], None]) -> str:
    """`kinds` are those of the source and of the target."""
    with ExitStack() as stack:
        shards = Shards(stack, cluster, kinds, {"bus": ours, "strong": ours, **others})
        cluster.step(schedule.__name__)
        schedule(shards)
        lost = shards.count_lost()
    if not others.keys() >= set(kinds):
        expect("lost writes", lost, 0)
    return f"{lost} of {len(shards.acknowledged)} acknowledged writes are lost{shards.note}"
