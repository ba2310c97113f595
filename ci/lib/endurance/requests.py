"""The requests of loads and events. Both sides get the same ones, since each depends only on its arguments."""

import functools
from base64 import b64encode
from collections.abc import Iterator, Sequence
from itertools import chain
from random import Random

from lib.endurance.plan import (
    MB,
    Cache,
    Expiring,
    LargeDeletion,
    LongLived,
    Shrinking,
    SlowCommands,
    SlowReaders,
)

Request = Sequence[object]

# For each kind of value, the commands that shorten it.
SHRINK_COMMANDS = {
    "hash": ("HDEL", "HGETDEL", "HPEXPIRE"),
    "zset": ("ZREM", "ZREMRANGEBYSCORE", "ZREMRANGEBYRANK", "ZPOPMIN"),
    "set": ("SREM", "SPOP"),
    "list": ("LTRIM", "LPOP", "RPOP"),
    "string": ("SET",),
}
# The same for the types that Redis 8.8 lacks. It keeps a bitmap as a string, and gets the older commands in place of the others.
NEWER_SHRINK_COMMANDS = {"bitmap": ("BITFIELD",), "pathhash": ("PHPATHDEL",), "timed set": ("SPEXPIRE",)}
OLDER_SHRINK_COMMANDS = {"pathhash": ("hash", "HDEL"), "timed set": ("set", "SREM")}
SLOW_COMMANDS = ("ZINTERCARD", "SINTERCARD", "SUNIONSTORE", "SORT", "EVAL")
# The names of the keys and fields whose expiry is timed begin with this.
WATCHED = "watched:"
LARGE_KEY = "large"
READ_KEY = "read"
OPERAND_KEYS = ("operand:1", "operand:2", "operand:result")
LONG_TTL_S = 365 * 86400
VALUE_BYTES_MAX = MB
# The most elements that a shrinking value keeps.
KEPT_MAX = 5


@functools.cache
def random_bytes() -> bytes:
    return b64encode(Random(0).randbytes(3 * VALUE_BYTES_MAX))


def value(number: int, size_bytes: int) -> bytes:
    """Values have no repetitions, so the size of a snapshot is known. `value-compression` still saves a quarter.

    The large step keeps neighbours from overlapping.
    """
    start = number * 1_000_003 % (3 * VALUE_BYTES_MAX)
    return random_bytes()[start : start + size_bytes]


def bit_writes(numbers: range, bit: int) -> Request:
    """Arguments of BITFIELD. Every other bit is left out, so that they form no run."""
    return list(chain.from_iterable(("SET", "u1", 2 * number, bit) for number in numbers))


def path(number: int) -> str:
    """A prefix of slashes names all paths from that number on."""
    return "/" * min(number, KEPT_MAX) + f"{number:04}"


def add_elements(kind: str, key: str, elements: Sequence[bytes], first: int = 0) -> Request:
    """Adds elements to a value of any kind. Fields and scores are numbered from `first`."""
    numbered = list(enumerate(elements, first))
    match kind:
        case "hash":
            return ("HSET", key, *chain.from_iterable((b"f%d" % number, element) for number, element in numbered))
        case "zset":
            return ("ZADD", key, *chain.from_iterable(numbered))
        case "set" | "timed set":
            return ("SADD", key, *elements)
        case "list":
            return ("RPUSH", key, *elements)
        case "bitmap":
            return ("BITFIELD", key, *bit_writes(range(first, first + len(elements)), 1))
        case "pathhash":
            return ("PHMSET", key, *chain.from_iterable((path(number), "FIELDS", 1, "f", element) for number, element in numbered))
    return ("APPEND", key, b"".join(elements))


# ---- Loads.


def long_lived(load: LongLived) -> Iterator[Request]:
    for number in range(load.keys):
        key, content = b"long-lived:%d" % number, value(number, load.value_bytes)
        if load.kind == "keys":
            yield (b"SET", key, content, b"EX", LONG_TTL_S)
        else:
            yield (b"HSETEX", key, b"EX", LONG_TTL_S, b"FIELDS", b"1", b"token", content)


