"""The building blocks of RDB files: lengths, texts, listpacks, Roaring bitmaps and the checksum."""

import struct
from collections.abc import Iterable, Sequence
from itertools import groupby

# The polynomial of CRC-64/Jones, with its bits reversed.
POLYNOMIAL = 0x95AC9329AC4BC9B5
ROARING_WITHOUT_RUNS, ROARING_WITH_RUNS = 12346, 12347
# A container with more values is a field of 65,536 bits.
MOST_IN_ARRAY = 4096


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ POLYNOMIAL * (crc & 1)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def with_checksum(data: bytes) -> bytes:
    crc = 0
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return data + struct.pack("<Q", crc)


def length(number: int) -> bytes:
    if number < 1 << 6:
        return bytes([number])
    if number < 1 << 14:
        return struct.pack(">H", 0x4000 | number)
    return struct.pack(">BI", 0x80, number) if number < 1 << 32 else struct.pack(">BQ", 0x81, number)


def text(data: bytes) -> bytes:
    """A text that is a small number is stored as that number."""
    if data.isdigit() and not data.startswith(b"0") and len(data) < 10:
        return struct.pack("<Bi", 0xC2, int(data))
    return length(len(data)) + data


def texts(all_data: Iterable[bytes]) -> bytes:
    return b"".join(map(text, all_data))


def milliseconds(time: int) -> bytes:
    return struct.pack("<q", time)


# ---- Listpacks.


def listpack_entry(item: bytes | int) -> bytes:
    """Texts must be shorter than 64 bytes, and numbers not negative. An entry ends with its own length."""
    if isinstance(item, bytes):
        entry = bytes([0x80 | len(item)]) + item
    else:
        entry = bytes([item]) if item < 128 else struct.pack("<Bq", 0xF4, item)
    return entry + bytes([len(entry)])


def listpack(items: Sequence[bytes | int]) -> bytes:
    entries = b"".join(map(listpack_entry, items))
    return struct.pack("<IH", len(entries) + 7, len(items)) + entries + b"\xff"


# ---- Roaring bitmaps, in the portable format.


def split(values: Iterable[int], bits: int) -> list[tuple[int, list[int]]]:
    """Groups ascending values by what is above their low bits, and keeps the low bits."""
    return [(high, [value % (1 << bits) for value in group]) for high, group in groupby(values, lambda value: value >> bits)]


def runs_of(values: Sequence[int]) -> list[tuple[int, int]]:
    """The first value of each run, and the number of values that follow it."""
    groups = (list(group) for _, group in groupby(enumerate(values), lambda pair: pair[1] - pair[0]))
    return [(group[0][1], len(group) - 1) for group in groups]


def container(values: Sequence[int]) -> tuple[bool, bytes]:
    """Returns whether the smallest form is a list of runs, and that form."""
    runs = runs_of(values)
    as_runs = struct.pack("<H", len(runs)) + b"".join(struct.pack("<HH", *run) for run in runs)
    if len(values) <= MOST_IN_ARRAY:
        plain = struct.pack(f"<{len(values)}H", *values)
    else:
        plain = sum(1 << value for value in values).to_bytes(8192, "little")
    return (True, as_runs) if len(as_runs) < len(plain) else (False, plain)


def roaring32(values: Sequence[int]) -> bytes:
    groups = split(values, 16)
    containers, count = [container(low) for _, low in groups], len(groups)
    run_flags = sum(has_runs << place for place, (has_runs, _) in enumerate(containers))
    if run_flags:
        head = struct.pack("<HH", ROARING_WITH_RUNS, count - 1) + run_flags.to_bytes((count + 7) // 8, "little")
    else:
        head = struct.pack("<II", ROARING_WITHOUT_RUNS, count)
    head += b"".join(struct.pack("<HH", high, len(low) - 1) for high, low in groups)
    if not run_flags or count >= 4:
        offset = len(head) + 4 * count
        for _, body in containers:
            head += struct.pack("<I", offset)
            offset += len(body)
    return head + b"".join(body for _, body in containers)


def roaring64(values: Iterable[int]) -> bytes:
    buckets = split(sorted(values), 32)
    return struct.pack("<Q", len(buckets)) + b"".join(struct.pack("<I", high) + roaring32(low) for high, low in buckets)
