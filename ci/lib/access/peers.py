"""Shared users and triggers beside Redis and Valkey, which know neither."""

import shutil
from pathlib import Path

from lib.access.servers import (
    RIGHTS,
    SECRET,
    SHARED,
    USER,
    expect_only_hashes,
    expect_trigger_refusal,
    login,
    start_server,
)
from lib.benchmarks.features import TRIGGER
from lib.cases import Setup
from lib.checks import expect
from lib.programs import installed
from lib.servers import Server, in_step
from lib.waiting import POLL_S, Failed, wait_for

PEERS = ["redis7", "redis88", "valkey9"]


def program_of(peer: str) -> str:
    if not (program := installed().get(peer)):
        raise Failed(f"{peer} is not installed")
    return program


def change_users(primary: Server) -> None:
    """Makes each kind of note, also in a transaction. The counter shows that a reader has gone past them."""
    primary.call("ACL", "SETUSER", "gone", "on", f">{SECRET}", "db=1", "(+get ~other:*)")
    primary.call("ACL", "DELUSER", "gone")
    for request in [["MULTI"], ["ACL", "SETUSER", USER, *RIGHTS, f">{SECRET}"], ["INCR", "changes"], ["EXEC"]]:
        primary.call(*request)


def expect_content(server: Server, primary: Server, has_users: bool) -> None:
    expect(f"the counter at {server.name}", server.call("GET", "changes"), primary.call("GET", "changes"))
    expect(f"the users of {server.name}", server.call("ACL", "USERS"), [USER.encode(), b"default"] if has_users else [b"default"])
    expect(f"a login at {server.name}", login(server, SECRET), "OK" if has_users else "WRONGPASS")


def load_copies(setup: Setup, primary: Server, peer: str, name: str, appendonly: str) -> None:
    """Seawall loads a copy too, which shows that the file has the users."""
    for reader, program, options in [(peer, program_of(peer), ()), ("seawall", setup.ours, ("--acl-shared", "yes"))]:
        shutil.copytree(primary.home, setup.home / f"{reader}-{name}", ignore=shutil.ignore_patterns("temp-*"))
        server = start_server(setup, f"{reader}-{name}", "--appendonly", appendonly, *options, program=program)
        expect_content(server, primary, has_users=bool(options))


def rewrite_aof(primary: Server, preamble: str) -> None:
    primary.set("aof-use-rdb-preamble", preamble)
    primary.call("BGREWRITEAOF")
    wait_for("the rewrite has ended", lambda: not primary.is_saving())
    wait_for("the old files are removed", lambda: len(list(Path(primary.home).glob("appendonlydir/*.[0-9].*"))) == 2)


def follow(setup: Setup, primary: Server, peer: str) -> None:
    replica = start_server(setup, peer, "--replicaof", "127.0.0.1", str(primary.port), program=program_of(peer))
    in_step(primary, replica)
    change_users(primary)
    in_step(primary, replica)
    expect_content(replica, primary, has_users=False)
    expect("full resyncs, and errors of applied commands", (primary.info("sync_full"), replica.info("unexpected_error_replies")), ("1", "0"))


def follow_and_load(setup: Setup, peer: str) -> str:
    primary = start_server(setup, "primary", *SHARED, "--appendfsync", "always")
    change_users(primary)
    follow(setup, primary, peer)
    load_copies(setup, primary, peer, "aof", "yes")
    for preamble in ["yes", "no"]:
        rewrite_aof(primary, preamble)
        load_copies(setup, primary, peer, f"aof-preamble-{preamble}", "yes")
    primary.call("SAVE")
    load_copies(setup, primary, peer, "rdb", "no")
    expect_only_hashes(setup.home, SECRET)
    return "it follows, and loads the RDB file and three forms of AOF, without the users"


def refuse_trigger(primary: Server, replica: Server) -> None:
    replica.follow(primary.port)
    in_step(primary, replica)
    expect_trigger_refusal("FUNCTION LOAD with a foreign replica", primary.reply_to("FUNCTION", "LOAD", TRIGGER))
    expect("the libraries after the refusal", primary.call("FUNCTION", "LIST"), [])
    replica.call("REPLICAOF", "NO", "ONE")
    wait_for("the replica has gone", lambda: primary.info("connected_slaves") == "0")


def refuse_replica(primary: Server, replica: Server) -> None:
    primary.call("FUNCTION", "LOAD", TRIGGER)
    primary.call("HSET", "order:1", "state", "paid")
    replica.follow(primary.port)
    wait_for("the replica's log names the reason", lambda: "trigger" in Path(replica.log).read_text(), pause=POLL_S)
    expect("the link and the keys of the refused replica", (replica.link_up(), replica.call("DBSIZE")), (False, 0))


def exclude_triggers(setup: Setup, peer: str) -> str:
    primary, replica = start_server(setup, "primary"), start_server(setup, peer, program=program_of(peer))
    refuse_trigger(primary, replica)
    refuse_replica(primary, replica)
    primary.call("FUNCTION", "DELETE", "orders")
    in_step(primary, replica)
    expect("the outbox at the replica", replica.call("XLEN", "outbox"), 1)
    return "the later one is refused, and the replica follows once the library is deleted"
