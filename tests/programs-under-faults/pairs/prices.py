"""Stores prices in a cluster, with pipelines of redis-py. Each pipeline has keys of all three shards."""

import os

from redis.cluster import ClusterNode, RedisCluster
from service import TIMEOUT_S, repeat

addresses = (address.rsplit(":", 1) for address in os.environ["REDIS_NODES"].split(","))
nodes = [ClusterNode(host, int(port)) for host, port in addresses]
cluster = RedisCluster(startup_nodes=nodes, socket_timeout=TIMEOUT_S, socket_connect_timeout=TIMEOUT_S)


def store(price: int) -> None:
    with cluster.pipeline() as pipeline:
        for product in (1, 2, 3):
            pipeline.set(f"price:{product}", price)
        pipeline.execute()


repeat(0.3, store)
