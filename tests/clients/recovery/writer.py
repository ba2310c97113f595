"""redis-py with its default settings: `writer.py KEY PORT...`. See ci/lib/group_clients/writers.py."""

import itertools
import sys
import time

import redis

key, *ports = sys.argv[1:]
primary = redis.Sentinel([("127.0.0.1", int(port)) for port in ports]).master_for("main")
for number in itertools.count():
    try:
        primary.sadd(key, number)
        print(number, "ok", flush=True)
    except redis.RedisError as error:
        print(number, type(error).__name__, *str(error).split(), flush=True)
    time.sleep(0.02)
