"""The cluster clients of redis-py, node-redis and ioredis against six nodes: `cluster.py PROGRAM HOME`. The libraries are
installed in HOME. This file has the tests of redis-py, and changes the cluster on behalf of cluster.mjs."""

import os
import shutil
import signal
import subprocess
import sys

import redis
from redis.cluster import LoadBalancingStrategy

from lib.clusters import data, nodes

HERE = os.path.dirname(os.path.realpath(__file__))
KEYS = [f"key:{number}" for number in range(100)]


class Operator:
    """Changes the cluster. Each library has its own shard to fail over, since Redis limits how often it votes for one."""

    def __init__(self, cluster, shard):
        self.cluster, self.slot = cluster, data.FIRST_SLOTS[shard]
        self.failing_key, self.moving_key = data.tag_for(self.slot), data.tag_for(self.slot + 1)

    def flush(self):
        for primary in self.cluster.primaries():
            primary.call("FLUSHALL")
            primary.call("SCRIPT", "FLUSH")

    def prepare_replicas(self):
        self.cluster.catch_up()
        self.cluster.wait_until_listed()
        for node in self.cluster.nodes:
            node.call("CONFIG", "RESETSTAT")

    def expect_replica_reads(self):
        assert any(node.number("keyspace_hits") for node in self.cluster.nodes if not node.is_primary())

    def open_slot(self):
        self.migration = self.cluster.open_slot(self.slot + 1, keys=100)

    def close_slot(self):
        self.cluster.close_slot(self.slot + 1, *self.migration)

    def hand_over(self):
        self.cluster.hand_over(self.cluster.owner(self.slot))

    def kill(self):
        self.killed = self.cluster.owner(self.slot)
        self.cluster.kill_primary(self.killed)

    def restart(self):
        self.cluster.restart(self.killed)


def connect(cluster, **options):
    return redis.RedisCluster(nodes.HOST, cluster.nodes[0].port, decode_responses=True, socket_timeout=nodes.PATIENCE, **options)


def routing(client):
    assert all(client.set(key, key) for key in KEYS)
    assert client.mget_nonatomic(KEYS) == KEYS
    assert sorted(client.scan_iter("key:*")) == sorted(KEYS)
    assert all(client.cluster_keyslot(key) == client.keyslot(key) for key in ("a", "{a}b", "{}a", "a{{b}}", "Zoë"))


def pipelines(client):
    with client.pipeline() as pipe:
        for key in KEYS:
            pipe.get(key)
        assert pipe.execute() == KEYS


def transactions(client):
    with client.pipeline(transaction=True) as pipe:
        pipe.watch("{t}a")
        pipe.multi()
        assert pipe.incr("{t}a").incrby("{t}b", 2).execute() == [1, 2]


def scripts(client):
    digest = client.script_load("return redis.call('GET', KEYS[1])")
    assert [client.evalsha(digest, 1, key) for key in KEYS] == KEYS


def sharded_pubsub(client):
    with client.pubsub() as subscriber:
        for channel in data.TAGS[:3]:
            subscriber.ssubscribe(channel)
            assert nodes.wait_for("the subscription", subscriber.get_sharded_message)["type"] == "ssubscribe"
            client.spublish(channel, "hello")
            message = nodes.wait_for("the message", subscriber.get_sharded_message)
            assert (message["channel"], message["data"]) == (channel, "hello")


def replica_reads(operator):
    operator.prepare_replicas()
    with connect(operator.cluster, load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN_REPLICAS) as client:
        assert [client.get(key) for key in KEYS] == KEYS
    operator.expect_replica_reads()


def counts_through(client, key, *changes):
    assert client.incr(key) == 1
    for count, change in enumerate(changes, 2):
        change()
        assert client.incr(key) == count


def redis_py(operator):
    for protocol in (2, 3):
        operator.flush()
        with connect(operator.cluster, protocol=protocol) as client:
            for part in (routing, pipelines, transactions, scripts, sharded_pubsub):
                part(client)
    replica_reads(operator)
    with connect(operator.cluster) as client:
        counts_through(client, operator.moving_key, operator.open_slot, operator.close_slot)
        counts_through(client, operator.failing_key, operator.hand_over, operator.kill, operator.restart)
    print(f"redis-py {redis.__version__}, cluster: ok", flush=True)


def node_library(library, home, operator):
    operator.flush()
    words = ["node", f"{HERE}/cluster.mjs", os.path.realpath(f"{home}/node"), library, operator.moving_key, operator.failing_key]
    ports = [str(node.port) for node in operator.cluster.nodes]
    child = subprocess.Popen(words + ports, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        for line in child.stdout:
            getattr(operator, line.strip())()
            print("done", file=child.stdin, flush=True)
        assert child.wait() == 0, f"{library} failed"
    finally:
        child.kill()
    print(f"{library}, cluster: ok", flush=True)


def main(program, home):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = os.path.join(home, "cluster")
    shutil.rmtree(folder, ignore_errors=True)
    with nodes.Cluster(folder) as cluster:
        cluster.create([program] * 6)
        redis_py(Operator(cluster, 0))
        node_library("node-redis", home, Operator(cluster, 1))
        node_library("ioredis", home, Operator(cluster, 2))
    shutil.rmtree(folder)


main(*sys.argv[1:])
