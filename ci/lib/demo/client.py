"""An application on redis-py: adds numbered entries to a set, until its process is ended.

  client.py NAME KEY SENTINEL_PORT...

It prints the number of each entry, and then `ok` or the error. It is the same program for Seawall and for Redis.
"""

import itertools
import sys
import time

# ci/demo installs it into a virtual environment, which the type checker does not see.
import redis  # type: ignore[import-not-found]

TIMEOUT_S = 5
# The time between two writes. It keeps the load light.
INTERVAL_S = 0.005


def main() -> None:
    name, key, *ports = sys.argv[1:]
    sentinels = redis.Sentinel([("127.0.0.1", int(port)) for port in ports], socket_timeout=TIMEOUT_S)
    primary = sentinels.master_for(name)
    for number in itertools.count():
        try:
            primary.sadd(key, number)
        except redis.RedisError as error:
            print(number, repr(error), flush=True)
        else:
            print(number, "ok", flush=True)
        time.sleep(INTERVAL_S)


if __name__ == "__main__":
    main()
