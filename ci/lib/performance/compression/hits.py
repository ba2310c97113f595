"""The hit ratio of a look-aside cache that has room for a quarter of a corpus.

The client sends a GET, and a SET after a miss. All servers get the same requests at the same pace, because their clocks
for LRU count whole seconds. Resident memory is shown too, since `maxmemory` counts neither dictionaries nor holes.
"""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing
from random import Random

from lib.benchmarks.memory import accept
from lib.performance.commands import running
from lib.performance.compression.corpora import Corpus, size
from lib.performance.compression.servers import (
    batches,
    comparison,
    figure,
    with_and_without,
    write,
)
from lib.performance.figures import Setup, Table
from lib.performance.shapes import purged_bytes
from lib.resp import Connection, encode
from lib.servers import Server
from lib.waiting import Failed

MEMORY_DIVISOR = 4
MORE_MEMORY = 1.6
ZIPF_EXPONENT = 0.9
# The number of requests that warm the cache up. As many again are counted.
REQUESTS_PER_KEY = 4
REQUESTS_MIN = 25_000


def measure(setup: Setup, corpora: Mapping[str, Corpus]) -> list[Table]:
    ratios, resident = {}, {}
    for title, corpus in corpora.items():
        ratios[title], resident[title] = run_caches(setup, corpus)
    return [comparison(setup, "hits in %, with memory for a quarter", ratios), comparison(setup, "resident MB of those caches", resident)]


def run_caches(setup: Setup, corpus: Corpus) -> tuple[dict[str, float], dict[str, float]]:
    """The hit ratio of each server, and by how much its resident memory has grown."""
    redis, command = setup.redis
    larger = f"{redis} with {MORE_MEMORY} times the memory"
    count = max(REQUESTS_PER_KEY * len(corpus), setup.scaled(REQUESTS_MIN))
    keys = popular(corpus, 2 * count)
    with running(with_and_without(setup) | {redis: command, larger: command}) as servers:
        empty = {server: purged_bytes(server) for server in servers}
        for server in servers:
            limit(server, round(size(corpus) / MEMORY_DIVISOR * (MORE_MEMORY if server.name == larger else 1)))
            # Otherwise a rare key would miss although there is room for it. The warm-up then replaces most of these.
            write(server, corpus)
        look_up(servers, corpus, keys[:count])
        hits = look_up(servers, corpus, keys[count:])
        # The server that compresses may have room for all keys.
        expect_full(servers[1:])
        if not figure(servers[0], "compressed_values"):
            raise Failed(f"{servers[0].name} has compressed nothing at its limit of memory")
        resident = {server.name: (purged_bytes(server) - empty[server]) / 1e6 for server in servers}
    return {title: 100 * found / count for title, found in hits.items()}, resident


def popular(corpus: Corpus, count: int) -> list[str]:
    """A corpus is in a random order, so the rank of a key says nothing about its value."""
    return Random(1).choices(list(corpus), [rank**-ZIPF_EXPONENT for rank in range(1, len(corpus) + 1)], k=count)


def limit(server: Server, data_bytes: int) -> None:
    """What a server needs without keys comes on top."""
    server.set("maxmemory-policy", "allkeys-lru")
    server.set("maxmemory", int(server.fields("memory")["used_memory"]) + data_bytes)


def expect_full(servers: Sequence[Server]) -> None:
    for server in servers:
        if not server.number("evicted_keys"):
            raise Failed(f"{server.name} has evicted no key, so its limit of memory has not mattered")


def look_up(servers: Sequence[Server], corpus: Corpus, keys: Sequence[str]) -> dict[str, int]:
    """Returns the hits of each server."""
    with ExitStack() as stack:
        connections = {server.name: stack.enter_context(closing(server.connect())) for server in servers}
        hits = dict.fromkeys(connections, 0)
        for batch in batches(corpus, keys):
            gets = b"".join(encode(("GET", key)) for key in batch)
            for title, connection in connections.items():
                hits[title] += look_aside(title, connection, corpus, batch, gets)
    return hits


def look_aside(title: str, connection: Connection, corpus: Corpus, batch: Sequence[str], gets: bytes) -> int:
    missing = []
    for key, reply in zip(batch, connection.exchange(gets, len(batch)), strict=True):
        if reply is None:
            missing.append(key)
        elif reply != corpus[key]:
            raise Failed(f"{title} has a wrong value for {key}: {reply!r:.100}")
    accept(connection.pipeline([("SET", key, corpus[key]) for key in missing]))
    return len(batch) - len(missing)
