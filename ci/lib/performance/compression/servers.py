"""Starts servers with and without compression, fills them, and waits until compression has settled."""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from typing import NamedTuple

from lib import usage
from lib.benchmarks.memory import accept
from lib.performance.compression.corpora import Corpus
from lib.performance.figures import Rows, Setup, Table
from lib.servers import Server
from lib.waiting import Failed, wait_for

WITHOUT = "without compression"
# Deep pipelines of large values would grow buffers, which count as the server's memory.
PIPELINE_BYTES = 32 << 10
# Passes are a second apart, and the training of a dictionary between two of them shows in no figure.
QUIET_S = 3
PATIENCE_S = 120
POLL_S = 0.1


class Progress(NamedTuple):
    """The figures of INFO that change while compression is at work."""

    compressed_values: int
    compressions: int
    compressions_failed: int
    compression_dictionaries: int
    compression_overhead_bytes: int


def with_and_without(setup: Setup, options: str = "") -> dict[str, str]:
    return {setup.first_title: f"{setup.first_build} --value-compression yes {options}", WITHOUT: setup.first_build}


def comparison(setup: Setup, title: str, rows: Rows) -> Table:
    return Table(title=title, ours=[setup.first_title], rows=rows)


def figure(server: Server, name: str) -> int:
    fields = server.fields("compression")
    if name not in fields:
        raise Failed(f"{server.name} has no {name} in INFO compression")
    return int(fields[name])


def progress(server: Server) -> Progress:
    fields = server.fields("compression")
    return Progress(*(int(fields[name]) for name in Progress._fields))


def batches(corpus: Corpus, keys: Iterable[str]) -> Iterator[list[str]]:
    """As many keys at a time as suit a pipeline."""
    batch, batch_bytes = [], 0
    for key in keys:
        batch.append(key)
        batch_bytes += len(corpus[key])
        if batch_bytes >= PIPELINE_BYTES:
            yield batch
            batch, batch_bytes = [], 0
    if batch:
        yield batch


def write(server: Server, corpus: Corpus, as_json: bool = False) -> None:
    with closing(server.connect()) as connection:
        for batch in batches(corpus, corpus):
            accept(connection.pipeline([("JSON.SET", key, "$", corpus[key]) if as_json else ("SET", key, corpus[key]) for key in batch]))


def read(server: Server, corpus: Corpus, keys: Sequence[str], as_json: bool = False) -> None:
    """Fails at a wrong value. A JSON document only has to exist, since a server may write it in another way."""
    with closing(server.connect()) as connection:
        for batch in batches(corpus, keys):
            for key, reply in zip(batch, connection.pipeline([("JSON.GET" if as_json else "GET", key) for key in batch]), strict=True):
                if not (isinstance(reply, bytes) if as_json else reply == corpus[key]):
                    raise Failed(f"{server.name} has a wrong value for {key}: {reply!r:.100}")


def settle(server: Server, quiet_s: float = QUIET_S, meanwhile: Callable[[], None] = lambda: None) -> float:
    """Waits until values are compressed and the figures rest. Returns the server's CPU seconds at their last change."""
    last, changed_at, cpu_s = progress(server), time.monotonic(), usage.cpu_s(server.process.pid)

    def has_settled() -> bool | str:
        nonlocal last, changed_at, cpu_s
        server.expect_alive()
        meanwhile()
        if (now := progress(server)) != last:
            last, changed_at, cpu_s = now, time.monotonic(), usage.cpu_s(server.process.pid)
        return (last.compressed_values > 0 and time.monotonic() - changed_at >= quiet_s) or str(last)

    wait_for(f"{server.name} has compressed what it can", has_settled, PATIENCE_S, POLL_S)
    return cpu_s
