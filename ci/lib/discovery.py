"""How a client finds the primary of a key: it asks a sentinel, or a node of a cluster."""

import binascii
import random
from collections.abc import Callable, Sequence
from contextlib import closing

from lib.resp import Connection, Refused

Address = tuple[str, int]
Connector = Callable[[Address], Connection]
# Opens a connection to the primary of a key.
Finder = Callable[[str], Connection]

# The name by which sentinels know a primary, unless a tool chooses another.
NAME = "main"
SLOTS = 16384


def slot_of(key: str) -> int:
    tag, closed, _ = key.partition("{")[2].partition("}")
    return binascii.crc_hqx((tag if tag and closed else key).encode(), 0) % SLOTS


def connector(timeout_s: float) -> Connector:
    return lambda address: Connection(address[1], timeout_s, host=address[0])


def by_sentinels(sentinels: Callable[[], Sequence[Address]], connect: Connector, name: str = NAME) -> Finder:
    def find(_: str) -> Connection:
        with closing(connect(random.choice(sentinels()))) as sentinel:
            named = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)
        if not named:
            raise Refused("the sentinel names no primary")
        return expect_primary(connect((named[0].decode(), int(named[1]))))

    return find


def by_slots(nodes: Callable[[], Sequence[Address]], connect: Connector) -> Finder:
    def find(key: str) -> Connection:
        with closing(connect(random.choice(nodes()))) as node:
            rows = node.call("CLUSTER", "SLOTS")
        for first, last, (host, port, *_), *_ in rows:
            if first <= slot_of(key) <= last:
                return connect((host.decode(), port))
        raise Refused("the node knows no owner of the slot")

    return find


def expect_primary(server: Connection) -> Connection:
    if server.call("ROLE")[0] != b"master":
        server.close()
        raise Refused("the server that was named is no primary")
    return server
