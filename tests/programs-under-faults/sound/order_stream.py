"""Adds orders to a stream, which a consumer group in a second process ships. Both use redis-py and Sentinel.

The producer repeats an order until it has a reply. The consumer stores each order under its ID, so a repeat changes nothing.
"""

from multiprocessing import Process
from uuid import uuid4

from redis.exceptions import ResponseError
from service import forever, through_sentinels

STREAM, GROUP = "orders", "shipping"


def produce() -> None:
    client = through_sentinels()
    order = uuid4().hex

    def add(_: int) -> None:
        nonlocal order
        client.xadd(STREAM, {"order": order})
        order = uuid4().hex

    forever(client, 0.3, add)


def consume() -> None:
    client = through_sentinels()
    is_in_step = False

    def ship(_: int) -> None:
        nonlocal is_in_step
        # After an error, the entries come first that were delivered but not acknowledged.
        position, is_in_step = ">" if is_in_step else "0", False
        try:
            streams = client.xreadgroup(GROUP, "packer", {STREAM: position}, block=500)
        except ResponseError as error:
            if not str(error).startswith("NOGROUP"):
                raise
            client.xgroup_create(STREAM, GROUP, id="0", mkstream=True)
            return
        for _, entries in streams:
            for entry, fields in entries:
                client.hsetnx("shipped", fields[b"order"], entry)
                client.xack(STREAM, GROUP, entry)
        is_in_step = True

    forever(client, 0.05, ship)


if __name__ == "__main__":
    Process(target=consume, name="consumer", daemon=True).start()
    produce()
