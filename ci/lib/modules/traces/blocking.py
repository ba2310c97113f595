"""The episodes in which clients are blocked. Each ends all waits that it has begun."""

from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from lib.modules.traces.driver import TIMEOUT_S, Driver, Request, poll, title_of
from lib.modules.traces.writes import (
    NEW_VALUES,
    ON_DATABASES,
    Writes,
    script,
    transaction,
)
from lib.resp import Connection, encode

HAND: Request = ["TRACE.HAND"]
RACE_ROUNDS = 8


@dataclass
class Client:
    connection: Connection
    id: int

    def unblock(self, *how: str) -> Request:
        return ["CLIENT", "UNBLOCK", self.id, *how]

    def kill(self) -> Request:
        return ["CLIENT", "KILL", "ID", self.id]


def some_db(driver: Driver, writes: Writes) -> int:
    """Most often the one that gets the writes."""
    return writes.rng.choice([driver.db, driver.db, 1 - driver.db])


@contextmanager
def connected(driver: Driver, db: int) -> Iterator[Client]:
    with driver.step("a client connects"):
        connection = driver.primary.server.connect(TIMEOUT_S)
        waiter = Client(connection, connection.call("CLIENT", "ID"))
        driver.send(["SELECT", db], client=connection)
    yield waiter
    with driver.step("the client disconnects"):
        connection.close()
        poll("the server has closed the connection", lambda: not driver.primary.server.call("CLIENT", "LIST", "ID", waiter.id))


def begin_wait(driver: Driver, waiter: Client, request: Request) -> None:
    before = driver.primary.status()["waits"]
    waiter.connection.socket.sendall(encode(request))
    poll("the client is blocked", lambda: driver.primary.status()["waits"] > before)


def block(driver: Driver, waiter: Client, request: Request) -> None:
    with driver.step(f"the client sends {title_of([request])}"):
        begin_wait(driver, waiter, request)


def end_wait(driver: Driver, waiter: Client, *requests: Request) -> None:
    with driver.step(title_of(requests).replace(f" {waiter.id}", " ID")):
        driver.send(*requests)
        if waiter.kill() not in requests:
            driver.read_replies(waiter.connection, 1)


def end_in_any_way(driver: Driver, writes: Writes, waiter: Client) -> None:
    """Callbacks may come between the requests of a pipeline, so requests that follow TRACE.HAND are in a transaction."""
    early = writes.rng.choice([waiter.unblock(), waiter.unblock("ERROR"), waiter.kill()])
    ways: list[list[Request]] = [[], [HAND], [early], [early, HAND], transaction(early, HAND), transaction(HAND, early)]
    if requests := writes.rng.choice(ways):
        end_wait(driver, waiter, *requests)


def wait_in_queue(driver: Driver, writes: Writes) -> None:
    with connected(driver, some_db(driver, writes)) as waiter:
        block(driver, waiter, writes.one_of(["TRACE.WAIT N 0 leaves", "TRACE.WAIT N 0 lingers"]))
        end_in_any_way(driver, writes, waiter)
    driver.pipeline(HAND)


def time_out(driver: Driver, writes: Writes) -> None:
    request = writes.one_of(["TRACE.WAIT N 1 leaves", "TRACE.WAIT N 1 lingers", "TRACE.TAKE N 1 0 K"])
    with connected(driver, some_db(driver, writes)) as waiter, driver.step(f"the client sends {title_of([request])}"):
        driver.send(request, client=waiter.connection)
    driver.pipeline(HAND)


def repeat(client: Client, pipelines: Sequence[Sequence[Request]]) -> None:
    for pipeline in pipelines:
        client.connection.pipeline(pipeline)


def race_with_timeouts(driver: Driver, writes: Writes) -> None:
    """Short timeouts are due while slow producers hand out items. Either may win, but no timeout may follow UnblockClient."""
    waiters = [[[["TRACE.WAIT", writes.word("N"), writes.rng.randint(1, 3), "leaves"]] for _ in range(RACE_ROUNDS)] for _ in range(4)]
    pipeline: list[Request] = [["DEBUG", "SLEEP", 0.001], HAND]
    producers = [[pipeline] * RACE_ROUNDS] * 3
    with ExitStack() as stack:
        clients = [stack.enter_context(connected(driver, 0)) for _ in range(len(waiters) + len(producers))]
        with driver.step("timeouts race with TRACE.HAND", only="wait_summary"), ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(repeat, clients, [*waiters, *producers]))


def wait_for_thread(driver: Driver, writes: Writes) -> None:
    """Other requests run before the thread reads its arguments, and would reuse their memory."""
    with connected(driver, some_db(driver, writes)) as waiter:
        block(driver, waiter, writes.one_of(["TRACE.THREAD N K"]))
        driver.pipeline(*writes.batch())
        end_wait(driver, waiter, ["TRACE.RELEASE"])


def wait_for_keys(driver: Driver, writes: Writes) -> None:
    """The flag 1 asks for a callback when a key is deleted."""
    key = writes.rng.choice(["a", "b", "job"])
    with connected(driver, some_db(driver, writes)) as first, connected(driver, some_db(driver, writes)) as second:
        for waiter in (first, second):
            block(driver, waiter, writes.one_of(["TRACE.TAKE N 0 0 K", "TRACE.TAKE N 0 1 K", "TRACE.TAKE N 0 0 K c"], key))
        for _ in range(3):
            driver.pipeline(*writes.rng.choice([writes.batch(key), [writes.one_of([*NEW_VALUES, "RPUSH K N", "DEL K"], key)]]))
        end_in_any_way(driver, writes, first)


def wait_through_change_of_databases(driver: Driver, writes: Writes) -> None:
    """The clients wait for one key, since Redis would signal several in the order of a hash table."""
    key, db = writes.rng.choice(["a", "b"]), writes.rng.randrange(2)
    with connected(driver, db) as first, connected(driver, db) as second:
        for waiter in (first, second):
            block(driver, waiter, writes.one_of(["TRACE.TAKE N 0 0 K", "TRACE.TAKE N 0 1 K"], key))
        driver.pipeline(writes.one_of(NEW_VALUES, key))
        driver.pipeline(writes.one_of(ON_DATABASES))


def may_not_block(driver: Driver, writes: Writes) -> None:
    request = writes.one_of(["TRACE.WAIT N 1 leaves"])
    ways: list[list[Request]] = [transaction(request), [script(request)], [["TRACE.CALL", *request]]]
    driver.pipeline(*writes.rng.choice(ways))
