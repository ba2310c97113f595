"""Keys of all types of Redis 8.8, writes that change them, and a comparison that shares no code with `seawall copy`."""

import random
from collections.abc import Sequence
from typing import Any

from lib.discovery import slot_of
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.topologies.cluster import even_shares
from lib.waiting import Failed

STEP_KEYS = 1000
# Of this many keys of a type, one gets enough elements for its large encoding.
LARGE_EVERY = 500
LARGE_ELEMENTS = 200
# For each type the requests that create the key K or add to it. N is a number.
TYPES = {
    "string": "APPEND K some-text-of-about-thirty-bytes-N",
    "counter": "INCRBY K N",
    "expiring": "SET K N EX 86400",
    "bitmap": "BITFIELD K INCRBY u32 64 N",
    "hyperloglog": "PFADD K N",
    "list": "RPUSH K a N b",
    "set": "SADD K a N",
    "integers": "SADD K 1 N",
    "hash": "HSET K name text field-N N",
    "timed": "HSET K field-N N; HSETEX K EX 86400 FIELDS 1 timed N",
    "zset": "ZADD K 1.5 a N member-N",
    "geo": "GEOADD K 13.N 38.N place-N",
    "stream": "XADD K * n N; XGROUP CREATE K g 0; XREADGROUP GROUP g c STREAMS K >",
    # The time of a digest grows with the highest index.
    "array": "ARRING K 300 a N",
    "vectors": "VADD K VALUES 3 1 2 N element-N",
}
NAMES = list(TYPES)


def key_of(number: int) -> str:
    return f"{NAMES[number % len(NAMES)]}:{number}"


def additions(number: int, value: int) -> list[list[str]]:
    def filled(word: str) -> str:
        if word == "K":
            return key_of(number)
        return word[:-1] + str(value) if word.endswith("N") else word

    return [[filled(word) for word in request.split()] for request in TYPES[NAMES[number % len(NAMES)]].split(";")]


def send(connection: Connection, requests: Sequence[Sequence[object]]) -> list[Any]:
    replies = connection.pipeline(requests)
    for request, reply in zip(requests, replies, strict=True):
        if isinstance(reply, Refused) and not str(reply).startswith(("BUSYGROUP", "ERR no such key")):
            raise Failed(f"{request}: {reply}")
    return replies


def fill(connection: Connection, keys: int) -> None:
    for first in range(0, keys, STEP_KEYS):
        requests = []
        for number in range(first, min(first + STEP_KEYS, keys)):
            for value in range(LARGE_ELEMENTS if number // len(NAMES) % LARGE_EVERY == 0 else 1):
                requests += additions(number, number + value)
        send(connection, requests)


def random_write(chance: random.Random, keys: int) -> list[list[str]]:
    """Changes, creates, deletes or renames a key, or gives it a TTL."""
    number = chance.randrange(keys + keys // 10)
    key = key_of(number)
    others = [["DEL", key], ["RENAME", key, key_of(number + len(NAMES))], ["EXPIRE", key, "90000"]]
    return chance.choice([*([it] for it in others), *[additions(number, chance.randrange(1 << 20))] * 7])


def questions(key: bytes) -> list[list[object]]:
    """A digest leaves out the times of expiries, and consumer groups."""
    more: dict[bytes, list[list[object]]] = {
        b"timed": [["HPEXPIRETIME", key, "FIELDS", 1, "timed"]],
        b"stream": [["XPENDING", key, "g"]],
    }
    return [["DEBUG", "DIGEST-VALUE", key], ["PEXPIRETIME", key], *more.get(key.split(b":")[0], [])]


def require_equal(source: Server, primaries: Sequence[Server]) -> None:
    counts = source.call("DBSIZE"), sum(primary.call("DBSIZE") for primary in primaries)
    if counts[0] != counts[1]:
        raise Failed(f"the source has {counts[0]} keys, and the target {counts[1]}")
    origin, targets, cursor = source.connect(), [primary.connect() for primary in primaries], None
    while cursor != b"0":
        cursor, keys = origin.call("SCAN", cursor or 0, "COUNT", STEP_KEYS)
        for target, slots in zip(targets, even_shares(len(targets)), strict=True):
            requests = [it for key in keys if slot_of(key.decode()) in slots for it in questions(key)]
            for request, wanted, found in zip(requests, send(origin, requests), send(target, requests), strict=True):
                if wanted != found:
                    raise Failed(f"{request} gives {wanted} at the source, and {found} at the target")
