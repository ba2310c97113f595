"""A client for each server, which writes whenever that server takes writes: also at a primary that has been replaced."""

import random
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from typing import Any

from lib.regions.ledger import Ledger, Write
from lib.regions.servers import TIMEOUT_S, Request
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.waiting import POLL_S, Failed, wait_for

PAUSE_S, RETRY_S = 0.05, 0.2
REPLY_TIMEOUT_S = 10
# The timeout of REGION WAIT grows with each unconfirmed write, so that writes are confirmed on a slow machine too.
WAIT_MS, WAIT_MS_PER_WRITE, MAX_WAIT_MS = 100, 15, 5000
WRITES_PER_WAIT = 4
# These commands conflict on a few keys. Nothing is expected of their outcome but that all servers agree on it.
CONFLICTS = {
    "string": "SET {k} {n}; SET {k} {e} PX {ms}; SET {k} {n} KEEPTTL; SETNX {k} {n}; APPEND {k} {n}; SETBIT {k} {n} 1; MSET {k} 1 {o} 2",
    "counter": "INCR {k}; DECRBY {k} {n}; INCR {k}; INCRBYFLOAT {k} 0.{n}; SET {k} {n}; GETDEL {k}",
    "bitmap": "SETBIT {k} {n} 1; SETBIT {k} {n} 0; SETBIT {k} {ms} 1; BITFIELD {k} INCRBY u1 {n} 1; BITFIELD {k} INCRBY u8 {n} 1",
    "hash": "HSET {k} {e} {n}; HSET {k} {e} {long}; HINCRBY {k} {e} {n}; HDEL {k} {e}; HPEXPIRE {k} {ms} FIELDS 1 {e}; "
    "HEXPIRE {k} 86400 FIELDS 1 {e}; HPERSIST {k} FIELDS 1 {e}",
    "set": "SADD {k} {e} {n}; SADD {k} {long}; SREM {k} {e}; SPOP {k}; SMOVE {k} {o} {e}; SUNIONSTORE {k} {k} {o}",
    "zset": "ZADD {k} {n} {e}; ZADD {k} GT {n} {long}; ZINCRBY {k} 0.{n} {e}; ZREM {k} {e}; ZPOPMIN {k}; ZREMRANGEBYSCORE {k} 0 {n}; "
    "ZADD {k} GT {n} {e}; ZADD {k} LT {n} {e}",
    "list": "RPUSH {k} {e} {n}; LPUSH {k} {e}; LPOP {k}; LINSERT {k} AFTER {e} {n}; LSET {k} 0 {n}; LREM {k} 1 {e}; LTRIM {k} 0 9; "
    "LMOVE {k} {o} LEFT RIGHT",
    "hyperloglog": "PFADD {k} {n}; PFADD {k} {e}; PFMERGE {k} {o}; PFCOUNT {k}",
    "stream": "XADD {k} * {e} {n}; XADD {k} MAXLEN 9 * {e} {n}; XTRIM {k} MAXLEN 3; XGROUP CREATE {k} group 0 MKSTREAM; "
    "XREADGROUP GROUP group {e} COUNT 2 STREAMS {k} >; XAUTOCLAIM {k} group {e} 0 0; XGROUP DELCONSUMER {k} group {e}",
    "json": "JSON.SET {k} $ [{n}]; JSON.ARRAPPEND {k} $ {n}",
}
FOR_ANY_TYPE = "DEL {k}; UNLINK {k}; PEXPIRE {k} {ms}; EXPIRE {k} 86400; PERSIST {k}; RENAME {k} {o}; COPY {k} {o} REPLACE"


def conflicting_request(chance: random.Random) -> Request:
    family = chance.choice(list(CONFLICTS))
    command = chance.choice((FOR_ANY_TYPE if chance.random() < 0.15 else CONFLICTS[family]).split(";"))
    key, other = chance.sample([f"{family}:1", f"{family}:2", f"{family}:3", f"mixed:{chance.randrange(4)}"], 2)
    element = chance.choice("abcd")
    return command.format(k=key, o=other, e=element, long=element * 200, n=chance.randrange(100), ms=chance.randint(1, 2000)).split()


def has_taken_effect(write: Write, replies: Sequence[Any]) -> bool:
    """Raises Refused if the server takes no writes now."""
    if isinstance(last := replies[-1], Refused):
        raise last
    if isinstance(last, list) and any(isinstance(reply, Refused) for reply in last):
        raise Failed(f"{write.requests} gets {last}")
    return bool(last)


class Client:
    """A write counts as confirmed when `peers` regions have it."""

    def __init__(self, server: Server, ledger: Ledger, seed: float, peers: int) -> None:
        self.server, self.ledger, self.chance, self.peers = server, ledger, random.Random(seed), peers

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(RETRY_S):
            with suppress(OSError, Refused), closing(self.server.connect(REPLY_TIMEOUT_S)) as connection:
                if connection.call("ROLE")[0] == b"master":
                    self.write_until_error(connection, stop)

    def write_until_error(self, connection: Connection, stop: threading.Event) -> None:
        """After an error the server may have lost its role and its last writes, so no later REGION WAIT confirms them."""
        unconfirmed: list[Write] = []
        while not stop.wait(PAUSE_S):
            unconfirmed += self.write_some(connection)
            timeout_ms = min(WAIT_MS + WAIT_MS_PER_WRITE * len(unconfirmed), MAX_WAIT_MS)
            if connection.call("REGION", "WAIT", self.peers, timeout_ms) >= self.peers:
                for write in unconfirmed:
                    write.record.confirmed.add(write.number)
                unconfirmed.clear()

    def write_some(self, connection: Connection) -> Iterator[Write]:
        connection.pipeline([conflicting_request(self.chance) for _ in range(3 * WRITES_PER_WAIT)])
        for _ in range(WRITES_PER_WAIT):
            write = self.ledger.draw(self.chance)
            if has_taken_effect(write, connection.pipeline(write.requests)):
                yield write


@contextmanager
def running(clients: Sequence[Callable[[threading.Event], None]]) -> Iterator[None]:
    """Each client runs in a thread until its event is set, at the end of the block. What it has raised is raised then."""
    stop = threading.Event()
    with ThreadPoolExecutor(len(clients)) as pool:
        runs = [pool.submit(client, stop) for client in clients]
        try:
            yield
        finally:
            stop.set()
    for run in runs:
        run.result()


def writing(servers: Sequence[Server], ledger: Ledger, chance: random.Random, peers: int = 1) -> AbstractContextManager[None]:
    return running([Client(server, ledger, chance.random(), peers).run for server in servers])


def advance(ledger: Ledger, writes: int) -> None:
    """Waits until more writes of each kind are confirmed."""
    goals = [(it, len(it.confirmed) + writes) for it in (ledger.increments, ledger.creations, ledger.deletions)]
    wait_for("writes are confirmed", lambda: all(len(it.confirmed) >= goal for it, goal in goals), TIMEOUT_S, POLL_S)
