"""Resident memory for real text, while a fifth of the keys are in use and therefore plain."""

import ctypes
import time
from collections.abc import Callable, Mapping, Sequence

from lib.performance.commands import running
from lib.performance.compression.corpora import RECORDS, Corpus, size
from lib.performance.compression.servers import (
    PATIENCE_S,
    QUIET_S,
    comparison,
    figure,
    read,
    settle,
    with_and_without,
    write,
)
from lib.performance.figures import Setup, Table, beside_better_peer
from lib.performance.shapes import purged_bytes
from lib.servers import Server
from lib.waiting import Failed

IDLE_S = 3
IN_USE_DIVISOR = 5
# Resident memory has stopped falling when it keeps this part for QUIET_S.
STEADY = 0.995
SWEEP_PAUSE_S = 0.2
CLIENT_LEVEL = 3
BY_CLIENT = "the better peer, with a client that compresses"


def measure(setup: Setup, corpora: Mapping[str, Corpus]) -> list[Table]:
    ours = with_and_without(setup, f"--value-compression-idle-time {IDLE_S}")
    rows, by_client = {}, {}
    for title, corpus in corpora.items():
        row, packed = beside_peers(setup, ours, corpus)
        rows[f"{len(corpus):,} {title}"] = row
        by_client[title] = {setup.first_title: row[setup.first_title], BY_CLIENT: packed, "keys and values": size(corpus) / len(corpus)}
    documents = resident_bytes({title: (command, corpora[RECORDS]) for title, command in ours.items()}, as_json=True)
    rows = beside_better_peer(setup, rows) | {"the records by JSON.SET": documents}
    return [comparison(setup, "bytes for a key, a fifth in use", rows), comparison(setup, "bytes for a key, a fifth in use", by_client)]


def beside_peers(setup: Setup, ours: Mapping[str, str], corpus: Corpus) -> tuple[dict[str, float], float]:
    """The figure of each server, and the best of a peer whose client compresses."""
    peers, packed = {title: peer.command for title, peer in setup.peers.items()}, compressed_by_client(corpus)
    plain = {title: (command, corpus) for title, command in {**ours, **peers}.items()}
    by_client = {f"{title} with compressed values": (command, packed) for title, command in peers.items()}
    figures = resident_bytes(plain | by_client)
    return {title: figures[title] for title in plain}, min(figures[title] for title in by_client)


def compressed_by_client(corpus: Corpus) -> Corpus:
    """Each value by itself, without a dictionary. Debian always has the library, since apt needs it."""
    compress = ctypes.CDLL("libzstd.so.1").ZSTD_compress
    compress.argtypes = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t, ctypes.c_int]
    # An error is a small negative number.
    compress.restype = ctypes.c_ssize_t
    frame, packed = ctypes.create_string_buffer(2 * max(map(len, corpus.values()))), {}
    for key, value in corpus.items():
        if (length := compress(frame, len(frame), value, len(value), CLIENT_LEVEL)) < 0:
            raise Failed(f"Zstandard cannot compress {key}")
        packed[key] = ctypes.string_at(frame, length)
    return packed


def resident_bytes(loads: Mapping[str, tuple[str, Corpus]], as_json: bool = False) -> dict[str, float]:
    """`loads` has the command and the data of each server. The first compresses, and all have the same keys."""
    corpora = {title: corpus for title, (_, corpus) in loads.items()}
    keys = list(next(iter(corpora.values())))
    in_use = keys[::IN_USE_DIVISOR]
    with running({title: command for title, (command, _) in loads.items()}) as servers:
        ours, empty = servers[0], {server: purged_bytes(server) for server in servers}

        def keep_in_use() -> None:
            read(ours, corpora[ours.name], in_use, as_json)

        # The first comes last, so that it does not lie idle while the others are filled.
        for server in reversed(servers):
            write(server, corpora[server.name], as_json)
            read(server, corpora[server.name], in_use, as_json)
        settle(ours, meanwhile=keep_in_use)
        wait_for_compaction(ours, keep_in_use)
        expect_plain(ours, keep_in_use)
        figures = {server.name: max(purged_bytes(server) - empty[server], 1) / len(keys) for server in servers}
        expect_all(servers, keys)
        read(ours, corpora[ours.name], keys, as_json)
    return figures


def wait_for_compaction(server: Server, keep_in_use: Callable[[], None]) -> None:
    """Compression leaves holes in slabs, which the server closes in the background."""
    began_at = time.monotonic()
    lowest, fell_at = purged_bytes(server), began_at
    while time.monotonic() - fell_at < QUIET_S:
        if fell_at - began_at > PATIENCE_S:
            raise Failed(f"the memory of {server.name} still falls after {PATIENCE_S} s")
        time.sleep(SWEEP_PAUSE_S)
        keep_in_use()
        if (now := purged_bytes(server)) < lowest * STEADY:
            lowest, fell_at = now, time.monotonic()


def expect_plain(server: Server, keep_in_use: Callable[[], None]) -> None:
    """If the values in use were compressed too, the figure would be too good."""
    before = figure(server, "decompressions")
    keep_in_use()
    if count := figure(server, "decompressions") - before:
        raise Failed(f"{server.name} has {count} compressed values among those in use")


def expect_all(servers: Sequence[Server], keys: Sequence[str]) -> None:
    for server in servers:
        if (count := server.call("DBSIZE")) != len(keys):
            raise Failed(f"{server.name} has {count} of {len(keys)} keys")
