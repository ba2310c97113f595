"""A request in which some words are repeated. They are written out only to be sent."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto


class Role(Enum):
    KEY = auto()
    TOKEN = auto()
    # Says how many of the following arguments there are, as `numkeys` does.
    COUNT = auto()
    VALUE = auto()


@dataclass(frozen=True)
class Word:
    text: bytes
    role: Role = Role.VALUE
    # The length of the group of words that begins here and may be repeated, if that is known.
    span: int = 0


@dataclass(frozen=True)
class Request:
    head: Sequence[bytes]
    # None stands for the number of the repetition.
    repeated: Sequence[bytes | None] = ()
    times: int = 0
    tail: Sequence[bytes] = ()

    def has(self, word: bytes) -> bool:
        return word in self.head or word in self.repeated or word in self.tail

    def encode(self, *prefix: bytes) -> bytes:
        count = len(prefix) + len(self.head) + len(self.repeated) * self.times + len(self.tail)
        return b"".join([b"*%d\r\n" % count, *map(bulk, [*prefix, *self.head]), self._repetitions(), *map(bulk, self.tail)])

    def _repetitions(self) -> bytes:
        between = [b""]
        for word in self.repeated:
            if word is None:
                between.append(b"")
            else:
                between[-1] += bulk(word)
        if len(between) == 1:
            return between[0] * self.times
        return b"".join([bulk(b"%d" % number).join(between) for number in range(self.times)])

    def __str__(self) -> str:
        middle = [f"({' '.join(map(_short, self.repeated))}) x {self.times}"] if self.times else []
        return " ".join([*map(_short, self.head[:24]), *middle, *map(_short, self.tail[:24])])


def bulk(word: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(word), word)


def _short(word: bytes | None) -> str:
    if word is None:
        return "<number>"
    if len(word) > 60:
        return f"{_short(word[:20])}<{len(word)} bytes in all>{_short(word[-8:])}"
    return repr(word)[2:-1] if word and b" " not in word else repr(word)[1:]
