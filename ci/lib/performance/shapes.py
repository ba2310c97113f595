"""Resident memory for data like an application's. Lengths vary, so that no server gains by fitting a size class."""

import time
from collections.abc import Callable, Iterator
from itertools import islice
from random import Random

from lib import usage
from lib.benchmarks.memory import accept
from lib.performance.commands import running
from lib.performance.figures import Setup, Table, beside_better_peer, with_mean
from lib.resp import encode
from lib.servers import Server

Request = list[object]
Shape = Callable[[Random, int], Iterator[Request]]

# Just below a power of two, where a table that doubles wastes least.
KEYS = 250_000
PIPELINE = 500
MOST_MEMBERS = 20
NOW_S = 1_800_000_000
DAY_S = 86_400
# Tables are rehashed in the background.
SETTLING_S = 1


def text(random: Random, shortest: int, longest: int) -> str:
    """It begins with a letter, so no server stores it as a number."""
    length = random.randint(shortest, longest)
    return ("x" + random.randbytes(length // 2).hex())[:length]


def session(random: Random) -> dict[str, object]:
    return {
        "user_id": random.randrange(10_000_000),
        "email": f"{text(random, 5, 20)}@example.com",
        "role": random.choice(["member", "editor", "admin"]),
        "locale": random.choice(["en-US", "de", "pt-BR"]),
        "ip": ".".join(map(str, random.randbytes(4))),
        "csrf_token": text(random, 32, 32),
        "created_at": NOW_S - random.randrange(DAY_S),
        "last_seen": NOW_S + random.randrange(DAY_S),
    }


def sessions(random: Random, keys: int) -> Iterator[Request]:
    for _ in range(keys):
        key = f"session:{text(random, 32, 32)}"
        yield ["HSET", key, *(word for pair in session(random).items() for word in pair)]
        yield ["EXPIRE", key, DAY_S]


def sets(random: Random, keys: int) -> Iterator[Request]:
    tags = [text(random, 4, 12) for _ in range(10_000)]
    for number in range(keys):
        yield ["SADD", f"post:{number}:tags", *random.choices(tags, k=random.randint(1, MOST_MEMBERS))]


def sorted_sets(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        pairs = [(NOW_S + random.getrandbits(20), f"item:{random.getrandbits(20)}") for _ in range(random.randint(1, MOST_MEMBERS))]
        yield ["ZADD", f"user:{number}:viewed", *(word for pair in pairs for word in pair)]


def expiring(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        yield ["SET", f"cache:user:{number}", text(random, 20, 200), "EX", DAY_S]


def half_replaced(random: Random, keys: int) -> Iterator[Request]:
    yield from expiring(random, keys)
    for number in random.sample(range(keys), keys // 2):
        yield ["DEL", f"cache:user:{number}"]
        yield ["SET", f"cache:page:{number}", text(random, 100, 500), "EX", DAY_S]


def one_long_field(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        short = (word for name in ("title", "author", "state", "language", "kind") for word in (name, text(random, 4, 16)))
        yield ["HSET", f"post:{number}", *short, "summary", text(random, 70, 200)]


def long_members(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        yield ["ZADD", f"user:{number}:pages", *(word for score in range(3) for word in (NOW_S + score, text(random, 70, 120)))]


def appended(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        for _ in range(10):
            yield ["APPEND", f"log:{number}", text(random, 50, 150)]


def shortened(random: Random, keys: int) -> Iterator[Request]:
    for number in range(keys):
        yield ["ZADD", f"limit:{number}", *(word for score in range(MOST_MEMBERS) for word in (score, text(random, 20, 40)))]
        yield ["ZREMRANGEBYSCORE", f"limit:{number}", 2, "+inf"]


SHAPES: dict[str, Shape] = {
    "sessions": sessions,
    "small sets": sets,
    "small sorted sets": sorted_sets,
    "strings with TTLs": expiring,
    "half of them replaced": half_replaced,
}
# In these, a compact form gains less or is harder to keep.
UNFAVOURABLE_SHAPES: dict[str, Shape] = {
    "six fields, one of them long": one_long_field,
    "three long members with scores": long_members,
    "ten APPENDs": appended,
    "20 members with scores, cut to two": shortened,
}


def measure(setup: Setup) -> list[Table]:
    return [table(setup, "bytes for a key", SHAPES), table(setup, "bytes for a key, unfavourable shapes", UNFAVOURABLE_SHAPES)]


def table(setup: Setup, heading: str, shapes: dict[str, Shape]) -> Table:
    rows = {title: resident_bytes(setup, shape) for title, shape in shapes.items()}
    return setup.comparison(heading, with_mean(beside_better_peer(setup, rows)))


def resident_bytes(setup: Setup, shape: Shape) -> dict[str, float]:
    keys = setup.scaled(KEYS)
    with running(setup.commands) as servers:
        before = {server.name: purged_bytes(server) for server in servers}
        write(servers, shape(Random(1), keys))
        time.sleep(SETTLING_S)
        # With very few keys nothing may grow, and a geometric mean takes no zero.
        return {server.name: max(purged_bytes(server) - before[server.name], 1) / keys for server in servers}


def purged_bytes(server: Server) -> int:
    """Without the free pages that the allocator would return within seconds."""
    server.call("MEMORY", "PURGE")
    return usage.anonymous_bytes(server.process.pid)


def write(servers: list[Server], requests: Iterator[Request]) -> None:
    connections = [server.connect() for server in servers]
    while batch := [encode(request) for request in islice(requests, PIPELINE)]:
        for connection in connections:
            accept(connection.exchange(b"".join(batch), len(batch)))
    for connection in connections:
        connection.close()
