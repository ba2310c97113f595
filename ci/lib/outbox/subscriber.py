"""The page's worker with keyspace notifications in the place of the outbox.

It subscribes at all nodes, so a failover needs no new subscription. It reconnects at once, asks for the primary before
each batch, and keeps its keys while Redis or PostgreSQL is away.
"""

import importlib
import sys
import threading
import time
from contextlib import closing, suppress
from typing import Any

from lib.outbox.nodes import HOSTS, PORT, primary
from lib.resp import Connection, Refused

CHANNEL = b"__keyspace@0__:"


def listen(host: str, pending: list[bytes]) -> None:
    while True:
        with suppress(OSError, Refused), closing(Connection(PORT, host=host)) as server:
            server.call("PSUBSCRIBE", CHANNEL + b"order:*")
            while True:
                pending.append(server.reply()[2].removeprefix(CHANNEL))
        time.sleep(0.05)


def follow(worker: Any, pending: list[bytes]) -> None:
    with worker.psycopg.connect(autocommit=True) as sql:
        while True:
            if keys := pending[:]:
                with worker.redis.from_url(f"redis://{primary()}:{PORT}", socket_timeout=2) as server:
                    worker.copy(server, sql, list(set(keys)))
                del pending[: len(keys)]
            time.sleep(0.05)


def main() -> None:
    pending: list[bytes] = []
    for host in HOSTS:
        threading.Thread(target=listen, args=(host, pending), daemon=True).start()
    # The libraries take long to import, and no event should be missed because of that.
    worker = importlib.import_module("worker")
    while True:
        try:
            follow(worker, pending)
        except (OSError, worker.redis.RedisError, worker.psycopg.OperationalError) as error:
            print("retrying:", error, file=sys.stderr)
            time.sleep(0.1)


if __name__ == "__main__":
    main()
