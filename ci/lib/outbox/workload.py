"""Writes that change each key at most once, so that no other event of a key can make up for a lost one."""

import threading
from contextlib import closing, suppress
from dataclasses import dataclass, field

from lib.outbox.nodes import PORT, call, primary
from lib.outbox.page import Data
from lib.resp import Connection, Refused

SECONDS = 120
ROUNDS_PER_S = 10
ROUNDS = range(SECONDS * ROUNDS_PER_S)
OLD_KINDS = ["overwritten", "deleted", "renamed", "expired"]
NEW_KINDS = ["created", "new-name", "scripted"]
OLD, NEW = b"old\0\xff", b"new\0\xfe"
SET_TTLS = "for i, key in ipairs(KEYS) do redis.call('PEXPIRE', key, 10000 + i * ARGV[1]) end"


def key(kind: str, number: int) -> bytes:
    return f"order:{kind}:{number}:".encode() + bytes([number % 256])


def kind_of(name: bytes) -> str:
    return name.split(b":")[1].decode()


def create_old_keys() -> None:
    call("MSET", *(word for kind in OLD_KINDS for number in ROUNDS for word in (key(kind, number), OLD)))


def set_ttls() -> None:
    """The keys expire one by one, from 10 s after this call until 10 s before the end of the faults."""
    call("EVAL", SET_TTLS, len(ROUNDS), *(key("expired", number) for number in ROUNDS), (SECONDS - 20) * 1000 // len(ROUNDS))


def read_keys() -> Data:
    keys = call("KEYS", "order:*")
    return {name: value for name, value in zip(keys, call("MGET", *keys), strict=True) if value is not None}


def requests(number: int) -> dict[bytes, tuple[object, ...]]:
    """The writes of a round, each by a key that it changes."""
    created, overwritten, deleted, renamed, scripted = (
        key(kind, number) for kind in ("created", "overwritten", "deleted", "renamed", "scripted")
    )
    return {
        created: ("SET", created, NEW + created),
        overwritten: ("SET", overwritten, NEW + overwritten),
        deleted: ("DEL", deleted),
        renamed: ("RENAME", renamed, key("new-name", number)),
        scripted: ("EVAL", "return redis.call('INCR', KEYS[1])", 1, scripted),
    }


@dataclass
class Workload:
    """Never repeats a write. `primaries` gets an entry whenever another node acknowledges one."""

    acknowledged: set[bytes] = field(default_factory=set)
    primaries: list[str] = field(default_factory=list)

    def run(self, healed: threading.Event) -> None:
        for number in ROUNDS:
            if healed.wait(1 / ROUNDS_PER_S):
                return
            with suppress(OSError):
                self.send(primary(), requests(number))

    def send(self, host: str, writes: dict[bytes, tuple[object, ...]]) -> None:
        with closing(Connection(PORT, 1, host=host)) as server:
            replies = server.pipeline(list(writes.values()))
        done = {name for name, reply in zip(writes, replies, strict=True) if not isinstance(reply, Refused)}
        self.acknowledged |= done
        if done and self.primaries[-1:] != [host]:
            self.primaries.append(host)
