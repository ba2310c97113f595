"""Writes keys that have no pattern in common, ten in each request: `many_keys.py KEYS`."""

import sys

from deployment import connect, until_done

LETTERS = str.maketrans("0123456789", "ghijklmnop")
client = connect()


def store(first: int) -> None:
    pipeline = client.pipeline(transaction=False)
    for start in range(first, first + 500, 10):
        pipeline.mset({str(number).translate(LETTERS): 1 for number in range(start, start + 10)})
    pipeline.execute()


for first in range(0, int(sys.argv[1]), 500):
    until_done(store, first)
