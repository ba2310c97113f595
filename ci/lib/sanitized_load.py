"""The load of `ci/sanitize --server`: clients change and read keys of many encodings while the server moves them.

It fails on a wrong reply, and if INFO shows that a part of the server which it is to reach has done nothing.
It runs no script: what only the Lua machine's own stack refers to would look like a leak.
"""

import argparse
import random
import shutil
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from lib.resp import Connection
from lib.servers import Server, exit_on_signals
from lib.waiting import Failed, wait_for

CLIENTS = 4
ROUNDS = 4
TIMEOUT_S = 120
POLL_S = 0.2
# The items of a key after a round. The larger number is beyond the limits of the compact encodings.
SIZES = (0, 3, 20, 150)
# Strings within their entry, in an allocation of their own, too large to move, and shared with replies.
STRING_BYTES = (1, 30, 200, 600, 5_000, 20_000, 300_000)
# From this size on, the allocator grows an allocation in a way of its own.
HUGE_BYTES = 8 << 20

MUST_COUNT = ("active_defrag_hits", "active_defrag_key_hits", "io_threaded_reads_processed", "io_threaded_writes_processed")
MUST_COUNT_IF_COLD = ("flex_spilled_bytes", "flex_reads")

Words = list[object]


@dataclass(frozen=True)
class Kind:
    """A type of collection: the requests that add items to a key, remove them, and list all."""

    add: Callable[[str, list[bytes]], Words]
    # Without it, a key is deleted and written again.
    remove: Callable[[str, list[bytes]], Words] | None
    read: Callable[[str], Words]
    pattern: bytes = b"item:%d"


def pairs(items: list[bytes]) -> Words:
    return [word for item in items for word in (item, item * 3)]


def command(name: str) -> Callable[[str, list[bytes]], Words]:
    return lambda key, items: [name, key, *items]


KINDS = {
    "hash": Kind(lambda key, items: ["HSET", key, *pairs(items)], command("HDEL"), lambda key: ["HKEYS", key]),
    "timed": Kind(
        lambda key, items: ["HSETEX", key, "EX", 9999, "FIELDS", len(items), *pairs(items)],
        command("HDEL"),
        lambda key: ["HKEYS", key],
    ),
    "set": Kind(command("SADD"), command("SREM"), lambda key: ["SMEMBERS", key]),
    "intset": Kind(command("SADD"), command("SREM"), lambda key: ["SMEMBERS", key], b"%d"),
    "zset": Kind(
        lambda key, items: ["ZADD", key, *(word for item in items for word in (len(item), item))],
        command("ZREM"),
        lambda key: ["ZRANGE", key, 0, -1],
    ),
    "list": Kind(command("RPUSH"), None, lambda key: ["LRANGE", key, 0, -1]),
}


@dataclass
class Client:
    """A connection with keys of its own, and what they must hold."""

    connection: Connection
    number: int
    rng: random.Random
    strings: dict[str, bytes] = field(default_factory=dict)
    collections: dict[tuple[str, str], set[bytes]] = field(default_factory=dict)

    def run_round(self) -> None:
        self.check()
        self.change_strings()
        for name in KINDS:
            for index in range(3):
                self.change_collection(name, f"{self.number}:{name}:{index}")

    def change_strings(self) -> None:
        keys = [f"{self.number}:string:{index}" for index in self.rng.sample(range(200), 60)]
        sizes = [*STRING_BYTES, *self.rng.choices(STRING_BYTES[:4], k=40 - len(STRING_BYTES))]
        written = {key: self.rng.randbytes(size) for key, size in zip(keys[:40], sizes, strict=True)}
        self.connection.call("MSET", *(word for pair in written.items() for word in pair))
        self.strings |= written
        for key in keys[35:45]:
            self.connection.call("APPEND", key, b"+" * 100)
            self.connection.call("EXPIRE", key, 9999)
            self.strings[key] = self.strings.get(key, b"") + b"+" * 100
        for key in keys[45:]:
            self.connection.call("UNLINK", key)
            self.strings.pop(key, None)
            self.connection.call("SET", f"{key}:expiring", key * 50, "PX", self.rng.randint(1, 500))

    def change_collection(self, name: str, key: str) -> None:
        kind, old = KINDS[name], self.collections.get((name, key), set())
        new = {kind.pattern % number for number in self.rng.sample(range(300), self.rng.choice(SIZES))}
        if kind.remove is None:
            self.connection.call("DEL", key)
            old = set()
        for request, items in ((kind.add, new - old), (kind.remove, old - new)):
            if request and items:
                self.connection.call(*request(key, sorted(items)))
        self.collections[name, key] = new

    def check(self) -> None:
        found = self.connection.pipeline([["GET", key] for key in self.strings])
        wrong = [key for key, value in zip(self.strings, found, strict=True) if value != self.strings[key]]
        for (name, key), items in self.collections.items():
            if sorted(self.connection.call(*KINDS[name].read(key))) != sorted(items):
                wrong.append(key)
        if wrong:
            raise Failed(f"these keys have other values than were written: {wrong}")


