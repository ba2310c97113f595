"""redis-py's cluster client with its default settings: `writer.py PREFIX PORT...`. See ci/lib/cluster_clients/clients.py."""

import itertools
import sys
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

prefix, *ports = sys.argv[1:]
cluster = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in ports])
last = -1
for number in itertools.count():
    try:
        is_there = last < 0 or cluster.sismember(f"{prefix}:{last % 32}", last)
        cluster.sadd(f"{prefix}:{number % 32}", number)
        last = number
        print(number, "ok" if is_there else "stale", flush=True)
    except (RedisError, RedisClusterException) as error:
        print(number, type(error).__name__, *str(error).split(), flush=True)
    time.sleep(0.02)
