"""Compressed files: those of the real programs load, those of Seawall suit the programs, and bad ones are refused."""

import re
import struct
import subprocess
from collections.abc import Iterator
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.newer import rdb
from lib.newer.codecs import (
    CODECS,
    ENVELOPE_BYTES,
    SNAPSHOT,
    STREAM,
    as_valkey_writes,
    contained,
    envelope,
    piped,
)
from lib.newer.encoding import length, text
from lib.newer.rdb import Key
from lib.newer.running import contents, put, run, start_on, try_start
from lib.newer.sources import BULKY, LATER, NOISE, expect_keys
from lib.newer.values import Text
from lib.programs import installed
from lib.resp import encode
from lib.topologies.site import Launch

COMMANDS = {
    "lz4": ["lz4 -1", "lz4 -12", "lz4 --fast=5", "lz4 -B4", "lz4 -B7", "lz4 -B4 -BD", "lz4 -B5 -BX", "lz4 --content-size", "lz4 --no-frame-crc"],
    "zstd": ["zstd -1", "zstd -19", "zstd --fast=5", "zstd --no-check", "zstd --no-content-size", "zstd --long=27", "pzstd -p 2"],
}
# The window of Zstandard may take 128 MB. No bad file here needs that, or has a text that may be read.
MOST_MEMORY_MB = 200


def compress_file(setup: Setup, command: str) -> bytes:
    """From a file the programs know the size, and can write it into the frame. --long only keeps its window in a pipe."""
    if "--long" in command:
        return piped(command, BULKY.snapshot)
    plain = put(setup.home / "plain.rdb", BULKY.snapshot)
    return subprocess.run([*command.split(), "-q", "-c", plain], capture_output=True, check=True, timeout=60).stdout


def expect_loads(setup: Setup, name: str, data: bytes) -> None:
    server = start_on(setup, name, data)
    expect_keys(server, BULKY.keys)
    server.kill()
    run(setup, "--check-rdb", setup.home / name / "dump.rdb").expect_success()


def options_load(codec: str, setup: Setup) -> str:
    for command in COMMANDS[codec]:
        name, frames = command.replace(" ", ""), compress_file(setup, command)
        expect_loads(setup, f"{name}-contained", envelope(codec, SNAPSHOT) + frames)
        expect_loads(setup, f"{name}-bare", frames)
    return f"{len(COMMANDS[codec])} commands, in the envelope and bare"


def trailing_bytes_are_ignored(codec: str, setup: Setup) -> str:
    """Valkey ignores what follows the frame, as it does with what follows a plain file."""
    expect_loads(setup, "server", as_valkey_writes(codec, BULKY.snapshot) + b"further bytes")
    return "the file loads"


def both_forms(codec: str) -> Iterator[tuple[str, bytes]]:
    yield "contained", as_valkey_writes(codec, BULKY.snapshot)
    yield "bare", piped(codec, BULKY.snapshot)


def base_loads(codec: str, setup: Setup) -> str:
    keys = [*BULKY.keys, Key(b"logged", Text(b"later"))]
    for name, data in both_forms(codec):
        folder = setup.home / name / "appendonlydir"
        put(folder / "appendonly.aof.1.base.rdb", data)
        put(folder / "appendonly.aof.1.incr.aof", encode(["SELECT", 0]) + encode(["SET", "logged", "later"]))
        put(folder / "appendonly.aof.manifest", b"file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n")
        run(setup, "--check-aof", folder / "appendonly.aof.manifest").expect_success()
        run(setup, "restore", folder, "--to", setup.home / f"{name}-restored").expect_success()
        expect_keys(setup.start(f"{name}-restored"), keys)
        expect_keys(setup.start(name, "--appendonly", "yes"), keys)
    return "at the start, in --check-aof and in restore"


def file_is_restored(codec: str, setup: Setup) -> str:
    for name, data in both_forms(codec):
        given, target = put(setup.home / f"{name}.rdb", data), setup.start(f"{name}-target")
        run(setup, "restore", given, "--to", setup.home / name).expect_success()
        expect_keys(setup.start(name), BULKY.keys)
        run(setup, "restore", given, "--into", target.endpoint).expect_success()
        expect_keys(target, BULKY.keys)
    return "into a directory and into a server"


# ---- Files that Seawall writes.


def written_by_seawall(setup: Setup, codec: str, *, has_field_ttl: bool) -> bytes:
    """Returns the file as the program decompresses it. A field's TTL needs a later version than the other keys do."""
    server = setup.start(f"writer-{has_field_ttl}", "--rdbcompression", codec)
    server.call("MSET", "noise", NOISE, "zeros", bytes(300_000))
    server.call("HSET", "hash", "field", "value")
    if has_field_ttl:
        server.call("HPEXPIREAT", "hash", LATER, "FIELDS", 1, "field")
    server.call("SAVE")
    data = contents(setup.home / server.name)["dump.rdb"]
    expect("the envelope", data[:ENVELOPE_BYTES], envelope(codec, SNAPSHOT))
    require(len(data) < 2 * len(NOISE), f"the file has {len(data)} bytes")
    return piped(f"{codec} -d", data[ENVELOPE_BYTES:])


