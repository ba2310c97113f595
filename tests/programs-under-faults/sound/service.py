"""What the sound programs in Python share: their connections, their log and their main loop."""

import logging
import os
import socket
import time
from collections.abc import Callable
from itertools import count

from redis import Redis, Sentinel
from redis.backoff import NoBackoff
from redis.exceptions import ReadOnlyError, RedisError
from redis.retry import Retry

TIMEOUTS = {"socket_timeout": 1, "socket_connect_timeout": 1}
KEEPALIVE = {
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 2},
}
# The programs decide themselves what is repeated. A new command also asks the sentinels again, which a retry does not.
OPTIONS = {**TIMEOUTS, "retry": Retry(NoBackoff(), 0)}

logging.basicConfig(level=logging.INFO, format="%(relativeCreated)6d %(processName)s: %(message)s")
log = logging.getLogger("service")


def sentinel_addresses() -> list[tuple[str, int]]:
    pairs = (address.rsplit(":", 1) for address in os.environ["REDIS_SENTINELS"].split(","))
    return [(host, int(port)) for host, port in pairs]


def through_sentinels() -> Redis:
    return Sentinel(sentinel_addresses(), sentinel_kwargs=OPTIONS).master_for(os.environ["REDIS_MASTER_NAME"], **OPTIONS)


def through_url(**options: object) -> Redis:
    return Redis.from_url(os.environ["REDIS_URL"], **OPTIONS, **options)


def forever(client: Redis, pause_s: float, step: Callable[[int], object]) -> None:
    """Calls `step` with rising numbers, and logs its errors."""
    for number in count():
        try:
            step(number)
        except RedisError as error:
            log.warning("%s", error)
            if isinstance(error, ReadOnlyError):
                # Only a new connection leads to the new primary.
                client.connection_pool.disconnect()
        time.sleep(pause_s)
