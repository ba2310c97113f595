"""Queues jobs for a second, with redis-py's default retries."""

import os
import time

from redis import Redis

client = Redis(os.environ["REDIS_HOST"], int(os.environ["REDIS_PORT"]), socket_timeout=1)
for number in range(40):
    client.lpush("jobs", f"job-{number}")
    time.sleep(0.02)