def written_loads_in(peer: str, codec: str, setup: Setup, *, has_field_ttl: bool) -> str:
    program = installed().get(peer)
    require(program, f"{peer} is not installed")
    plain = written_by_seawall(setup, codec, has_field_ttl=has_field_ttl)
    put(setup.home / peer / "dump.rdb", plain)
    redis = setup.start(peer, launch=Launch(command=str(program)))
    expect("the texts", redis.call("MGET", "noise", "zeros"), [NOISE, bytes(300_000)])
    expect("the field", redis.call("HGET", "hash", "field"), b"value")
    if has_field_ttl:
        expect("the field's expiry", redis.call("HPEXPIRETIME", "hash", "FIELDS", 1, "field"), [LATER])
    return f"{plain[:9].decode()} loads in {peer}"


# ---- Bad files.


def flipped(data: bytes, place: int) -> bytes:
    return data[:place] + bytes([data[place] ^ 0x55]) + data[place + 1 :]


def with_wrong_size() -> bytes:
    """A frame of Zstandard whose header promises a terabyte. Its two highest flags say that the size has 8 bytes."""
    frame = piped("zstd --no-content-size", BULKY.snapshot)
    return frame[:4] + bytes([frame[4] | 0xC0, frame[5]]) + struct.pack("<Q", 1 << 40) + frame[6:]


def bomb(codec: str) -> bytes:
    """A text claims a terabyte, and 1 GB of zeros follow."""
    head = rdb.magic(81) + rdb.SELECT + length(0) + b"\x00" + text(b"bomb") + length(1 << 40)
    return contained(codec, head + bytes(1 << 24)) + piped(codec, bytes(1 << 24)) * 63


def bad_files(codec: str) -> dict[str, bytes]:
    good = as_valkey_writes(codec, BULKY.snapshot)
    files = {f"cut-at-{size}": good[:size] for size in (ENVELOPE_BYTES, ENVELOPE_BYTES + 5, len(good) // 2, len(good) - 5, len(good) - 1)}
    files |= {f"flipped-at-{place}": flipped(good, place) for place in (ENVELOPE_BYTES, 40, len(good) // 2, len(good) - 1)}
    files |= {"cut-before-compression": contained(codec, BULKY.snapshot[:-20]), "bomb": bomb(codec)}
    if codec == "zstd":
        files["wrong-size"] = envelope(codec, SNAPSHOT) + with_wrong_size()
        files["large-window"] = envelope(codec, SNAPSHOT) + piped("zstd --long=28", BULKY.snapshot)
    return files


def bad_files_are_refused(codec: str, setup: Setup) -> str:
    files, most = bad_files(codec), 0
    for name, data in files.items():
        dump = put(setup.home / name / "dump.rdb", data)
        restored = setup.home / f"{name}-restored"
        for ended in (try_start(setup, dump.parent), run(setup, "--check-rdb", dump), run(setup, "restore", dump, "--to", restored)):
            ended.expect_refusal()
            require(re.search(r"(offset|byte) \d+", ended.output), f"{ended.what} names no place:\n{ended.output}")
            require(ended.most_memory_mb <= MOST_MEMORY_MB, f"{ended.what} took {ended.most_memory_mb} MB")
            most = max(most, ended.most_memory_mb)
        expect(f"the files of {name}", (contents(dump.parent), contents(restored)), ({"dump.rdb": data}, {}))
    return f"{len(files)} files, in at most {most} MB"


def bad_envelopes_are_refused(setup: Setup) -> str:
    """Valkey refuses another version, codec, reserved byte or kind too."""
    good = contained("lz4", BULKY.snapshot)
    files = [*(flipped(good, place) for place in range(3, ENVELOPE_BYTES)), envelope("lz4", STREAM) + good[ENVELOPE_BYTES:]]
    for number, data in enumerate(files):
        run(setup, "--check-rdb", put(setup.home / f"{number}.rdb", data)).expect_refusal()
    return f"{len(files)} envelopes"


CHECKS = {"options": options_load, "trailing": trailing_bytes_are_ignored, "aof": base_loads, "restore": file_is_restored, "bad": bad_files_are_refused}
CASES: dict[str, Case] = {
    **{f"files/{name}/{codec}": partial(check, codec) for name, check in CHECKS.items() for codec in CODECS},
    **{f"files/written/{codec}": partial(written_loads_in, "redis7", codec, has_field_ttl=False) for codec in CODECS},
    "files/envelopes": bad_envelopes_are_refused,
}
# These need `ci/install peers`.
WITH_PEERS: dict[str, Case] = {f"redis88/{codec}": partial(written_loads_in, "redis88", codec, has_field_ttl=True) for codec in CODECS}
