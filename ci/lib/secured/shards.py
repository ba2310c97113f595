"""A cluster over mutual TLS with ACL users. Every shard has one node of Seawall and one of another server."""
import contextlib, random

from lib.clusters import data, mixed, router, writers
from lib.clusters.nodes import expect, slot_of
from lib.secured import users

# Its key is in a slot that is moved, and it fills many TLS records.
LARGE = random.Random(0).randbytes(2_000_000)
LARGE_KEY = f"{data.TAGS[0]}large"


class Router(router.Router):
    def link(self, port):
        if port not in self.links:
            self.links[port] = next(node for node in self.cluster.nodes if node.port == port).connect()
        return self.links[port]


class Record:
    """Writes to every shard, and knows what the cluster must hold.

    It uses no transactions: with the default user off, Redis 7.0 drops them when it loads its AOF.
    """

    def __init__(self, cluster):
        self.router, self.writer, self.count = Router(cluster), writers.Plain(), 0
        self.router.call("SET", LARGE_KEY, LARGE)

    def verify(self):
        """Writes once more to each key, and compares all."""
        with contextlib.closing(self.router):
            for _ in data.TAGS:
                self.writer.write(self.router, self.count)
                self.count += 1
            self.writer.verify(self.router)
            expect(LARGE_KEY, self.router.call("GET", LARGE_KEY), LARGE)


def run(cluster, ours, other, kills):
    cluster.create([ours, other] * 3, "appendonly yes")
    record, (first, second) = Record(cluster), cluster.nodes[:2]
    data.verify(cluster, record)
    cluster.reshard(first, second, 4)
    cluster.reshard(second, first, 8)
    data.verify(cluster, record)
    cluster.hand_over(first)
    cluster.hand_over(second)
    data.verify(cluster, record)
    mixed.check_pubsub(cluster)
    for tag in data.TAGS[-3:-1] if kills else []:
        primary = cluster.owner(slot_of(tag))
        cluster.kill_primary(primary)
        cluster.restart(primary)
        data.verify(cluster, record)
    expect("denied requests", users.denials(*cluster.nodes), set())
    mixed.restart_all(cluster)
    cluster.manage("check", first.address)
    data.verify(cluster, record)
