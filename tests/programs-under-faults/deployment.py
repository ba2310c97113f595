"""Connects redis-py to the deployment that the environment names."""

import os
import time
from collections.abc import Callable

from redis import Redis, RedisCluster, Sentinel
from redis.backoff import ConstantBackoff
from redis.cluster import ClusterNode
from redis.exceptions import RedisClusterException, RedisError
from redis.retry import Retry

TIMEOUT_S = 1
ERRORS = (RedisError, RedisClusterException)


def addresses(variable: str) -> list[tuple[str, int]]:
    pairs = (address.rsplit(":", 1) for address in os.environ[variable].split(","))
    return [(host, int(port)) for host, port in pairs]


def connect(retries: int = 1) -> Redis | RedisCluster:
    options = {"socket_timeout": TIMEOUT_S, "retry": Retry(ConstantBackoff(0.1), retries)}
    if os.environ["SEAWALL_TOPOLOGY"].endswith("cluster"):
        return RedisCluster(startup_nodes=[ClusterNode(*address) for address in addresses("REDIS_NODES")], **options)
    if "REDIS_SENTINELS" in os.environ:
        return sentinels().master_for(os.environ["REDIS_MASTER_NAME"], **options)
    return Redis.from_url(os.environ["REDIS_URL"], **options)


def sentinels() -> Sentinel:
    # Asking the next sentinel is better than asking the same one again.
    options = {"socket_timeout": TIMEOUT_S, "retry": Retry(ConstantBackoff(0), 0)}
    return Sentinel(addresses("REDIS_SENTINELS"), sentinel_kwargs=options)


def until_done(action: Callable[..., object], *arguments: object) -> object:
    """redis-py's own retries stay with the former primary. Only a new command asks the sentinels again."""
    while True:
        try:
            return action(*arguments)
        except ERRORS as error:
            print(error)
            time.sleep(0.2)
