"""Stores and reads users' profiles with the asyncio client of redis-py. It exits with status 1 if a user gets another's reply."""

import asyncio
import itertools
import os
import sys

from redis.asyncio import Redis
from redis.exceptions import RedisError
from service import TIMEOUT_S, log

DEADLINE_S = 0.5


async def visit(redis: Redis, user: int) -> None:
    key, profile = f"profile:{user}", f"user {user}"
    async with redis.pipeline(transaction=False) as pipeline:
        _, reply = await asyncio.wait_for(pipeline.set(key, profile).get(key).execute(), DEADLINE_S)
    if reply != profile:
        sys.exit(f"the reply for {key} is {reply!r}")


async def main() -> None:
    redis = Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_connect_timeout=TIMEOUT_S)
    for user in itertools.count():
        try:
            await visit(redis, user)
        except (RedisError, OSError) as error:
            log(error)
        await asyncio.sleep(0.35)


asyncio.run(main())
