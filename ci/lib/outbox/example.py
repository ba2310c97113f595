"""Follows the page's example at one server, and gives its worker awkward data."""

import random
from pathlib import Path

from lib.manual.main import PORT, run_and_compare
from lib.outbox.page import FEED, Data, Postgres, blocks, is_drained, running_postgres
from lib.ports import free_port
from lib.resp import Connection
from lib.waiting import Failed, wait_for

AWKWARD = {
    b"order:": b"",
    b"order:" + bytes(range(256)): bytes(range(256)),
    # This key does not compress, and so is too long for a B-tree of PostgreSQL.
    b"order:" + random.Random(1).randbytes(20_000): b"\0" * 1_000_000,
}


def check_example(home: Path) -> None:
    _, usage, clean_up = blocks("sh")
    port = free_port()
    with running_postgres(home) as postgres:
        run_and_compare(postgres.shell, PORT.sub(str(port), usage), ["...", *blocks("text")[0].splitlines()])
        check_awkward_data(Connection(port), postgres)
        check_repair(Connection(port), postgres)
        postgres.shell.run(clean_up)
        if Path(postgres.host).exists():
            raise Failed("the page's last commands have not removed PostgreSQL's directory")
    print("The example prints what the page says, copies awkward data, and repairs the table.", flush=True)


def check_awkward_data(server: Connection, postgres: Postgres) -> None:
    server.pipeline([("SET", *pair) for pair in AWKWARD.items()])
    server.call("RENAME", "order:1", "archived:1")
    server.call("HSET", "hash", "field", "value")
    server.call("RENAME", "hash", "order:3")
    expect_rows(server, postgres, AWKWARD, "awkward data")


def check_repair(server: Connection, postgres: Postgres) -> None:
    """No entry names the keys that these commands take away or bring back."""
    server.call("SWAPDB", 0, 1)
    expect_rows(server, postgres, {}, "SWAPDB")
    server.call("SWAPDB", 0, 1)
    expect_rows(server, postgres, AWKWARD, "a second SWAPDB")
    server.call("FLUSHALL")
    expect_rows(server, postgres, {}, "FLUSHALL")


def expect_rows(server: Connection, postgres: Postgres, expected: Data, after: str) -> None:
    wait_for(f"the worker catches up after {after}", lambda: is_drained(server.call("XINFO", "GROUPS", FEED)))
    if (rows := postgres.rows()) != expected:
        raise Failed(f"the table is wrong after {after}. Its keys begin with {[key[:20] for key in rows]}")
