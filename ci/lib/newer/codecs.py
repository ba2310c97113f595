"""Compresses and decompresses with the programs lz4 and zstd, and knows Valkey's envelope."""

import subprocess

CODECS = {"lz4": 1, "zstd": 2}
SNAPSHOT, STREAM = 1, 2
ENVELOPE_BYTES = 7
# What ends a frame without a checksum: a block of size 0, and in Zstandard an empty block that is marked as the last.
FRAME_ENDS = {"lz4": bytes(4), "zstd": b"\x01\x00\x00"}


def envelope(codec: str, kind: int) -> bytes:
    """The magic, version 1, the codec, a reserved byte, and what follows."""
    return b"VCS" + bytes([1, CODECS[codec], 0, kind])


def piped(command: str, data: bytes, *, check: bool = True) -> bytes:
    return subprocess.run([*command.split(), "-q", "-c"], input=data, capture_output=True, check=check, timeout=60).stdout


def contained(codec: str, snapshot: bytes) -> bytes:
    return envelope(codec, SNAPSHOT) + piped(codec, snapshot)


def as_valkey_writes(codec: str, snapshot: bytes) -> bytes:
    """The frame has a checksum, so the snapshot's own is 0."""
    return contained(codec, snapshot[:-8] + bytes(8))


def last_zstd_block(frame: bytes) -> int:
    """Where it begins, in a frame whose header has only the magic, its flags and the size of the window."""
    place = 6
    while not (header := int.from_bytes(frame[place : place + 3], "little")) & 1:
        is_one_byte_repeated = header >> 1 & 3 == 1
        place += 3 + (1 if is_one_byte_repeated else header >> 3)
    return place


def open_frame(codec: str, data: bytes) -> bytes:
    """A frame that has all the data but does not end, as that of a live link."""
    if codec == "lz4":
        return piped("lz4 -B4 -BD --no-frame-crc", data).removesuffix(FRAME_ENDS[codec])
    frame = bytearray(piped("zstd --no-check --no-content-size", data))
    frame[last_zstd_block(bytes(frame))] &= 0xFE
    return bytes(frame)


def read_open_frame(codec: str, frame: bytes) -> bytes:
    """What can be decompressed of a live link so far. It may stop within a block, so the program's status says nothing."""
    return piped(f"{codec} -d", frame + FRAME_ENDS[codec], check=False)
