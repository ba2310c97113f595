"""Values. Each knows its stored form, and the commands that show whether a server has it."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import ClassVar

from lib.newer.encoding import length, listpack, milliseconds, roaring64, text, texts
from lib.servers import Server

# The expiry of a key, field or member that has none, as commands report it.
NEVER = -1
# Neither server has given this number to a type.
UNKNOWN_TYPE = 77


def pairs(words: Sequence[bytes]) -> dict[bytes, bytes]:
    return dict(zip(words[::2], words[1::2], strict=True))


class Value(ABC):
    # What TYPE answers.
    kind: ClassVar[str]

    @abstractmethod
    def stored(self) -> tuple[int, bytes]:
        """The number of the type, and what follows the key."""

    @abstractmethod
    def expected(self) -> object:
        """What `read` returns if the server has this value."""

    @abstractmethod
    def read(self, server: Server, key: bytes) -> object: ...


@dataclass(frozen=True)
class Text(Value):
    kind = "string"
    data: bytes

    def stored(self) -> tuple[int, bytes]:
        return 0, text(self.data)

    def expected(self) -> object:
        return self.data

    def read(self, server: Server, key: bytes) -> object:
        return server.call("GET", key)


@dataclass(frozen=True)
class List(Value):
    kind = "list"
    elements: Sequence[bytes]

    def stored(self) -> tuple[int, bytes]:
        """A quicklist, whose nodes are listpacks. The 2 before each says so."""
        nodes = [listpack(self.elements[start : start + 128]) for start in range(0, len(self.elements), 128)]
        return 18, length(len(nodes)) + b"".join(length(2) + text(node) for node in nodes)

    def expected(self) -> object:
        return list(self.elements)

    def read(self, server: Server, key: bytes) -> object:
        return server.call("LRANGE", key, 0, -1)


@dataclass(frozen=True)
class Hash(Value):
    kind = "hash"
    fields: Mapping[bytes, bytes]

    def stored(self) -> tuple[int, bytes]:
        words = list(chain(*self.fields.items()))
        return (16, text(listpack(words))) if len(self.fields) <= 128 else (4, length(len(self.fields)) + texts(words))

    def expected(self) -> object:
        return self.fields

    def read(self, server: Server, key: bytes) -> object:
        return pairs(server.call("HGETALL", key))


@dataclass(frozen=True)
class Set(Value):
    kind = "set"
    # Each member with its expiry.
    members: Mapping[bytes, int]

    def stored(self) -> tuple[int, bytes]:
        return 2, length(len(self.members)) + texts(self.members)

    def expected(self) -> object:
        return self.members

    def read(self, server: Server, key: bytes) -> object:
        members = server.call("SMEMBERS", key)
        return dict(zip(members, server.call("SPEXPIRETIME", key, "MEMBERS", len(members), *members), strict=True))

    def earliest(self) -> int:
        return min(expiry for expiry in self.members.values() if expiry != NEVER)


class SmallTimedSet(Set):
    def stored(self) -> tuple[int, bytes]:
        """Redis: a listpack of members and expiries, with the earliest first. Those without one come last, and have 0."""
        ordered = sorted(self.members.items(), key=lambda pair: (pair[1] == NEVER, pair[1]))
        items: list[bytes | int] = []
        for member, expiry in ordered:
            items += [int(member) if member.isdigit() else member, max(expiry, 0)]
        return 34, milliseconds(self.earliest()) + text(listpack(items))


class LargeTimedSet(Set):
    def stored(self) -> tuple[int, bytes]:
        """Redis: before each member is 0, or else 1 more than the distance of its expiry from the earliest."""
        earliest = self.earliest()
        members = (length(0 if expiry == NEVER else expiry - earliest + 1) + text(member) for member, expiry in self.members.items())
        return 35, milliseconds(earliest) + length(len(self.members)) + b"".join(members)


class ValkeyTimedSet(Set):
    def stored(self) -> tuple[int, bytes]:
        """Valkey, from RDB version 82: after each member is its expiry, or -1."""
        return 24, length(len(self.members)) + b"".join(text(member) + milliseconds(expiry) for member, expiry in self.members.items())


@dataclass(frozen=True)
class Bitmap(Value):
    kind = "bitmap"
    size_bytes: int
    bits: Sequence[int]

    def stored(self) -> tuple[int, bytes]:
        return 33, length(self.size_bytes) + text(roaring64(self.bits))

    def expected(self) -> object:
        return self.size_bytes * 8 - 1 in self.bits, len(self.bits), set(self.bits)

    def read(self, server: Server, key: bytes) -> object:
        """An index of -1 counts from the end, so it shows the length too."""
        gets = chain.from_iterable(("GET", "u1", bit) for bit in self.bits)
        found = {bit for bit, is_set in zip(self.bits, server.call("BITFIELD_RO", key, *gets), strict=True) if is_set}
        return server.call("BITCOUNT", key, -1, -1, "BIT") == 1, server.call("BITCOUNT", key), found


@dataclass(frozen=True)
class PathHash(Value):
    kind = "pathhash"
    paths: Mapping[bytes, Mapping[bytes, bytes]]

    def stored(self) -> tuple[int, bytes]:
        paths = (text(path) + length(len(fields)) + texts(chain(*fields.items())) for path, fields in sorted(self.paths.items()))
        return 23, length(len(self.paths)) + b"".join(paths)

    def expected(self) -> object:
        return len(self.paths), self.paths

    def read(self, server: Server, key: bytes) -> object:
        return server.call("PHPATHCOUNT", key), {path: pairs(server.call("PHGETALL", key, path)) for path in self.paths}


class NewlyEncodedHash(Hash):
    """A later release has a new form for a type that plain commands can read."""

    def stored(self) -> tuple[int, bytes]:
        return UNKNOWN_TYPE, super().stored()[1]


class Hologram(Text):
    """A later release has a type with its own commands."""

    kind = "hologram"

    def stored(self) -> tuple[int, bytes]:
        return UNKNOWN_TYPE, super().stored()[1]
