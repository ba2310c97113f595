"""Resident memory for the sizes of keys and values in 53 production caches. lib/endurance/cache-workloads.tsv names their source.

Each cache is loaded into new servers as strings with TTLs. Only the mean sizes are published, so the lengths of values are
log-normal around them. Values are random bytes, so no server can take less than the keys and values themselves.
"""

import math
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from itertools import islice
from random import Random

from lib import usage
from lib.endurance.caches import CacheShape, production_caches
from lib.performance.commands import running
from lib.performance.figures import Rows, Setup, Table, beside_better_peer
from lib.resp import Connection
from lib.servers import Server
from lib.waiting import Failed

DATA_BYTES = 64 << 20
KEYS_MAX = 400_000
VALUE_BYTES_MAX = 1 << 20
SIGMA = 0.5
NOISE_BYTES = 4 << 20
PIPELINE_BYTES = 200_000
# No key expires during a run, and the keys do not all have the same TTL.
TTL_S, TTL_SPREAD_S = 40_000, 3600
# Tables are rehashed in the background.
SETTLING_S = 0.5
SET = b"*5\r\n$3\r\nSET\r\n$%d\r\nk%0*d\r\n$%d\r\n%s\r\n$2\r\nEX\r\n$5\r\n%d\r\n"
OK = b"+OK\r\n"
PAYLOAD = "keys and values"
# A cache belongs to a row if its mean value is above the first size, and not above the second.
RANGES = {
    "values up to 100 bytes": (0, 100),
    "100 to 500 bytes": (100, 500),
    "500 bytes to 4 KB": (500, 4096),
    "above 4 KB": (4096, math.inf),
    "all above 500 bytes": (500, math.inf),
    "all": (0, math.inf),
}


def measure(setup: Setup) -> list[Table]:
    noise = Random(0).randbytes(NOISE_BYTES)
    figures = {cache: cache_row(setup, cache, noise) for cache in production_caches()}
    return [setup.comparison("bytes for a key", means(figures) | worst(setup, figures))]


def means(figures: Mapping[CacheShape, dict[str, float]]) -> Rows:
    rows = {}
    for title, (above, most) in RANGES.items():
        chosen = [row for cache, row in figures.items() if above < cache.value_bytes <= most]
        rows[f"{title} ({len(chosen)} caches)"] = {column: statistics.geometric_mean(row[column] for row in chosen) for column in chosen[0]}
    return rows


def worst(setup: Setup, figures: Mapping[CacheShape, dict[str, float]]) -> Rows:
    """The cache in which the first build compares worst with the better peer."""
    cache = max(figures, key=lambda it: figures[it][setup.first_title] / figures[it]["the better peer"])
    return {f"the worst cache (keys of {cache.key_bytes} bytes, values of {cache.value_bytes:,})": figures[cache]}


def value_lengths(setup: Setup, cache: CacheShape) -> list[int]:
    """One for each key, and the same in each run."""
    keys = setup.scaled(min(KEYS_MAX, DATA_BYTES // (cache.key_bytes + cache.value_bytes)))
    random = Random(cache.source)
    # With this mean of the logarithms, the mean of the lengths is the published one.
    mean = math.log(cache.value_bytes) - SIGMA**2 / 2
    return [min(round(math.exp(random.gauss(mean, SIGMA))) or 1, VALUE_BYTES_MAX) for _ in range(keys)]


def cache_row(setup: Setup, cache: CacheShape, noise: bytes) -> dict[str, float]:
    lengths = value_lengths(setup, cache)
    with running(setup.commands, is_pinned=False) as servers, ExitStack() as stack:
        connections = {server: stack.enter_context(closing(server.connect())) for server in servers}
        before = {server: usage.anonymous_bytes(server.process.pid) for server in servers}
        write(connections, requests(cache, lengths, noise), max(PIPELINE_BYTES // (len(SET) + cache.key_bytes + cache.value_bytes), 1))
        time.sleep(SETTLING_S * min(setup.scale, 1))
        # With very few keys nothing may grow, and a geometric mean takes no zero.
        row = {server.name: max(usage.anonymous_bytes(server.process.pid) - before[server], 1) / len(lengths) for server in servers}
        if lacking := [server.name for server in servers if server.call("DBSIZE") != len(lengths)]:
            raise Failed(f"{lacking[0]} does not have all keys of {cache.source}")
    return beside_better_peer(setup, {cache.source: row})[cache.source] | {PAYLOAD: cache.key_bytes + statistics.fmean(lengths)}


def requests(cache: CacheShape, lengths: Sequence[int], noise: bytes) -> Iterator[bytes]:
    """They are not made by `encode`, which would take minutes for the millions of keys of all caches."""
    random, key_bytes = Random(1), cache.key_bytes
    for number, length in enumerate(lengths):
        start = int(random.random() * (len(noise) - length))
        yield SET % (key_bytes, key_bytes - 1, number, length, noise[start : start + length], TTL_S + number % TTL_SPREAD_S)


def write(connections: Mapping[Server, Connection], sets: Iterator[bytes], depth: int) -> None:
    """The next pipeline is made while the servers work on the last one."""
    batch = list(islice(sets, depth))
    while batch:
        pipeline, replies = b"".join(batch), OK * len(batch)
        for connection in connections.values():
            connection.socket.sendall(pipeline)
        batch = list(islice(sets, depth))
        for server, connection in connections.items():
            if connection.file.read(len(replies)) != replies:
                raise Failed(f"{server.name} has refused a SET")
