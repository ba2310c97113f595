"""A primary propagates what a module has not: expiry times, and the creation and deletion of keys."""

import re
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, expect_in, require
from lib.modules.catalog import log_of, peer_program
from lib.modules.steps import (
    SKIPPED_FIELD,
    TRUST,
    Copies,
    Hold,
    build_steps,
    send,
    steps,
)
from lib.resp import encode
from lib.servers import Server
from lib.topologies.group import start_group
from lib.waiting import POLL_S, wait_for

HOUR_MS = 3_600_000
# Each has the commands that prepare its keys, and then the module's steps. The keys `k` and `other` are renamed for each.
Writes = Mapping[str, Sequence[str]]
EXPIRIES: Writes = {
    "SetExpire": ["SET k 1", f"expire k {HOUR_MS}"],
    "no expiry": ["SET k 1 EX 3600", "expire k -1"],
    "two expiries": ["SET k 1", f"expire k {HOUR_MS}, expire k {2 * HOUR_MS}"],
    "EXPIRE": ["SET k 1", "call EXPIRE k 3600"],
    "PERSIST": ["SET k 1 EX 3600", "call PERSIST k"],
    "GETEX": ["SET k 1", "call GETEX k EX 3600"],
    "SET with the same value": ["SET k 1", "call SET k 1 EX 3600"],
    "HEXPIRE": ["HSET k f 1 g 2", "call HEXPIRE k 3600 FIELDS 1 f"],
    "HPERSIST": ["HSET k f 1", "HEXPIRE k 3600 FIELDS 1 f", "call HPERSIST k FIELDS 1 f"],
    "after Replicate": [f"set k 1, expire k {HOUR_MS}, replicate SET k 1 PX {HOUR_MS}"],
}
CREATIONS: Writes = {
    "string": ["set k 1"],
    "list": ["push k 1, push k 2"],
    "hash": ["hset k f 1"],
    "sorted set": ["zadd k m"],
    "typed": ["typed k 1"],
    "with an expiry": [f"typed k 1, expire k {HOUR_MS}"],
    "with a field's expiry": ["hset k f 1, call HEXPIRE k 3600 FIELDS 1 f"],
    "XADD": ["call XADD k * f 1"],
    "another database": ["select 1, set k 1"],
    "beside a replicated key": ["set k 1, call! SET other 1"],
    "then replicated elsewhere": ["set k 1, replicate SET other 1, set other 1"],
    "COPY": ["SET other 1", "call COPY other k"],
    "then a replicated RENAME": ["push k 1, call! RENAME k other"],
    "an expiry, then a replicated RENAME": [f"call! SET k 1, expire k {HOUR_MS}, call! RENAME k other"],
    "in place of a deleted one": ["SET k 1", "delete k, push k 1"],
}
DELETIONS: Writes = {
    "DeleteKey": ["SET k 1", "delete k"],
    "DEL": ["MSET k 1 other 2", "call DEL k other"],
    "last element": ["RPUSH k 1", "pop k"],
    "RENAME": ["SET k 1 EX 3600", "call RENAME k other"],
    "RENAME over a key": ["MSET k 1 other 2", "call RENAME k other"],
    "RENAME there and back": ["MSET k 1 other 2", "call RENAME k other, call RENAME other k"],
    "MOVE": ["SET k 1", "call MOVE k 1"],
    "expiry in the past": ["SET k 1", "call PEXPIREAT k 1"],
    "created and deleted": ["set k 1, delete k"],
}
# The module has replicated these, so anything more would apply them twice.
REPLICATED: Writes = {
    "Replicate": ["push k 1, replicate RPUSH k 1"],
    "Replicate first": ["replicate RPUSH k 1, push k 1"],
    "a replicated call": ["call! RPUSH k 1"],
    "a counter": ["call INCR k, replicate INCR k"],
    "deleted and created": ["RPUSH k 0", "delete k, push k 1, replicate DEL k, replicate RPUSH k 1"],
}
# Only a command can replicate itself, or block.
VERBATIM: Writes = {
    "SetExpire": [f"typed k 1, expire k {HOUR_MS}, verbatim"],
    "ReplicateVerbatim first": [f"verbatim, push k 1, expire k {HOUR_MS}"],
    "SET": ["call SET k 1 EX 3600, verbatim"],
    "EXPIRE": ["SET k 1", "call EXPIRE k 3600, verbatim"],
    "HEXPIRE": ["hset k f 1, call HEXPIRE k 3600 FIELDS 1 f, verbatim"],
    "HSETEX": ["call HSETEX k EX 3600 FIELDS 1 f 1, verbatim"],
    "a key that it does not declare": [f"push other 1, expire other {HOUR_MS}, verbatim"],
    "renamed afterwards": [f"set k 1, expire k {HOUR_MS}, call RENAME k other, verbatim"],
    "renamed with a field": ["SET other 1", "hset k f 1, call HEXPIRE k 3600 FIELDS 1 f, call RENAME k other, verbatim"],
    "in a transaction": ["MULTI", f"push k 1, expire k {HOUR_MS}, verbatim", "RPUSH k 2", "EXEC"],
}
DEFERRED: Writes = {
    "command, then reply": ["push k 1, reply, replicate RPUSH k 1"],
    "command, then thread": ["push k 1, thread, replicate RPUSH k 1"],
    "thread, then reply": ["thread, push k 1, reply, replicate RPUSH k 1"],
    "never replicated": ["push k 1, reply, call PING"],
    "with an expiry": [f"push k 1, expire k {HOUR_MS}, reply, replicate RPUSH k 1"],
}
UNREPLICATED = {**EXPIRIES, **CREATIONS, **DELETIONS, **REPLICATED}
ALL_OF_COMMANDS = UNREPLICATED | {f"verbatim {name}": texts for name, texts in VERBATIM.items()}
COMMANDS_MEANWHILE = ["RPUSH k 2", "EXPIRE k 3600", "DEL k", "RENAME k other", "MOVE k 1"]
# The module writes in one batch, and replicates that write in an earlier or a later one.
APART_IN_TIMER = {
    "early": "verbatim, timer 20, push {key} 1, call INCR done",
    "late": "push {key} 1, timer 20, replicate RPUSH {key} 1, call! INCR done",
}
APART_IN_THREADS = {
    "early": "verbatim, thread, call INCR {key}, call INCR done",
    "late": "thread, call INCR {key}, call INCR done, reply, verbatim",
}
NEW_KEYS, CLIENTS = 20, 4
# The step after which the others run, or "" for the command itself.
PLACES = {"command": "", "timer": "timer, ", "event": "event, ", "thread": "thread, ", "reply": "reply, "}
KEY_READS = {b"string": "GET {}", b"list": "LRANGE {} 0 -1", b"hash": "HPEXPIRETIME {} FIELDS 2 f g", b"zset": "ZRANGE {} 0 -1"}
KEY_READS |= {b"stream": "XRANGE {} - +", b"steps-int": "STEPS.GET {}"}


