"""What compression costs: for values in use, for compressed ones, for those that cannot shrink, and as the keys grow."""

import time
from itertools import islice
from random import Random

from lib import usage
from lib.performance import instructions
from lib.performance.commands import running
from lib.performance.compression import hits, lockstep
from lib.performance.compression.corpora import Corpus
from lib.performance.compression.servers import (
    WITHOUT,
    comparison,
    figure,
    read,
    settle,
    with_and_without,
    write,
)
from lib.performance.figures import Rows, Setup, Table, transposed
from lib.performance.shapes import purged_bytes
from lib.resp import encode
from lib.rounds import medians_in_turns
from lib.waiting import Failed

AT_ONCE = "--value-compression-idle-time 0"
USUAL_IDLE_S = 60
# Under callgrind, the training of a dictionary for more keys would take minutes.
COUNTED_KEYS = 1000
COUNTED_QUIET_S = 6
# No pass begins during a count. Passes come by the clock, and callgrind stretches the time for a request fiftyfold.
COUNTED_IDLE_S = 3600
# A compressed value becomes plain after fewer reads than these.
WARMING_READS = 8
ABOUT_1_KB = range(800, 1251)
REQUESTS_PER_ROUND = 50_000
RANDOM_KEYS = 64_000
RANDOM_KEYS_MIN = 4000
GROWTH = 10
GROWTH_ROUNDS_MAX = 3


def measure(setup: Setup, records: Corpus) -> list[Table]:
    in_use = {"instructions for a GET of a value in use": instructions_in_use(setup, records)}
    return [
        comparison(setup, "where nothing is saved", in_use | random_values(setup)),
        comparison(setup, "µs, one at a time", {"GET of a compressed record of 1 KB": compressed_gets(setup, records)}),
        growth(setup, records),
    ]


def first_keys(corpus: Corpus, count: int) -> Corpus:
    return dict(islice(corpus.items(), count))


def request_count(setup: Setup) -> int:
    return setup.scaled(REQUESTS_PER_ROUND * setup.rounds, least=lockstep.TURN_REQUESTS)


def instructions_in_use(setup: Setup, records: Corpus) -> dict[str, float]:
    corpus, figures = first_keys(records, COUNTED_KEYS), {}
    in_use, random = list(corpus)[::2], Random(1)
    count = setup.scaled(instructions.REQUESTS // instructions.PIPELINE, least=20)
    pipelines = [b"".join(encode(("GET", key)) for key in random.choices(in_use, k=instructions.PIPELINE)) for _ in range(count)]
    for title, command in with_and_without(setup, AT_ONCE).items():
        with instructions.counted(command) as server:
            write(server, corpus)
            if title != WITHOUT:
                settle(server, COUNTED_QUIET_S)
                server.set("value-compression-idle-time", COUNTED_IDLE_S)
            read(server, corpus, in_use * WARMING_READS)
            figures[title] = count_gets(server, pipelines, has_compressed=title != WITHOUT)
    return figures


def count_gets(server: instructions.Counted, pipelines: list[bytes], has_compressed: bool) -> float:
    """With compression, the other half of the values must be compressed, and none of those that are read."""
    if has_compressed:
        settle(server)
    connection, before = server.connect(), figure(server, "decompressions")
    server.count_idle(connection)
    count = server.per_request(connection, pipelines)
    if figure(server, "decompressions") != before:
        raise Failed("values in use have stayed compressed")
    return count


def compressed_gets(setup: Setup, records: Corpus) -> dict[str, float]:
    """Values would become plain after a few reads, which `value-compression-all` prevents."""
    corpus, (redis, command) = {key: value for key, value in records.items() if len(value) in ABOUT_1_KB}, setup.redis
    gets, count = [encode(("GET", key)) for key in corpus], request_count(setup)
    with running(with_and_without(setup, f"--value-compression-all yes {AT_ONCE}") | {redis: command}) as servers:
        for server in servers:
            write(server, corpus)
        ours = servers[0]
        settle(ours)
        ours.set("value-compression-idle-time", USUAL_IDLE_S)
        before = figure(ours, "decompressions")
        # The keys take turns, so that none is read again while the server still has its plain copy.
        figures = lockstep.cpu_us(servers, [gets[number % len(gets)] for number in range(count)])
        if (decompressions := figure(ours, "decompressions") - before) < count:
            raise Failed(f"only {decompressions} of {count} GETs have found a compressed value")
    return figures


def random_values(setup: Setup) -> Rows:
    """SETs and GETs alternate, and half of the keys fit into memory."""
    random, keys = Random(1), setup.scaled(RANDOM_KEYS, least=RANDOM_KEYS_MIN)
    corpus = {f"token:{number}": random.randbytes(random.choice(ABOUT_1_KB)) for number in range(keys)}
    sets, gets = [encode(("SET", *pair)) for pair in corpus.items()], [encode(("GET", key)) for key in corpus]
    requests = [random.choice(gets if number % 2 else sets) for number in range(request_count(setup))]
    with running(with_and_without(setup)) as servers:
        empty = {server: purged_bytes(server) for server in servers}
        for server in servers:
            hits.limit(server, sum(map(len, corpus.values())) // 2)
            write(server, corpus)
        spent = lockstep.cpu_us(servers, requests)
        hits.expect_full(servers)
        if not figure(servers[0], "compressions_failed"):
            raise Failed(f"{servers[0].name} has not tried to compress at its limit of memory")
        resident = {server.name: (purged_bytes(server) - empty[server]) / 1e6 for server in servers}
    return {"µs for a SET or GET of 1 KB of random bytes, with eviction": spent, "resident MB of that cache": resident}


def growth(setup: Setup, records: Corpus) -> Table:
    few = len(records) // GROWTH
    corpora = {f"{count:,} records": first_keys(records, count) for count in (few * GROWTH, few)}
    rounds = min(setup.rounds, GROWTH_ROUNDS_MAX)
    figures = medians_in_turns(corpora, rounds, lambda title, _: {"to train and compress": compressing_ms(setup, corpora[title])})
    return Table(title="ms of CPU time", ours=list(corpora)[:1], rows=transposed(figures))


def compressing_ms(setup: Setup, corpus: Corpus) -> float:
    with running({setup.first_title: f"{setup.first_build} {AT_ONCE}"}) as (server,):
        write(server, corpus)
        # A value is in use until the end of the second in which it was written.
        time.sleep(1)
        before = usage.cpu_s(server.process.pid)
        server.set("value-compression", "yes")
        spent_s = settle(server) - before
        if (count := figure(server, "compressed_values")) < len(corpus) // 2:
            raise Failed(f"{server.name} has compressed only {count} of {len(corpus)} records")
    return spent_s * 1000
