"""What a request costs in a region: instructions, the peer's CPU time, bytes on the link, and memory."""

import random
from collections.abc import Callable, Iterator

from lib.checks import expect
from lib.performance.instructions import PIPELINE, Counted
from lib.regions.costs.benchmark import (
    OLD,
    PLAIN,
    REGION,
    Benchmark,
    Link,
    Row,
    start,
    start_counted,
    start_link,
)
from lib.regions.memory import MAX_GROWTH, REMOVALS, churn
from lib.regions.servers import VALUE, send
from lib.replication.proxy import Proxy
from lib.resp import encode
from lib.rounds import medians_in_turns
from lib.usage import cpu_s

WRITES = {
    "SET": "SET key:{key:07} {value}",
    "INCR": "INCR counter:{key:07}",
    "HSET": "HSET hash:{collection:07} field{element} {value}",
    "ZADD": "ZADD zset:{collection:07} {score} member{element}",
    "ZADD to one large set": "ZADD scores {score} member{key}",
}
REQUESTS = {**WRITES, "GET": "GET key:{key:07}"}
KEYS, ELEMENTS = 4000, 10
COUNTED, TIMED, STORED = 32_000, 128_000, 1_000_000
IDLE_S, FLUSH_S = 2, 0.1


def words(request: str, key: int, score: int = 0) -> list[str]:
    value = f"{score:06}{VALUE[6:]}"
    return request.format(key=key, collection=key // ELEMENTS, element=key % ELEMENTS, score=score, value=value).split()


def first_writes() -> Iterator[list[str]]:
    """They create every key and element, so that the measured writes are updates at any scale."""
    return (words(request, key) for request in REQUESTS.values() for key in range(KEYS))


def drawn(request: str, count: int) -> list[list[str]]:
    below = random.Random(1).randrange
    return [words(request, below(KEYS), below(1_000_000)) for _ in range(count - count % PIPELINE)]


def pipelines_of(request: str, count: int) -> list[bytes]:
    encoded = list(map(encode, drawn(request, count)))
    return [b"".join(encoded[first : first + PIPELINE]) for first in range(0, len(encoded), PIPELINE)]


def count_each(server: Counted, count: int) -> dict[str, float]:
    send(server, first_writes())
    connection, figures = server.connect(), {}
    idle, idle_s = server.count(connection, [], IDLE_S)
    for title, request in REQUESTS.items():
        pipelines = pipelines_of(request, count)
        busy, busy_s = server.count(connection, pipelines, FLUSH_S)
        figures[title] = (busy - idle * busy_s / idle_s) / (len(pipelines) * PIPELINE)
    return figures


def count_alone(benchmark: Benchmark, variant: str) -> dict[str, float]:
    with benchmark.setup() as setup:
        return count_each(start_counted(setup, variant, "eu"), benchmark.scaled(COUNTED))


def count_linked(benchmark: Benchmark, variant: str) -> dict[str, float]:
    with benchmark.setup() as setup:
        server = start_counted(setup, variant, "eu")
        link = Link(variant, server, start(setup, variant, "us"))
        link.open()
        figures = count_each(server, benchmark.scaled(COUNTED))
        link.expect_equal()
        return figures


def instructions(benchmark: Benchmark) -> Iterator[Row]:
    old, plain = count_alone(benchmark, OLD), count_alone(benchmark, PLAIN)
    primary, region = count_linked(benchmark, PLAIN), count_linked(benchmark, REGION)
    yield from (Row(f"instructions without `region`: {it}", plain[it], "the old program", old[it], 1.005) for it in REQUESTS)
    yield Row("instructions with one peer: GET", region["GET"], "the old program", old["GET"], 1.02)
    yield from (Row(f"instructions with one peer: {it}", region[it], "with one replica", primary[it], 2) for it in WRITES)


def growth_per_write(link: Link, count: int, meter: Callable[[], float]) -> dict[str, float]:
    send(link.sender, first_writes())
    link.catch_up()
    figures, full_syncs = {}, link.full_syncs()
    for title, request in WRITES.items():
        requests, before = drawn(request, count), meter()
        send(link.sender, requests)
        link.catch_up()
        figures[title] = (meter() - before) / len(requests)
    expect("merges and full resyncs under load", link.full_syncs() - full_syncs, 0)
    link.expect_equal()
    return figures


def reader_cpu_us(benchmark: Benchmark, variant: str) -> dict[str, float]:
    with benchmark.setup() as setup:
        link = start_link(setup, variant)
        link.open()
        return growth_per_write(link, benchmark.scaled(TIMED), lambda: cpu_s(link.reader.process.pid) * 1e6)


def link_bytes(benchmark: Benchmark, variant: str) -> dict[str, float]:
    with benchmark.setup() as setup:
        link = start_link(setup, variant)
        proxy = Proxy(link.sender.port)
        setup.stack.callback(proxy.close)
        link.open(proxy.port)
        return growth_per_write(link, benchmark.scaled(COUNTED), lambda: proxy.passed)


def applying(benchmark: Benchmark) -> Iterator[Row]:
    cpu = medians_in_turns([REGION, PLAIN], benchmark.rounds, lambda variant, _: reader_cpu_us(benchmark, variant))
    yield from (Row(f"µs of CPU time to apply: {it}", cpu[REGION][it], "a replica", cpu[PLAIN][it], 2) for it in WRITES)
    region, plain = link_bytes(benchmark, REGION), link_bytes(benchmark, PLAIN)
    for title, request in WRITES.items():
        yield Row(f"bytes on the link: {title}", region[title], "a replica", plain[title], 1.5 if "{value}" in request else None)


def churning(benchmark: Benchmark) -> Iterator[Row]:
    for removal in REMOVALS:
        with benchmark.setup() as setup:
            growth = churn(setup, keys := benchmark.scaled(STORED), removal)
        yield Row(f"bytes of memory after {keys:,} keys have gone by {removal.upper()}", growth.after, "before", growth.before, MAX_GROWTH)
