"""Three threads write and read the same strings and lists, and count their rounds. Nothing is retried."""

import time
from concurrent.futures import ThreadPoolExecutor

from deployment import ERRORS, connect

client = connect(retries=0)


def update(number: int) -> None:
    # EDN and JSON must escape these characters.
    value = f'"café" \\ {number}\n'
    try:
        client.set(f"latest:{number % 2}", value)
        client.rpush(f"events:{number % 4}", value)
        client.get(f"latest:{(number + 1) % 2}")
        client.lrange(f"events:{(number + 1) % 4}", 0, -1)
        client.incr("rounds")
    except ERRORS as error:
        print(error)
        time.sleep(0.3)
    time.sleep(0.04)


with ThreadPoolExecutor(3) as pool:
    list(pool.map(update, range(60)))