def expiring_place(load: Expiring, number: int, is_watched: bool) -> tuple[str, str]:
    """The key and the field of an item. The field is empty if the key has the TTL."""
    prefix = WATCHED if is_watched else ""
    match load.kind:
        case "keys":
            return f"{prefix}key:{number}", ""
        case "fields":
            return f"{prefix}hash:{number}", f"{prefix}token"
    return f"{WATCHED}shared", f"{prefix}field:{number}"


def expiring(load: Expiring, numbers: range) -> list[Request]:
    """The first item is the one that is watched."""
    items = [(*expiring_place(load, number, number == numbers[0]), value(number, load.value_bytes)) for number in numbers]
    if load.kind == "keys":
        return [("SET", key, content, "PX", load.ttl_ms) for key, _, content in items]
    if load.kind == "fields":
        return [("HSETEX", key, "PX", load.ttl_ms, "FIELDS", 1, field, content) for key, field, content in items]
    # The shared hash is watched, so each command for it causes notifications. One command for all fields keeps them few.
    pairs = chain.from_iterable(item[1:] for item in items)
    return [("HSETEX", items[0][0], "PX", load.ttl_ms, "FIELDS", len(items), *pairs)]


def shrinking_key(load: Shrinking, number: int) -> str:
    return f"shrinking:{load.kind}:{number % load.keys}"


def grow_and_shrink(load: Shrinking) -> list[Request]:
    """Two requests with an empty key, which the caller replaces. They leave `kept` elements, also if the key has those."""
    elements = [value(number, load.element_bytes) for number in range(load.elements)]
    return [add_elements(load.kind, "", elements), (load.shrink, "", *shrink_arguments(load, elements))]


def shrink_arguments(load: Shrinking, elements: Sequence[bytes]) -> Request:
    removed = load.elements - load.kept
    fields = [b"f%d" % number for number in range(removed)]
    match load.shrink:
        case "HDEL":
            return fields
        case "HGETDEL":
            return ("FIELDS", removed, *fields)
        case "HPEXPIRE":
            return (50, "FIELDS", removed, *fields)
        case "SPEXPIRE":
            return (50, "MEMBERS", removed, *elements[:removed])
        case "ZREM" | "SREM":
            return elements[:removed]
        case "ZREMRANGEBYSCORE" | "ZREMRANGEBYRANK":
            return (0, removed - 1)
        case "LTRIM":
            return (-load.kept, -1)
        case "BITFIELD":
            return bit_writes(range(removed), 0)
        case "PHPATHDEL":
            return ("/" * load.kept, "WITHSUBPATHS")
        case "SET":
            return (b"".join(elements[: load.kept]),)
    return (removed,)


def shrinking(load: Shrinking, templates: Sequence[Request], number: int) -> list[Request]:
    key = shrinking_key(load, number)
    requests: list[Request] = [(command, key, *arguments) for command, _, *arguments in templates]
    # A list takes the same elements again, so one that has had a turn would keep more and more of them.
    if load.kind == "list" and number >= load.keys:
        requests.append(("LTRIM", key, 0, load.kept - 1))
    return requests


def zipf_rank(uniform: float, count: int, alpha: float) -> int:
    """Maps a number from 0 to 1 to a rank below `count`, by the continuous approximation of Zipf's law."""
    power = 1 - alpha
    rank = (count + 1) ** uniform if abs(power) < 1e-6 else (1 + uniform * ((count + 1) ** power - 1)) ** (1 / power)
    return min(int(rank), count) - 1


