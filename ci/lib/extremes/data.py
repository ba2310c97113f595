"""The values that requests work on. A key's name is its family of commands and its shape.

Elements are named by numbers, as repeated arguments are, and by `a`, as in many transcripts.
"""

import hashlib
import json
from collections.abc import Callable, Iterator, Sequence
from random import Random

Words = Sequence[object]

SKETCHES = ("bf", "cf", "cms", "topk", "tdigest")
ELEMENTS = 40_000
LONG = b"a" * (1 << 20)
SCRIPT = b"return ARGV"
SCRIPT_SHA = hashlib.sha1(SCRIPT).hexdigest().encode()
LIBRARY = "#!lua name=a\nredis.register_function{function_name='a',callback=function(k,a) return a end,flags={'no-writes'}}"


def requests() -> Iterator[Words]:
    """The second word of a request that creates a value is its key."""
    for shape, count in (("small", 5), ("large", ELEMENTS)):
        yield from _collections(shape, ["a", "b", *range(count)], "1")
        yield from _sketches(shape, count)
    yield from _collections("wide", ["a", 1, LONG], LONG[: 1 << 18])
    for part in (_strings, _streams, _other_shapes, _documents, _series, _vectors, _suggestions):
        yield from part()


def background() -> Iterator[Words]:
    """For commands that search the keys, or the labels of series."""
    yield from _batches(["MSET"], range(10_000), lambda it: (it, it))
    yield "SET", LONG[:100_000], 1
    for number in range(300):
        yield "TS.ADD", f"series{number}", number, 1, "LABELS", "kind", "heat", "a", number


def _batches(head: Words, items: Sequence[object], words: Callable[[object], Words] = lambda it: (it,)) -> Iterator[Words]:
    for start in range(0, len(items), 5000):
        yield [*head, *(word for item in items[start : start + 5000] for word in words(item))]


def _collections(shape: str, names: Sequence[object], value: object) -> Iterator[Words]:
    random = Random(0)
    yield from _batches(["RPUSH", f"list:{shape}"], names)
    yield from _batches(["SADD", f"set:{shape}"], names)
    yield from _batches(["HSET", f"hash:{shape}"], names, lambda it: (it, value))
    yield from _batches(["ZADD", f"sorted-set:{shape}"], names, lambda it: (random.randrange(10), it))
    yield from _batches(["GEOADD", f"geo:{shape}"], names, lambda it: (14 + random.random(), 37 + random.random(), it))
    yield from _batches(["PFADD", f"hyperloglog:{shape}"], names)
    yield from _batches(["ARINSERT", f"array:{shape}"], names)


def _sketches(shape: str, count: int) -> Iterator[Words]:
    items = range(min(count, 10_000))
    yield "BF.RESERVE", f"bf:{shape}", 0.001, count * 50
    yield from _batches(["BF.MADD", f"bf:{shape}"], items)
    yield "CF.RESERVE", f"cf:{shape}", count * 50, "EXPANSION", 2
    yield from _batches(["CF.INSERT", f"cf:{shape}", "ITEMS"], items)
    yield "CMS.INITBYDIM", f"cms:{shape}", count * 2, 8
    yield from _batches(["CMS.INCRBY", f"cms:{shape}"], items, lambda it: (it, 1))
    yield "TOPK.RESERVE", f"topk:{shape}", count, count, 5, 0.9
    yield from _batches(["TOPK.ADD", f"topk:{shape}"], items[:1000])
    yield "TDIGEST.CREATE", f"tdigest:{shape}", "COMPRESSION", max(count, 100)
    yield from _batches(["TDIGEST.ADD", f"tdigest:{shape}"], range(count))


def _strings() -> Iterator[Words]:
    yield "SET", "string:small", 10
    yield "SET", "string:medium", LONG[:10_000]
    yield "SET", "string:large", Random(0).randbytes(12 << 20)
    yield "RPUSH", "list:heavy", *[LONG[:10_000]] * 1800
    yield "SETBIT", "string:sparse", 1 << 25, 1


def _streams() -> Iterator[Words]:
    for shape, count, fields in (("small", 5, ["a", 1]), ("large", 20_000, ["a", 1]), ("wide", 2, ["a", LONG, *range(5000)])):
        yield from (("XADD", f"stream:{shape}", f"{number + 1}-0", *fields) for number in range(count))
        yield "XGROUP", "CREATE", f"stream:{shape}", "g", 0
        yield "XREADGROUP", "GROUP", "g", "a", "COUNT", count // 2, "STREAMS", f"stream:{shape}", ">"


def _other_shapes() -> Iterator[Words]:
    yield "ARMSET", "array:sparse", *(word for number in range(2000) for word in (number**5 * 500, number)), 2**64 - 2, "a"
    yield "SADD", "set:sparse", -(2**63), *range(500), 2**63 - 1
    yield "ZADD", "sorted-set:sparse", "-inf", "a", 5e-324, 1, "inf", "b"
    yield "HSETEX", "hash:expiring", "EX", 10**8, "FIELDS", 5000, *range(10_000)
    yield "CMS.INITBYDIM", "cms:deep", 2, 60_000
    yield "TOPK.RESERVE", "topk:deep", 5, 2, 60_000, 0.9
    yield "BF.INSERT", "bf:deep", "CAPACITY", 1, "EXPANSION", 1, "ITEMS", *range(300)
    yield "CF.RESERVE", "cf:deep", 1000, "BUCKETSIZE", 255, "MAXITERATIONS", 65535


def _documents() -> Iterator[Words]:
    member = {"a": 1, "b": [1, 2.5, True], "c": "a" * 400}
    yield "JSON.SET", "json:small", "$", json.dumps(member)
    yield "JSON.SET", "json:large", "$", json.dumps([member | {"a": number} for number in range(20_000)])
    yield "JSON.SET", "json:wide", "$", json.dumps({"a": LONG.decode()} | {str(it): it for it in range(ELEMENTS)})
    yield "JSON.SET", "json:deep", "$", '[{"a":' * 60 + "1" + "}]" * 60


def _series() -> Iterator[Words]:
    shapes = {"small": range(0, 100, 10), "large": range(100_000), "sparse": [0, 9_000_000], "wide": [0, 2**63 - 1]}
    shapes["sparser"] = [0, 90_000_000]
    for shape, timestamps in shapes.items():
        labels = ["a", LONG, *range(2000)] if shape == "wide" else ["kind", "heat"]
        yield "TS.CREATE", f"ts:{shape}", "DUPLICATE_POLICY", "last", "LABELS", "site", "n", *labels
        yield "TS.MADD", *(word for it in timestamps for word in (f"ts:{shape}", it, it / 7))


def _vectors() -> Iterator[Words]:
    random = Random(0)
    for shape, count, dimensions in (("small", 5, 2), ("large", 4000, 2), ("wide", 2, 30_000)):
        attributes = json.dumps({"a": 1, "b": "a" * dimensions * 10})
        for name in ["a", "b", *range(count)]:
            vector = [random.randint(-999, 999) for _ in range(dimensions)]
            yield "VADD", f"vectors:{shape}", "VALUES", dimensions, *vector, name, "EF", 16, "SETATTR", attributes


def _suggestions() -> Iterator[Words]:
    for shape, count, payload in (("small", 5, b"a"), ("large", 10_000, b""), ("wide", 2, LONG)):
        yield from (("FT.SUGADD", f"ft:{shape}", f"a{number}", number + 1, "PAYLOAD", payload) for number in range(count))
