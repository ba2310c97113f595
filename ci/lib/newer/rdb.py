"""Writes RDB files and the payloads of DUMP."""

import struct
from collections.abc import Iterable
from dataclasses import dataclass

from lib.newer.encoding import length, milliseconds, text, with_checksum
from lib.newer.values import NEVER, Value
from lib.resp import encode

# Redis has the first of these opcodes, and Valkey the second. In Redis, 242 is a template of hashes.
NO_EVICT, COMMAND = b"\xf1", b"\xf2"
AUX, SIZES, EXPIRY, SELECT, END = b"\xfa", b"\xfb", b"\xfc", b"\xfe", b"\xff"
# Valkey's versions begin here.
FIRST_OF_VALKEY = 80


@dataclass(frozen=True)
class Key:
    name: bytes
    value: Value
    db: int = 0
    expiry: int = NEVER
    is_blessed: bool = False

    def stored(self) -> bytes:
        number, body = self.value.stored()
        expiry = b"" if self.expiry == NEVER else EXPIRY + milliseconds(self.expiry)
        return expiry + NO_EVICT * self.is_blessed + bytes([number]) + text(self.name) + body


@dataclass(frozen=True)
class Command:
    """A write that Valkey has served while it sent a snapshot without a fork."""

    words: str
    db: int = 0

    def stored(self) -> bytes:
        return COMMAND + encode(self.words.split())


def magic(version: int) -> bytes:
    return b"VALKEY%03d" % version if version >= FIRST_OF_VALKEY else b"REDIS%04d" % version


def aux(fields: dict[str, object]) -> bytes:
    return b"".join(AUX + text(name.encode()) + text(str(value).encode()) for name, value in fields.items())


def records(entries: Iterable[Key | Command]) -> bytes:
    """Selects a database wherever it changes, so one can come up several times."""
    parts, db = [], None
    for entry in entries:
        if entry.db != db:
            db = entry.db
            parts.append(SELECT + length(db))
        parts.append(entry.stored())
    return b"".join(parts)


def size_hints(keys: Iterable[Key]) -> bytes:
    """A snapshot without a fork has the sizes of all databases before its first key."""
    dbs = [key.db for key in keys]
    return b"".join(SELECT + length(db) + SIZES + length(dbs.count(db)) + length(0) for db in sorted(set(dbs)))


def file(version: int, content: bytes) -> bytes:
    return with_checksum(magic(version) + content + END)


def payload(version: int, value: Value) -> bytes:
    number, body = value.stored()
    return with_checksum(bytes([number]) + body + struct.pack("<H", version))
