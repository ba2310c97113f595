"""Imports a catalogue with two tasks of asyncio, through redis-py and Sentinel, and then ends.

An article counts as imported only when a replica has confirmed it. The servers must sync each write to their disks.
"""

import asyncio
import os

from redis.asyncio import Redis, Sentinel
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import RedisError
from service import TIMEOUTS, log, sentinel_addresses

ARTICLES = 12
TASKS = 2
OPTIONS = {**TIMEOUTS, "retry": Retry(NoBackoff(), 0)}


async def store(client: Redis, article: int) -> bool:
    # WAIT confirms only the writes of its own connection, which the pipeline ensures.
    pipeline = client.pipeline(transaction=False)
    pipeline.hset(f"article:{article}", mapping={"name": f"Article {article}", "price": 100 + article})
    pipeline.wait(1, 500)
    try:
        _, replicas = await pipeline.execute()
    except RedisError as error:
        log.warning("%s", error)
        return False
    return replicas >= 1


async def import_part(client: Redis, first: int) -> None:
    for article in range(first, ARTICLES, TASKS):
        while not await store(client, article):
            await asyncio.sleep(0.2)
        await asyncio.sleep(0.4)


async def main() -> None:
    sentinels = Sentinel(sentinel_addresses(), sentinel_kwargs=OPTIONS)
    async with sentinels.master_for(os.environ["REDIS_MASTER_NAME"], **OPTIONS) as client:
        await asyncio.gather(*(import_part(client, first) for first in range(TASKS)))
    log.info("%d articles are imported", ARTICLES)


asyncio.run(main())
