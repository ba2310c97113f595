"""STOCK.TAKE, which examples/ has in C and in Rust."""

from pathlib import Path

from lib.cases import Setup
from lib.checks import expect
from lib.commands import run
from lib.modules.embeddings.builds import EXAMPLES, headers, library
from lib.modules.embeddings.servers import expect_error, start
from lib.servers import Server, in_step

SOURCE_IN_C = EXAMPLES / "stock-c/stock.c"
REPLIES = [("pens 3", 2), ("pens 3", None), ("pens 2", 0), ("missing 1", None)]
ERRORS = {
    "pens": "wrong number of arguments",
    "pens 0": "not a positive integer",
    "pens -1": "not a positive integer",
    "pens many": "not a positive integer",
    "bytes 1": "the stock is not an integer",
    "empty 1": "the stock is not an integer",
    "list 1": "WRONGTYPE",
}


def in_c(setup: Setup) -> str:
    run("cc", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-isystem", headers(), SOURCE_IN_C, "-o", setup.home / "stock.so")
    return check(setup, setup.home / "stock.so")


def in_rust(setup: Setup) -> str:
    return check(setup, library("stock-rust"))


def check(setup: Setup, module: Path) -> str:
    primary = start(setup, "--repl-diskless-sync-delay", 0, "--loadmodule", module)
    replica = start(setup, "--replicaof", "127.0.0.1", primary.port)
    in_step(primary, replica)
    check_replies(primary)
    in_step(primary, replica)
    expect("the replica's stock", replica.call("MGET", "pens", "missing"), [b"0", None])
    return f"{len(REPLIES) + len(ERRORS)} replies are right, and a replica has the writes"


def check_replies(server: Server) -> None:
    server.call("MSET", "pens", 5, "bytes", b"1\0\xff", "empty", "")
    server.call("RPUSH", "list", 1)
    for arguments, error in ERRORS.items():
        expect_error(server.connect().pipeline([["STOCK.TAKE", *arguments.split()]])[0], error)
    for arguments, reply in REPLIES:
        expect(f"STOCK.TAKE {arguments}", server.call("STOCK.TAKE", *arguments.split()), reply)
