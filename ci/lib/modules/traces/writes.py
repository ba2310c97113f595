"""Random requests on a few keys, so that they often meet a key of another type."""

from collections.abc import Sequence
from itertools import count
from random import Random

from lib.modules.traces.driver import Request

# The module leaves a job at each event of `job`, and writes at one of `echo`. Its filter replaces `alias` by `a`.
KEYS = ("a", "a", "b", "b", "c", "job", "echo", "alias")
FAR_MS = 4_000_000_000_000
# K and L stand for keys, D for a database, and N for a number that has not been used.
OF_MODULE = [f"TRACE.WRITE K {operation} N" for operation in ("replace", "string", "push", "pop", "field", "score", "expire", "delete", "unlink")]
NEW_VALUES = ["TRACE.WRITE K old N", "TRACE.WRITE K new N"]
ON_ANY_TYPE = [
    *("DEL K", "DEL K L", "UNLINK K", "RENAME K L", "RENAME K L", "RENAMENX K L", "MOVE K D", "COPY K L", "COPY K L REPLACE", "COPY K L DB D REPLACE"),
    *(f"PEXPIREAT K {FAR_MS}", "PEXPIREAT K 1", "PERSIST K", "SET K N", f"SET K N PXAT {FAR_MS}", "MSET K N L N", "TRACE.READ K", "EXISTS K"),
]
ON_ONE_TYPE = [
    *("GET K", "APPEND K N", "INCR K", "GETDEL K", "SETNX K N", "HSET K f N", "HDEL K f", "HGET K f", "RPUSH K N", "LPOP K", "LMOVE K L LEFT RIGHT"),
    *("SADD K m", "SREM K m", "SUNIONSTORE K L", "ZADD K 1 m", "ZPOPMIN K", "ZUNIONSTORE K 1 L", "XADD K N-1 f v", "SORT K ALPHA STORE L"),
]
ON_DATABASES = ["FLUSHDB", "FLUSHDB SYNC", "FLUSHDB ASYNC", "FLUSHALL", "FLUSHALL ASYNC", "SWAPDB 0 1", "SWAPDB 1 0", "SWAPDB 0 1"]
SINGLE = [*NEW_VALUES * 10, *OF_MODULE, *ON_ANY_TYPE * 2, *ON_ONE_TYPE]
# Its arguments are requests, each after the number of its words.
SCRIPT = "local at = 1 while ARGV[at] do redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])) at = at + ARGV[at] + 1 end"


class Writes:
    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.numbers = count(1)

    def key(self) -> str:
        return self.rng.choice(KEYS)

    def word(self, pattern: str) -> object:
        if pattern in ("K", "L"):
            return self.key()
        if pattern in ("N", "N-1"):
            return pattern.replace("N", str(next(self.numbers)))
        return self.rng.randrange(2) if pattern == "D" else pattern

    def one_of(self, patterns: Sequence[str], key: str = "") -> Request:
        """`key` is the one for K."""
        return [key if key and word == "K" else self.word(word) for word in self.rng.choice(patterns).split()]

    def single(self, key: str = "") -> Request:
        request = self.one_of(SINGLE, key)
        return ["TRACE.CALL", *request] if self.rng.random() < 0.1 else request

    def several(self, key: str = "") -> list[Request]:
        return [self.single(key) for _ in range(self.rng.randint(2, 4))]

    def batch(self, key: str = "") -> list[Request]:
        """One request, a pipeline, a transaction or a script."""
        match self.rng.choice(["single", "single", "pipeline", "transaction", "script"]):
            case "single":
                return [self.single(key)]
            case "pipeline":
                return self.several(key)
            case "transaction":
                return transaction(*self.several(key))
            case _:
                return [script(*self.several(key))]


def transaction(*requests: Request) -> list[Request]:
    return [["MULTI"], *requests, ["EXEC"]]


def script(*requests: Request) -> Request:
    return ["EVAL", SCRIPT, 0, *(word for request in requests for word in (len(request), *request))]
