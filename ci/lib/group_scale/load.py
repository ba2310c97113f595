"""The two loads: a light one whose pauses are measured, and a heavy one of a fixed size."""

import itertools
import random
import time
from collections.abc import Iterator
from contextlib import closing

from lib.group_costs.load import KEYS, VALUE
from lib.resp import Connection, Refused, encode
from lib.servers import Server
from lib.topologies.group import Group
from lib.writers import Load, Writer

BATCH = 10
INTERVAL_S = 0.005
BULK_BATCH = 250
BULK_VALUE_BYTES = 1000
BULK_BYTES_PER_S = 25e6
BULK_TIMEOUT_S = 60


def send(connection: Connection, requests: list[bytes]) -> None:
    """Sends a pipeline, and raises its first error reply."""
    for reply in connection.exchange(b"".join(requests), len(requests)):
        if isinstance(reply, Refused):
            raise reply


class Overwriter(Writer):
    """Overwrites random keys, so that the data do not grow."""

    # The usual wait after an error would be most of the pause at a FAILOVER.
    retry_s = INTERVAL_S

    def __init__(self, group: Group, keys: int) -> None:
        super().__init__("key:0", group.finder())
        self.keys = keys

    def send(self, primary: Connection, number: int) -> None:
        send(primary, [encode(["SET", f"key:{random.randrange(self.keys)}", VALUE]) for _ in range(BATCH)])


def light_load(group: Group, keys: int) -> Load:
    return Load([Overwriter(group, keys)], INTERVAL_S, group.timeout_s)


def write_bulk(primary: Server, size: int) -> Iterator[None]:
    """Overwrites KEYS with values of this size in all, at a bounded rate. Yields after each pipeline."""
    requests = itertools.cycle([encode(["SET", key, random.randbytes(BULK_VALUE_BYTES)]) for key in KEYS])
    start = time.monotonic()
    with closing(primary.connect(BULK_TIMEOUT_S)) as connection:
        for sent in range(0, size, BULK_BATCH * BULK_VALUE_BYTES):
            time.sleep(max(0, start + sent / BULK_BYTES_PER_S - time.monotonic()))
            send(connection, list(itertools.islice(requests, BULK_BATCH)))
            yield