class CacheRequests:
    """Turns memcached's operations into commands of Redis."""

    def __init__(self, load: Cache, seed: int) -> None:
        self.load, self.random = load, Random(seed)
        self.operations = [operation for operation, _ in load.operations]
        self.shares = [share for _, share in load.operations]
        # A key always gets the same TTL, so misses, which differ between the sides, draw no random numbers.
        self.ttls_ms = self.random.choices([ttl for ttl, _ in load.ttls_ms], [share for _, share in load.ttls_ms], k=1009)

    def key(self, rank: int, prefix: bytes = b"c") -> bytes:
        return b"%s%0*d" % (prefix, self.load.key_bytes - 1, rank)

    def ttl_ms(self, rank: int) -> int:
        return self.ttls_ms[rank % len(self.ttls_ms)]

    def set(self, rank: int, *condition: str) -> Request:
        return (b"SET", self.key(rank), value(rank, self.load.value_bytes), b"PX", self.ttl_ms(rank), *condition)

    def first_set(self, rank: int) -> Request:
        """Up to half of the TTL has passed. If all keys expired at once, a second's delay of one side would decide its misses."""
        left_ms = self.ttl_ms(rank) * (100 - rank % 51) // 100
        return (b"SET", self.key(rank), value(rank, self.load.value_bytes), b"PX", left_ms)

    def draw(self, count: int) -> list[tuple[int, Request]]:
        """The requests of the next operations, each with the rank of its key."""
        operations = self.random.choices(self.operations, self.shares, k=count)
        ranks = [zipf_rank(self.random.random(), self.load.keys, self.load.zipf_alpha) for _ in operations]
        return [(rank, request) for name, rank in zip(operations, ranks, strict=True) for request in self.translate(name, rank)]

    def translate(self, operation: str, rank: int) -> list[Request]:
        match operation:
            case "get" | "gets":
                return [("GET", self.key(rank))]
            case "set":
                return [self.set(rank)]
            case "add":
                return [self.set(rank, "NX")]
            case "cas":
                return [self.set(rank, "XX")]
            case "delete":
                return [("DEL", self.key(rank))]
            case "incr":
                # The other values are no numbers, so counters have their own keys.
                counter = self.key(rank, b"n")
                return [("INCR", counter), ("PEXPIRE", counter, self.ttl_ms(rank), "NX")]
            case "prepend":
                return [self.set(rank, "NX"), ("APPEND", self.key(rank), value(rank, 16))]
        raise ValueError(f"{operation} is no operation of a cache")


# ---- Events.


def slow_operands(event: SlowCommands) -> Iterator[Request]:
    if event.command == "EVAL":
        return
    kind = {"ZINTERCARD": "zset", "SORT": "list"}.get(event.command, "set")
    for key in OPERAND_KEYS[:2]:
        for first in range(0, event.elements, 1000):
            # Sets of integers have a compact form, whose operations would be fast.
            yield add_elements(kind, key, [b"%d.5" % (number * 7919 % 100_003) for number in range(first, first + 1000)], first)


def slow_command(event: SlowCommands) -> Request:
    first, second, result = OPERAND_KEYS
    match event.command:
        case "SUNIONSTORE":
            return ("SUNIONSTORE", result, first, second)
        case "SORT":
            return ("SORT", first, "LIMIT", 0, 1)
        case "EVAL":
            return ("EVAL", "local sum = 0 for i = 1, ARGV[1] * 20 do sum = sum + i end return 1", 0, event.elements)
    return (event.command, 2, first, second)


def slow_read(event: SlowReaders) -> Request:
    return ("GET", READ_KEY) if event.keys_per_request == 1 else ("MGET", *[READ_KEY] * event.keys_per_request)


def large_value(event: LargeDeletion) -> Iterator[Request]:
    """Each request adds a megabyte."""
    step = MB // event.element_bytes
    for first in range(0, event.elements, step):
        elements = [value(number, event.element_bytes) for number in range(first, first + step)]
        yield add_elements(event.kind, LARGE_KEY, elements, first)


def large_deletion(event: LargeDeletion) -> Request:
    if event.command.startswith("FLUSHDB"):
        return event.command.split()
    return (event.command, LARGE_KEY, 1) if event.command in ("SET", "PEXPIRE") else (event.command, LARGE_KEY)
