"""Compressed links, with Seawall as the replica and as the primary."""

from contextlib import closing
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.newer.codecs import (
    CODECS,
    ENVELOPE_BYTES,
    SNAPSHOT,
    STREAM,
    as_valkey_writes,
    envelope,
    open_frame,
    piped,
    read_open_frame,
)
from lib.newer.primary import Primary
from lib.newer.rdb import Key
from lib.newer.running import OLD_KEYS, start_on, start_with_old_keys
from lib.newer.sources import BULKY, NOISE, expect_keys
from lib.newer.values import Text
from lib.resp import Connection, encode
from lib.servers import Server, all_up
from lib.topologies.site import PROMPT_RESYNCS
from lib.waiting import wait_for

# What a replica announces, by its repl-compression.
ANNOUNCED = {"no": [], "yes": ["lz4"], "lz4": ["lz4"], "zstd": ["lz4", "zstd"]}
# The codec of a link, by the repl-compression of the primary and that of the replica. It is the strongest that both allow.
AGREED = {("lz4", "lz4"): "lz4", ("lz4", "zstd"): "lz4", ("zstd", "lz4"): "lz4", ("zstd", "zstd"): "zstd", ("yes", "zstd"): "lz4", ("zstd", "no"): "", ("no", "zstd"): ""}
WRITTEN = [Key(b"first", Text(b"small")), Key(b"second", Text(NOISE + bytes(200_000))), Key(b"third", Text(b"small"))]
WRITES = [encode(["SET", key.name, key.value.expected()]) for key in WRITTEN]


# ---- Seawall is the replica.


def follow(setup: Setup, primary: Primary, setting: str, load: str) -> Server:
    replica = start_with_old_keys(setup, f"{load}-{primary.port}", "--repl-compression", setting, "--repl-diskless-load", load)
    replica.follow(primary.port)
    return replica


def expect_received(setup: Setup, codec: str, load: str, *, sends_length: bool) -> None:
    """Offsets count the bytes of the commands, not those on the wire."""
    primary = Primary(setup, BULKY)
    primary.pack, primary.sends_length = partial(as_valkey_writes, codec), sends_length
    replica = follow(setup, primary, codec, load)
    all_up(replica)
    wait_for("the replica acknowledges the snapshot", lambda: primary.seen.acknowledged >= 0)
    stream = b"".join(WRITES)
    primary.feed(envelope(codec, STREAM) + open_frame(codec, stream))
    wait_for("the replica is at the end of the stream", lambda: replica.offset() == BULKY.offset + len(stream) or str(replica.offset()))
    expect_keys(replica, [*BULKY.keys, *WRITTEN])
    expect("the snapshots", primary.seen.snapshots, 1)


def replica_receives(codec: str, setup: Setup) -> str:
    for load in ("disabled", "swapdb"):
        for sends_length in (False, True):
            expect_received(setup, codec, load, sends_length=sends_length)
    return "through a file and without one, with a length and with a mark"


def replica_announces(setup: Setup) -> str:
    """The primary need not compress, whatever the replica offers."""
    for setting, codecs in ANNOUNCED.items():
        primary = Primary(setup, BULKY)
        all_up(follow(setup, primary, setting, "disabled"))
        expect(f"the codecs of {setting}", [codec for codec in CODECS if codec.encode() in primary.seen.capabilities], codecs)
    return f"{len(ANNOUNCED)} settings"


def replica_keeps_its_data(codec: str, setup: Setup) -> str:
    """Only the frame's own checksum is missing, so all keys can be read."""
    primary = Primary(setup, BULKY)
    primary.pack = lambda snapshot: as_valkey_writes(codec, snapshot)[:-4]
    primary.most_snapshots = 1
    replica = follow(setup, primary, codec, "swapdb")
    wait_for("the replica asks again, or takes the snapshot", lambda: primary.seen.snapshots > 1 or replica.link_up())
    expect_keys(replica, OLD_KEYS)
    return "a cut snapshot is not taken"


# ---- Seawall is the primary.


def receive(link: Connection) -> bytes:
    data = link.file.read1()
    require(data, "the primary has closed the link")
    return data


def next_line(link: Connection) -> bytes:
    """A primary sends empty lines while it prepares a snapshot."""
    while (line := link.file.readline()) == b"\n":
        pass
    return line.strip()


def take_snapshot(link: Connection, codecs: list[str]) -> bytes:
    link.call("REPLCONF", "version", "9.2.0")
    link.call("REPLCONF", *(word for name in ["eof", "psync2", *codecs] for word in ("capa", name)))
    link.socket.sendall(encode(["PSYNC", "?", -1]))
    expect("the reply to PSYNC", next_line(link).split()[:1], [b"+FULLRESYNC"])
    header = next_line(link)
    if not header.startswith(b"$EOF:"):
        return link.file.read(int(header[1:]))
    data, mark = b"", header.removeprefix(b"$EOF:")
    while not data.endswith(mark):
        data += receive(link)
    return data.removesuffix(mark)


def expect_stream(link: Connection, primary: Server, codec: str) -> None:
    """Each write must be readable before the next one is made."""
    link.socket.sendall(encode(["REPLCONF", "ACK", 0]))
    wire = b""
    for write in WRITES:
        with closing(primary.connect()) as client:
            client.exchange(write, 1)
        while write not in (read_open_frame(codec, wire[ENVELOPE_BYTES:]) if codec else wire):
            wire += receive(link)
    if codec:
        expect("the stream's envelope", wire[:ENVELOPE_BYTES], envelope(codec, STREAM))


def primary_sends(ours: str, theirs: str, setup: Setup) -> str:
    codec, primary = AGREED[ours, theirs], start_with_old_keys(setup, "primary", "--repl-compression", ours, *PROMPT_RESYNCS)
    with closing(primary.connect(10)) as link:
        snapshot = take_snapshot(link, ANNOUNCED[theirs])
        expect_stream(link, primary, codec)
    if codec:
        expect("the snapshot's envelope", snapshot[:ENVELOPE_BYTES], envelope(codec, SNAPSHOT))
        snapshot = piped(f"{codec} -d", snapshot[ENVELOPE_BYTES:])
    require(snapshot.startswith((b"REDIS", b"VALKEY")), f"the snapshot begins with {snapshot[:9]!r}")
    expect_keys(start_on(setup, "reader", snapshot), OLD_KEYS)
    return codec or "not compressed"


CASES: dict[str, Case] = {
    "links/announce": replica_announces,
    **{f"links/receive/{codec}": partial(replica_receives, codec) for codec in CODECS},
    **{f"links/cut/{codec}": partial(replica_keeps_its_data, codec) for codec in CODECS},
    **{f"links/send/{ours}-{theirs}": partial(primary_sends, ours, theirs) for ours, theirs in AGREED},
}
