"""Three Seawall servers under load from redis-benchmark: a group, a shard, or a primary with two replicas."""

from lib.checks import expect
from lib.commands import run
from lib.group_costs.load import CLIENTS, KEYS, VALUE, Cost, measure
from lib.servers import Server
from lib.topologies.group import start_group
from lib.topologies.replicated import start_replicated
from lib.topologies.site import Site
from lib.topologies.strong_cluster import ENABLED, SHARD_NAMES, StrongCluster
from lib.topologies.topology import Topology
from lib.waiting import wait_for

ANY_KEY = "key:__rand_int__"


class Seawall:
    def __init__(self, title: str, topology: Topology) -> None:
        self.title, self.primary, self.servers = title, topology.primary(), topology.servers
        for server in self.servers:
            # The CPU time of a rewrite would fall into one round, and etcd does not compact either.
            server.set("auto-aof-rewrite-percentage", 0)
        wait_for(f"{title}: no files are being saved", lambda: not any(map(Server.is_saving, self.servers)))
        self.primary.connect().pipeline([("SET", key, VALUE) for key in KEYS])
        wait_for(f"{title}: all servers have the keys", lambda: all(count_keys(it) == len(KEYS) for it in self.servers))

    def write(self, count: int) -> Cost:
        goals = [changes(server) + count for server in self.servers]

        def arrived() -> bool | str:
            missing = [goal - changes(server) for goal, server in zip(goals, self.servers, strict=True)]
            return not any(missing) or f"missing: {missing}"

        def catch_up() -> None:
            wait_for(f"{self.title}: all servers have applied the writes", arrived)

        return measure(self.servers, count, lambda: self.send(count, "SET", ANY_KEY, VALUE.decode()), catch_up)

    def read(self, count: int) -> Cost:
        before = self.primary.number("keyspace_hits")
        cost = measure(self.servers, count, lambda: self.send(count, "GET", ANY_KEY), lambda: None)
        expect(f"{self.title}: the reads that have found their key", self.primary.number("keyspace_hits") - before, count)
        return cost

    def send(self, count: int, *request: str) -> None:
        """redis-benchmark ends with status 1 at the first error reply."""
        run("timeout", 600, "redis-benchmark", "-p", self.primary.port, "--csv", "-c", CLIENTS, "-n", count, "-r", len(KEYS), *request)


def changes(server: Server) -> int:
    return int(server.fields("persistence")["rdb_changes_since_last_save"])


def count_keys(server: Server) -> int:
    """From INFO, because a follower refuses DBSIZE."""
    return int(server.fields("keyspace").get("db0", "keys=0").split(",")[0].removeprefix("keys="))


def as_group(site: Site) -> Seawall:
    return Seawall("a group", start_group(site))


def as_shard(site: Site) -> Seawall:
    """One of three shards of a strong cluster. It has all slots, so that its batches are as large as those of the group."""
    first, *others = (start_group(site, *ENABLED, name=name) for name in SHARD_NAMES[:3])
    cluster = StrongCluster(site, [first])
    for shard in others:
        cluster.add_shard(shard)
    first.settle()
    return Seawall("a strong cluster", first)


def as_replicated(site: Site) -> Seawall:
    return Seawall("a primary with replicas", start_replicated(site, "--appendonly", "yes", "--appendfsync", "always"))
