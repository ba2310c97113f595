"""What a merge costs beside a full resync, how that grows with the keys, and how long clients wait meanwhile."""

import random
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from lib.checks import expect
from lib.regions.costs.benchmark import (
    PLAIN,
    REGION,
    TIMEOUT_S,
    Benchmark,
    Link,
    Row,
    start_link,
)
from lib.regions.servers import SMALL_BACKLOG, send
from lib.rounds import medians_in_turns
from lib.servers import Server
from lib.usage import cpu_s

KEYS = 1_000_000
EMPTY, BEHIND = "into an empty region", "of which a tenth has changed"
SECONDS, CPU = "seconds", "CPU seconds of both ends"
PROBE_PAUSE_S = 0.001
Measure = Callable[[Link, int], dict[str, float]]


def write_keys(server: Server, keys: int) -> None:
    """The values are random, since a snapshot would compress equal bytes."""
    chance = random.Random(keys)
    send(server, (("SET", f"key:{number:07}", chance.randbytes(100)) for number in range(keys)))


def open_with_full_sync(link: Link) -> None:
    before = link.full_syncs()
    link.open()
    expect("the number of merges or full resyncs", link.full_syncs() - before, 1)


def times(link: Link, _: int) -> dict[str, float]:
    def used_s() -> float:
        return cpu_s(link.sender.process.pid) + cpu_s(link.reader.process.pid)

    began, used = time.monotonic(), used_s()
    open_with_full_sync(link)
    return {SECONDS: time.monotonic() - began, CPU: used_s() - used}


def longest_wait_ms(server: Server, request: str, keys: int, stop: threading.Event) -> float:
    longest_s, below = 0.0, random.Random(1).randrange
    with closing(server.connect(TIMEOUT_S)) as connection:
        while not stop.wait(PROBE_PAUSE_S):
            began = time.monotonic()
            connection.call(*request.format(below(keys)).split())
            longest_s = max(longest_s, time.monotonic() - began)
    return longest_s * 1000


def waits(link: Link, keys: int) -> dict[str, float]:
    """A replica that loads refuses requests, so only its primary is asked."""
    probes, stop = {"GET at the sender": (link.sender, "GET key:{:07}")}, threading.Event()
    if link.variant == REGION:
        probes |= {f"{it.split()[0]} at the reader": (link.reader, it) for it in ("GET key:{:07}", "DBSIZE")}
    with ThreadPoolExecutor(len(probes)) as pool:
        runs = {title: pool.submit(longest_wait_ms, server, request, keys, stop) for title, (server, request) in probes.items()}
        try:
            open_with_full_sync(link)
        finally:
            stop.set()
    return {title: run.result() for title, run in runs.items()}


def measure_syncs(benchmark: Benchmark, variant: str, keys: int, measure: Measure) -> dict[str, float]:
    """The figures of a first sync, and of one after the reader was away."""
    figures: dict[str, float] = {}
    with benchmark.setup() as setup:
        link = start_link(setup, variant, *SMALL_BACKLOG)
        for shape, written in [(EMPTY, keys), (BEHIND, keys // 10)]:
            write_keys(link.sender, written)
            figures |= {f"{shape}: {name}": figure for name, figure in measure(link, keys).items()}
            link.expect_equal()
            link.reader.call(*(("REGION", "FORGET", link.sender.name) if variant == REGION else ("REPLICAOF", "NO", "ONE")))
    return figures


def merging(benchmark: Benchmark) -> Iterator[Row]:
    keys = benchmark.scaled(KEYS)
    runs = {"merge": (REGION, keys), "resync": (PLAIN, keys), "tenth": (REGION, keys // 10)}
    figures = medians_in_turns(runs, benchmark.rounds, lambda name, _: measure_syncs(benchmark, *runs[name], times))
    for name, figure in figures["merge"].items():
        yield Row(f"a merge of {keys:,} keys {name}", figure, "a full resync", figures["resync"][name], 3)
        if name.endswith(CPU):
            yield Row(f"a merge of {keys:,} keys {name}", figure, "a tenth of the keys", figures["tenth"][name], 12)


def waiting(benchmark: Benchmark) -> Iterator[Row]:
    keys = benchmark.scaled(KEYS)
    region, plain = (measure_syncs(benchmark, variant, keys, waits) for variant in (REGION, PLAIN))
    for name, figure in region.items():
        yield Row(f"longest wait in ms, {keys:,} keys {name}", figure, "GET at a primary in a full resync", max(plain.values()))
