"""The writes whose outcome is checked, and the record of which were sent and which were confirmed.

A write that REGION WAIT has not confirmed may be lost. So each increment is a transaction that also records its amount,
which is unique, in a set and in a list. The counters must be exactly the sum of the amounts that have survived.
"""

import itertools
import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

from lib.regions.servers import Request, send
from lib.servers import Server

# For each counter, the command that reads it and the one that increments it.
COUNTERS = {
    "GET total": "INCRBY total {}",
    "GET float-total": "INCRBYFLOAT float-total {}",
    "HGET totals field": "HINCRBY totals field {}",
    "ZSCORE scores member": "ZINCRBY scores {} member",
}
# The commands that create, delete and look for an item: a key or an element that is written only once.
ITEMS = [
    *(
        (create, "DEL item:{}", "EXISTS item:{}")
        for create in ("SET item:{} v", "SET item:{} v EX 86400", "INCR item:{}", "HSET item:{} a 1 b 2", "RPUSH item:{} a b")
    ),
    ("SADD members {}", "SREM members {}", "SISMEMBER members {}"),
    ("HINCRBY fields {} 1", "HDEL fields {}", "HEXISTS fields {}"),
]
CREATE, DELETE, EXISTS = range(3)
LOST_INCREMENTS, LOST_ITEMS = "confirmed increments are lost", "confirmed keys or elements are lost"
RETURNED, WRONG_COUNTER = "deleted keys or elements have returned", "a counter is not the sum of its increments"
WRONG_LIST, UNSENT = "the list does not have each increment once", "increments were never sent"


@dataclass
class Record:
    """The numbers of the writes of one kind."""

    sent: set[int] = field(default_factory=set)
    confirmed: set[int] = field(default_factory=set)


@dataclass(frozen=True)
class Write:
    """It has taken effect if the last reply is neither an error, nor nil, nor 0."""

    record: Record
    number: int
    requests: Sequence[Request]


def item_request(number: int, action: int) -> Request:
    return ITEMS[number % len(ITEMS)][action].format(number).split()


def finding(what: str, numbers: set[int]) -> Iterator[tuple[str, str]]:
    if numbers:
        yield what, f"{len(numbers)}, such as {sorted(numbers)[:5]}"


class Ledger:
    """Several threads may draw writes. None may while `findings` runs."""

    def __init__(self) -> None:
        self.increments, self.creations, self.deletions = Record(), Record(), Record()
        self.amounts, self.items = itertools.count(1), itertools.count()

    def draw(self, chance: random.Random) -> Write:
        kinds: list[Callable[[], Write]] = [self.increment, self.creation, lambda: self.deletion(chance)]
        write = chance.choice(kinds)()
        write.record.sent.add(write.number)
        return write

    def increment(self) -> Write:
        amount = next(self.amounts)
        commands = ["MULTI", *COUNTERS.values(), "SADD amounts {}", "RPUSH amount-list {}", "EXEC"]
        return Write(self.increments, amount, [command.format(amount).split() for command in commands])

    def creation(self) -> Write:
        number = next(self.items)
        return Write(self.creations, number, [item_request(number, CREATE)])

    def deletion(self, chance: random.Random) -> Write:
        """Of a recent item, which may be on its way to other regions, or of any, which old files may have."""
        count = len(self.creations.sent)
        number = chance.randint(chance.choice([0, max(count - 30, 0)]), count)
        return Write(self.deletions, number, [item_request(number, DELETE)])

    def findings(self, server: Server) -> dict[str, str]:
        """The checks that fail at this server, with details."""
        return dict([*self.check_counters(server), *self.check_items(server)])

    def check_counters(self, server: Server) -> Iterator[tuple[str, str]]:
        members, listed, *totals = send(server, map(str.split, ["SMEMBERS amounts", "LRANGE amount-list 0 -1", *COUNTERS]))
        amounts = set(map(int, members))
        yield from finding(LOST_INCREMENTS, self.increments.confirmed - amounts)
        yield from finding(UNSENT, amounts - self.increments.sent)
        if sorted(listed) != sorted(members):
            yield WRONG_LIST, f"{len(listed)} entries for {len(members)} increments"
        if any(float(total or 0) != sum(amounts) for total in totals):
            yield WRONG_COUNTER, f"{dict(zip(COUNTERS, totals, strict=True))} instead of {sum(amounts)}"

    def check_items(self, server: Server) -> Iterator[tuple[str, str]]:
        numbers = sorted(self.creations.sent)
        present = set(itertools.compress(numbers, send(server, (item_request(number, EXISTS) for number in numbers))))
        yield from finding(RETURNED, present & self.deletions.confirmed)
        yield from finding(LOST_ITEMS, self.creations.confirmed - self.deletions.sent - present)