def wait_for_moves(server: Server) -> None:
    """Waits until twice as many keys have moved as there are, which takes a whole pass."""

    def moved_keys() -> int:
        return int(server.fields("stats")["active_defrag_key_hits"])

    goal = moved_keys() + 2 * server.call("DBSIZE")
    wait_for("defragmentation moves all keys", lambda: moved_keys() >= goal, TIMEOUT_S, POLL_S)


def wait_for_zero(server: Server, section: str, name: str) -> None:
    wait_for(f"{name} is 0", lambda: server.fields(section)[name] == "0", TIMEOUT_S, POLL_S)


def run_clients(server: Server) -> None:
    clients = [Client(server.connect(TIMEOUT_S), number, random.Random(number)) for number in range(CLIENTS)]
    with ThreadPoolExecutor(CLIENTS) as pool:
        for _ in range(ROUNDS):
            # The snapshot shares values with the keys that the clients change.
            server.call("BGSAVE")
            list(pool.map(Client.run_round, clients))
            wait_for_zero(server, "persistence", "rdb_bgsave_in_progress")
            wait_for_moves(server)
        list(pool.map(Client.check, clients))


def check_heap(server: Server) -> None:
    """Grows a huge string. If jemalloc holds it, the sanitizer sees nothing of the heap."""
    server.call("SETRANGE", "huge", HUGE_BYTES, "a")
    server.call("SETRANGE", "huge", 3 * HUGE_BYTES, "b")
    if server.call("GETRANGE", "huge", HUGE_BYTES - 1, HUGE_BYTES + 1) != b"\0a\0":
        raise Failed("a string has changed as it grew")
    if server.number("allocator_allocated") > HUGE_BYTES:
        raise Failed("jemalloc holds the data, so this is no build of ci/sanitize")


def check_counters(server: Server, names: tuple[str, ...]) -> None:
    counts = {name: server.number(name) for name in names}
    print(", ".join(f"{name} {count}" for name, count in counts.items()))
    if idle := [name for name, count in counts.items() if not count]:
        raise Failed(f"INFO shows 0 for {', '.join(idle)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cold", action="store_true", help="the program keeps its values cold")
    parser.add_argument("program")
    parser.add_argument("directory", help="is emptied first")
    arguments = parser.parse_args()
    exit_on_signals()
    shutil.rmtree(arguments.directory, ignore_errors=True)
    server = Server("the sanitized server", arguments.program, f"{arguments.directory}/data")
    try:
        run_clients(server)
        check_heap(server)
        check_counters(server, MUST_COUNT + (MUST_COUNT_IF_COLD if arguments.cold else ()))
        # The sanitizer looks for leaks at an orderly end. It cannot follow the table's pointers, so no key may be left.
        server.call("FLUSHALL")
        wait_for_zero(server, "memory", "lazyfree_pending_objects")
        server.shut_down("NOSAVE")
    except (Failed, OSError) as error:
        sys.exit(f"The load has failed: {error}; {server.end_of_log()}")
    finally:
        server.kill()


if __name__ == "__main__":
    main()