def contents(server: Server) -> dict[str, object]:
    """The value and the expiry times of each key in the first two databases."""
    found: dict[str, object] = {}
    for db in (1, 0):
        server.call("SELECT", db)
        for key in server.call("KEYS", "*"):
            read = KEY_READS[server.call("TYPE", key).encode()].format(key.decode())
            found[f"{db}/{key.decode()}"] = server.call(*read.split()), server.call("PEXPIRETIME", key)
    return found


def expect_contents(what: str, seen: Mapping[str, object], expected: Mapping[str, object]) -> None:
    keys = sorted(key for key in seen.keys() | expected.keys() if seen.get(key) != expected.get(key))
    differences = [f"{key} is {seen.get(key)}, not {expected.get(key)}" for key in keys]
    require(not differences, f"{what} has {len(keys)} other keys than the primary: {'; '.join(differences[:8])}")


def write(server: Server, name: str, texts: Sequence[str], place: str) -> None:
    """Returns when the steps have run. The names of the keys tell which write has made them."""
    prefix, connection = re.sub(r"\W+", "-", name), server.connect()
    for text in texts:
        text = re.sub(r"\b(k|other)\b", rf"{prefix}:\1", text)
        is_command = text[0].isupper()
        connection.call(*(text.split() if is_command else ["STEPS.RUN", f"{prefix}:k", *f"{place}{text}, call! PUBLISH done 1".split(", ")]))


def run_writes(server: Server, writes: Writes, place: str) -> None:
    listener = server.connect()
    listener.call("SUBSCRIBE", "done")
    for name, texts in writes.items():
        write(server, name, texts, place)
        if place == PLACES["event"]:
            send(server, "SADD event 1", "DEL event")
        listener.reply()


