"""What a module hands to a waiting client arrives once, whatever else happens to that client's wait."""

import itertools
import random
import threading
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.modules.catalog import build, start
from lib.resp import Connection, encode
from lib.servers import Server
from lib.waiting import Failed, wait_for

PRODUCERS, CONSUMERS = 3, 12
TIMEOUTS_MS = (1, 2, 3)
STALL_US = 300
PUSHES_PER_PIPELINE = 4
LOAD_TIMEOUT_S = 300


class Exchange:
    """Producers, and consumers that stay connected."""

    def __init__(self, server: Server) -> None:
        self.server, self.items = server, itertools.count(1)
        self.stop = threading.Event()
        self.consumer_ids: set[int] = set()
        # Each item, with the ID of its client.
        self.handed: list[tuple[int, int]] = []
        self.received: list[tuple[int, int]] = []
        self.timeouts: list[None] = []

    def produce(self) -> None:
        connection = self.server.connect()
        while not self.stop.is_set():
            items = list(itertools.islice(self.items, PUSHES_PER_PIPELINE))
            replies = connection.pipeline([words for item in items for words in (["QUEUE.STALL", STALL_US], ["QUEUE.PUSH", item])])
            self.handed += [(item, client) for item, client in zip(items, replies[1::2], strict=True) if client]

    def consume(self) -> None:
        connection = self.server.connect()
        self.consumer_ids.add(client := connection.call("CLIENT", "ID"))
        while not self.stop.is_set():
            if (item := connection.call("QUEUE.POP", random.choice(TIMEOUTS_MS))) is None:
                self.timeouts.append(None)
            else:
                self.received.append((int(item), client))

    def run(self, items: int, disturbers: Sequence[Callable[["Exchange"], None]]) -> None:
        clients = [*[Exchange.consume] * CONSUMERS, *[Exchange.produce] * PRODUCERS, *disturbers]
        with ThreadPoolExecutor(len(clients)) as pool:
            tasks = [pool.submit(client, self) for client in clients]
            try:
                wait_for(f"{items} items are handed over", lambda: len(self.handed) >= items or any(it.done() for it in tasks), LOAD_TIMEOUT_S, 0.1)
            finally:
                self.stop.set()
        for task in tasks:
            task.result()

    def expect_each_once(self) -> int:
        handed, received = Counter(it for it in self.handed if it[1] in self.consumer_ids), Counter(self.received)
        lost, doubled = (handed - received).total(), (received - handed).total()
        require(not lost and not doubled, f"of {handed.total()} items, {lost} are lost, and {doubled} came twice or to another client")
        return handed.total()


def leave_while_waiting(exchange: Exchange) -> None:
    while not exchange.stop.wait(0.002):
        with closing(exchange.server.connect()) as connection:
            connection.socket.sendall(encode(["QUEUE.POP", random.choice([0, *TIMEOUTS_MS])]))
            exchange.stop.wait(random.uniform(0, 0.002))


def pause_writes(exchange: Exchange) -> None:
    connection = exchange.server.connect()
    while not exchange.stop.wait(0.01):
        connection.pipeline([["QUEUE.STALL", STALL_US], ["CLIENT", "PAUSE", 1000, "WRITE"]])
        exchange.stop.wait(0.005)
        connection.call("CLIENT", "UNPAUSE")


def expect_no_leftovers(server: Server) -> int:
    """Returns the number of waiters that have disconnected."""
    wait_for("no client waits, and all items are freed", lambda: (counts := server.call("QUEUE.COUNTS"))[:2] == [0, 0] or str(counts))
    *_, late_timeouts, disconnects = server.call("QUEUE.COUNTS")
    expect("the timeouts that came after UnblockClient", late_timeouts, 0)
    return int(disconnects)


def under_load(setup: Setup, items: int, disturbers: Sequence[Callable[[Exchange], None]] = ()) -> str:
    exchange = Exchange(start(setup, "server", build(setup, "queue")))
    exchange.run(items, disturbers)
    count, disconnects = exchange.expect_each_once(), expect_no_leftovers(exchange.server)
    require(exchange.timeouts, "no wait has timed out")
    require(disconnects or leave_while_waiting not in disturbers, "no waiter has disconnected")
    return f"none of {count} items is lost or doubled, beside {len(exchange.timeouts)} timeouts and {disconnects} disconnects"


def start_waiter(server: Server) -> Connection:
    waiter = server.connect()
    waiter.socket.sendall(encode(["QUEUE.POP", 200]))
    wait_for("the client waits", lambda: server.call("QUEUE.COUNTS")[0] or waiter.has_input())
    return waiter


def overdue(setup: Setup, requests: Sequence[str]) -> str:
    """The waiter's timeout becomes due during the requests. The server may also have reported it before the push."""
    server = start(setup, "server", build(setup, "queue"))
    for attempt in range(1, 11):
        waiter = start_waiter(server)
        is_handed = server.connect().pipeline([text.split() for text in requests])[requests.index("QUEUE.PUSH item")]
        expect("the waiter's reply", waiter.reply(), b"item" if is_handed else None)
        if is_handed:
            expect_no_leftovers(server)
            return f"the client gets the item, at attempt {attempt}"
    raise Failed("the wait has always timed out before the push")


CASES: dict[str, Case] = {
    "timeouts": partial(under_load, items=15_000),
    "disconnects": partial(under_load, items=3000, disturbers=[leave_while_waiting] * 2),
    "pauses": partial(under_load, items=3000, disturbers=[pause_writes]),
    "slow-command": partial(overdue, requests=["QUEUE.PUSH item", "QUEUE.STALL 400000"]),
    "paused-reply": partial(overdue, requests=["QUEUE.PUSH item", "CLIENT PAUSE 500 WRITE"]),
}
