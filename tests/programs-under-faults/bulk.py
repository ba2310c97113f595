"""Writes and reads new keys as fast as it can, in pipelines of 100 requests: `bulk.py REQUESTS`."""

import sys

from deployment import connect, until_done

client = connect()


def store(numbers: range) -> None:
    pipeline = client.pipeline(transaction=False)
    for number in numbers:
        pipeline.set(f"item:{number}", number).get(f"item:{number}")
    pipeline.execute()


for start in range(0, int(sys.argv[1]) // 2, 50):
    until_done(store, range(start, start + 50))