def same_everywhere(setup: Setup, writes: Writes, place: str = "", replica_program: Callable[[], str] = str) -> str:
    copies = Copies(setup, build_steps(setup, "typed"), replica_program=replica_program())
    with copies.lagging():
        run_writes(copies.primary, writes, place)
    expected = contents(copies.primary)
    require(len(expected) >= len(writes) // 2, f"the primary has only {expected}")
    expect_contents("the replica", contents(copies.replica), expected)
    expect_contents("the AOF", contents(copies.replayed()), expected)
    return f"the replica and the AOF have the primary's keys and expiry times after {len(writes)} kinds of writes"


def changed_while_deferred(setup: Setup, command: str) -> str:
    """Another client sends the command while the new key waits for the end of the module's command."""
    copies = Copies(setup, build_steps(setup))
    hold, blocked = Hold(setup, copies.primary), copies.primary.connect()
    blocked.socket.sendall(encode(steps("push k 1, reply, call PING")))
    hold.wait_until_reached()
    send(copies.primary, command)
    hold.release()
    blocked.reply()
    copies.catch_up()
    expected = contents(copies.primary)
    for server in copies.each():
        expect_contents(server.name, contents(server), expected)
    return f"the replica and the AOF have the primary's keys after {command}"


def expect_equal_copies(copies: Copies, writes: int) -> None:
    """Each server increments its own key `done` after each write, which may come long after the command."""
    wait_until_done(copies.primary, writes)
    copies.catch_up()
    expected = contents(copies.primary)
    for server in copies.each():
        wait_until_done(server, writes)
        expect_contents(server.name, contents(server), expected)


def wait_until_done(server: Server, writes: int) -> None:
    wait_for(f"{server.name} has made {writes} writes", lambda: int(server.call("GET", "done")) >= writes)


def apart_in_timer(setup: Setup, text: str) -> str:
    copies = Copies(setup, build_steps(setup))
    send(copies.primary, "SET done 0", *(text.format(key=key) for key in range(NEW_KEYS)))
    expect_equal_copies(copies, NEW_KEYS)
    return f"none of {NEW_KEYS} writes is doubled"


def send_together(setup: Setup, primary: Server, text: str) -> None:
    """All clients are blocked before any of their threads goes on."""
    hold, clients = Hold(setup, primary), [primary.connect() for _ in range(CLIENTS)]
    for client in clients:
        client.socket.sendall(encode(steps(text)))
    wait_for("all clients are blocked", lambda: primary.number("blocked_clients") == CLIENTS)
    hold.release()
    expect("the replies", [client.reply() for client in clients], ["OK"] * CLIENTS)


def apart_in_threads(setup: Setup, text: str) -> str:
    """The command does not declare the key."""
    copies = Copies(setup, build_steps(setup))
    send(copies.primary, "SET done 0")
    for key in range(NEW_KEYS):
        send_together(setup, copies.primary, text.format(key=key))
    expect_equal_copies(copies, NEW_KEYS * CLIENTS)
    return f"none of the writes of {CLIENTS} clients to {NEW_KEYS} new keys is lost or doubled"


def kept_local(setup: Setup, text: str, replica_program: Callable[[], str] = str) -> str:
    copies = Copies(setup, build_steps(setup, "typed", "unsaved"), replica_program=replica_program())
    send(copies.primary, text, "SET after 1")
    expect("the primary's keys", copies.primary.call("DBSIZE"), 2)
    copies.catch_up()
    for server in copies.each():
        expect(f"the keys and skipped commands of {server.name}", [server.call("KEYS", "*"), server.info(SKIPPED_FIELD)], [[b"after"], "0"])
    return "the key stays on the primary"


def turned_off(setup: Setup) -> str:
    copies = Copies(setup, build_steps(setup), "--propagate-module-keys", "no")
    send(copies.primary, "MSET kept 1 lasting 1", f"set k 1, delete kept, expire lasting {HOUR_MS}")
    copies.catch_up()
    expect("the replica's data", contents(copies.replica), {"0/kept": (b"1", -1), "0/lasting": (b"1", -1)})
    return "with propagate-module-keys no, the replica gets only what the module replicates"


def expect_skipped(server: Server) -> None:
    expect(f"the write after the failing command at {server.name}", server.call("GET", "after"), b"1")
    expect(f"{SKIPPED_FIELD} at {server.name}", server.info(SKIPPED_FIELD), "1")
    expect_in(f"the log of {server.name}", log_of(server).lower(), "rename")


def failing_command(setup: Setup) -> str:
    """The module changes a key that exists, which the server does not propagate, and so a later command fails."""
    copies = Copies(setup, build_steps(setup))
    send(copies.primary, "RPUSH k 1", "push k 2", "LPOP k", "RENAME k renamed", "SET after 1")
    copies.catch_up()
    for server in copies.each():
        expect_skipped(server)
    return "the replica and the replay skip it, log it and count it"


def failing_in_group(setup: Setup) -> str:
    group = start_group(setup, *build_steps(setup).options(), *TRUST)
    primary, follower, _ = group.primary_first()
    primary.call(*steps("replicate RENAME absent renamed"))
    wait_for("a follower reports the entry", lambda: "cannot be applied" in log_of(follower) or follower.end_of_log(), pause=POLL_S)
    return "a member does not skip a command that fails"


CASES: dict[str, Case] = {
    **{name: partial(same_everywhere, writes=UNREPLICATED, place=place) for name, place in PLACES.items()},
    "verbatim": partial(same_everywhere, writes=VERBATIM),
    "deferred": partial(same_everywhere, writes=DEFERRED),
    **{f"meanwhile/{it.split()[0].lower()}": partial(changed_while_deferred, command=it) for it in COMMANDS_MEANWHILE},
    "to-redis": partial(same_everywhere, writes=ALL_OF_COMMANDS, replica_program=peer_program),
    **{f"apart/timer/{name}": partial(apart_in_timer, text=text) for name, text in APART_IN_TIMER.items()},
    **{f"apart/threads/{name}": partial(apart_in_threads, text=text) for name, text in APART_IN_THREADS.items()},
    "local/call": partial(kept_local, text="call!AR SET k 1"),
    "local/unsaved": partial(kept_local, text="typed k 1", replica_program=peer_program),
    "off": turned_off,
    "failing/skipped": failing_command,
    "failing/group": failing_in_group,
}
