"""The memory that typical data take in a region with one peer, beside a plain server."""

import random
from collections.abc import Iterator
from dataclasses import dataclass

from lib.regions.costs.benchmark import (
    PLAIN,
    REGION,
    Benchmark,
    Row,
    start,
    start_link,
)
from lib.regions.memory import bytes_beside_backlog
from lib.regions.servers import VALUE, confirm, link, send
from lib.servers import Server

ELEMENTS = 1_000_000
# In the commands of a shape, `key` and `element` are numbers that count from 0, and `score` is a random number.
COUNTER = "INCR counter:{key:07}; EXPIRE counter:{key:07} 86400"
CART_TTL = "EXPIRE cart:{key:07} 86400"


@dataclass(frozen=True)
class Shape:
    """Each element is written by commands of its own, which needs the most metadata."""

    title: str
    commands: str
    elements_per_key: int
    target: float | None = None
    # Whether the figure is for an element, and not for a key.
    is_per_element: bool = False
    # Whether the peer sends the same commands afterwards. The plain server then gets them twice.
    has_two_writers: bool = False


SHAPES = [
    Shape("a string", "SET key:{key:07} {value}", 1, 1.4),
    Shape("a hash of 10 fields", "HSET hash:{key:07} field{element} {value}", 10, 1.3),
    Shape("a counter with a TTL", COUNTER, 1, 2),
    Shape("a counter with a TTL that two regions increment", COUNTER, 1, has_two_writers=True),
    *(
        Shape(f"a member of a leaderboard of 10,000, by {name}", command, 10_000, 2, is_per_element=True)
        for name, command in [
            ("ZADD", "ZADD board:{key} {score} player:{element}"),
            ("ZADD GT", "ZADD board:{key} GT {score} player:{element}"),
            ("ZINCRBY", "ZINCRBY board:{key} {score} player:{element}"),
        ]
    ),
    Shape("a leaderboard of 100, by ZADD", "ZADD board:{key} {score} player:{element}", 100, 2),
    *(Shape(f"a cart of 5 fields with a TTL, by {it}", it + " cart:{key:07} sku:{score} 2; " + CART_TTL, 5, 2) for it in ("HSET", "HINCRBY")),
    Shape("an entry of a stream of 10,000", "XADD stream:{key} * payload {value}", 10_000, is_per_element=True),
    Shape("a bitmap of 8 KB, by 1,000 SETBITs", "SETBIT bitmap:{key} {bit} 1", 1000),
]


def requests_of(shape: Shape, keys: int) -> Iterator[list[str]]:
    chance = random.Random(1)
    for key in range(keys):
        for element in range(shape.elements_per_key):
            text = shape.commands.format(key=key, element=element, score=chance.randrange(100_000), bit=element * 64, value=VALUE)
            yield from map(str.split, text.split(";"))


def growth(writers: list[Server], shape: Shape, keys: int, variant: str) -> int:
    """Of the first server's memory."""
    before = bytes_beside_backlog(writers[0])
    for server in writers[: 1 + shape.has_two_writers]:
        send(server, requests_of(shape, keys))
        if variant == REGION:
            confirm(server)
    return bytes_beside_backlog(writers[0]) - before


def bytes_of(benchmark: Benchmark, variant: str, shape: Shape) -> float:
    keys = benchmark.scaled(ELEMENTS) // shape.elements_per_key
    with benchmark.setup() as setup:
        if variant == REGION:
            pair = start_link(setup, REGION)
            link(*(writers := [pair.sender, pair.reader]))
        else:
            writers = [start(setup, PLAIN, "eu")] * 2
        return growth(writers, shape, keys, variant) / keys / (shape.elements_per_key if shape.is_per_element else 1)


def memory(benchmark: Benchmark) -> Iterator[Row]:
    for shape in SHAPES:
        region, plain = (bytes_of(benchmark, variant, shape) for variant in (REGION, PLAIN))
        yield Row(f"bytes of memory for {shape.title}", region, "a plain server", plain, shape.target)
