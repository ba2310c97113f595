"""Reads a program for macOS on arm64, on any system. Apple's tools exist only on a Mac."""

import hashlib
import struct
from collections.abc import Iterator
from pathlib import Path

from lib.checks import require
from lib.waiting import Failed

# The magic number of 64 bits, and the type of CPU.
START = struct.pack("<II", 0xFEEDFACF, 0x0100000C)
HEADER_BYTES = 32
LOAD_DYLIB, CODE_SIGNATURE, BUILD_VERSION = 0x0C, 0x1D, 0x32
CODE_DIRECTORY = 0xFADE0C02
SHA256 = 2
SYSTEM_FOLDERS = ("/usr/lib/", "/System/Library/")


def is_macho(file: Path) -> bool:
    with file.open("rb") as opened:
        return opened.read(len(START)) == START


def inspect(file: Path) -> str:
    """Returns the oldest version of macOS on which it runs. Fails if another Mac would not start it."""
    data = file.read_bytes()
    try:
        require(is_signed(data), f"{file} has no valid signature, so macOS would kill it. Was it changed after it was linked?")
        foreign = [library for library in libraries(data) if not library.startswith(SYSTEM_FOLDERS)]
        require(not foreign, f"{file} needs {', '.join(foreign)}, which macOS does not have")
        return oldest_macos(data)
    except struct.error:
        raise Failed(f"{file} is cut short or damaged") from None


def load_commands(data: bytes, wanted: int) -> Iterator[bytes]:
    offset = HEADER_BYTES
    for _ in range(struct.unpack_from("<I", data, 16)[0]):
        kind, size = struct.unpack_from("<II", data, offset)
        if kind == wanted:
            yield data[offset : offset + size]
        offset += size


def libraries(data: bytes) -> Iterator[str]:
    for command in load_commands(data, LOAD_DYLIB):
        (name_offset,) = struct.unpack_from("<I", command, 8)
        yield command[name_offset:].partition(b"\0")[0].decode()


def oldest_macos(data: bytes) -> str:
    for command in load_commands(data, BUILD_VERSION):
        _patch, minor, major = struct.unpack_from("<BBH", command, 12)
        return f"{major}.{minor}"
    raise Failed("the program does not say which macOS it needs")


def is_signed(data: bytes) -> bool:
    """On arm64 the kernel compares each page with its hash in the signature, which the linker writes."""
    return any(has_hashes_of(directory, data) for directory in code_directories(data))


def code_directories(data: bytes) -> Iterator[bytes]:
    for command in load_commands(data, CODE_SIGNATURE):
        start, size = struct.unpack_from("<II", command, 8)
        signature = data[start : start + size]
        for index in range(struct.unpack_from(">I", signature, 8)[0]):
            (offset,) = struct.unpack_from(">I", signature, 16 + 8 * index)
            if struct.unpack_from(">I", signature, offset)[0] == CODE_DIRECTORY:
                yield signature[offset:]


def has_hashes_of(directory: bytes, data: bytes) -> bool:
    hashes_offset, signed_bytes, algorithm, page_bits = struct.unpack_from(">I12xIxBxB", directory, 16)
    signed, page_bytes = data[:signed_bytes], 1 << page_bits
    hashes = b"".join(hashlib.sha256(signed[at : at + page_bytes]).digest() for at in range(0, signed_bytes, page_bytes))
    return algorithm == SHA256 and directory.startswith(hashes, hashes_offset)
