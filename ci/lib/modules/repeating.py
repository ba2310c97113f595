"""Replicas, the AOF and members of a group repeat a module's command that reads the clock, or that blocks."""

import re
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.modules.catalog import start, start_replica
from lib.modules.persistence import AOF, wait_for_snapshots
from lib.modules.steps import TRUST, Copies, Hold, build_steps, now_ms, request, send
from lib.modules.under_way import OBSERVATION_S
from lib.servers import Server, in_step
from lib.topologies.group import start_group
from lib.usage import peak_resident_bytes

LEASE_MS = 660_000
SHORT_TTL_MS = 1000
# The steps store a reply in the key of this name. Its last number is the present, a lease's end, or what is left of a lease.
PRESENT = {"time": "store time TIME", "id": "store id XADD stream * f 1"}
ENDS = {
    "expire": f"set a 1, call PEXPIRE a {LEASE_MS}, store expire PEXPIRETIME a",
    "set": f"call SET b 1 PX {LEASE_MS}, store set PEXPIRETIME b",
    "hexpire": f"hset c f 1, call HPEXPIRE c {LEASE_MS} FIELDS 1 f, store hexpire HPEXPIRETIME c FIELDS 1 f",
    "api": f"set d 1, expire d {LEASE_MS}, store api PEXPIRETIME d",
}
RESTS = {"ttl": "store ttl TTL lease", "pttl": "store pttl PTTL lease", "httl": "store httl HTTL hash FIELDS 1 f"}
IN_SECONDS = {"time", "ttl", "httl"}
# Each pushes `module` to the list `k`.
BLOCKING = {"reply": "reply, push k module, verbatim", "thread": "verbatim, thread, push k module"}
ROUNDS = 20
LARGE_COMMANDS, ARGUMENT_BYTES = 240, 256 << 10
ORDER = [b"module", b"client"]


def stored_ms(server: Server, key: str) -> int:
    """The first number of the reply, apart from lengths."""
    number = re.search(rb"^:?(-?\d+)", server.call("GET", key), re.MULTILINE)
    require(number, f"{key} at {server.name} is {server.call('GET', key)!r}")
    return int(number[1] if number else 0) * (1000 if key in IN_SECONDS else 1)


def expect_real_clock(server: Server, began_ms: int) -> None:
    """Seconds are rounded, so each bound has one to spare."""
    ended_ms = now_ms(server)
    bounds = dict.fromkeys(PRESENT, (began_ms, ended_ms)) | dict.fromkeys(ENDS, (began_ms + LEASE_MS, ended_ms + LEASE_MS))
    bounds |= dict.fromkeys(RESTS, (LEASE_MS - (ended_ms - began_ms), LEASE_MS))
    wrong = {key: stored_ms(server, key) for key, (least, most) in bounds.items() if not least - 1000 <= stored_ms(server, key) <= most + 1000}
    require(not wrong, f"at {ended_ms} ms, the calls at {server.name} have seen {wrong}")


CLOCK_WRITES = [f"SET lease 1 PX {LEASE_MS}", "HSET hash f 1", f"HPEXPIRE hash {LEASE_MS} FIELDS 1 f"]
CLOCK_WRITES += [f"{text}, verbatim" for text in (PRESENT | ENDS | RESTS).values()]


def real_clock(setup: Setup) -> str:
    copies = Copies(setup, build_steps(setup))
    began_ms = now_ms(copies.primary)
    with copies.lagging():
        send(copies.primary, *CLOCK_WRITES)
    for server in copies.each():
        expect_real_clock(server, began_ms)
    return "calls at a replica and in a replay see the present"


def real_clock_in_group(setup: Setup) -> str:
    """The members store different times, so they are read before the group can compare them."""
    group = start_group(setup, *build_steps(setup).options(), *TRUST, "--group-timeout", "3000")
    began_ms = now_ms(group.primary())
    send(group.primary(), *CLOCK_WRITES)
    group.read_at_each("PING")
    for member in group.servers:
        expect_real_clock(member, began_ms)
    return "calls at followers see the present"


def nothing_expires(setup: Setup) -> str:
    """When the writes are repeated, the expiry times that they meet have passed. Redis's replay hides the field."""
    copies = Copies(setup, build_steps(setup))
    expiring = [f"SET k old PX {SHORT_TTL_MS}", "HSET hash f old", f"HPEXPIRE hash {SHORT_TTL_MS} FIELDS 1 f"]
    using = "call APPEND k new, store field HGET hash f, store keys EXISTS k hash, verbatim"
    with copies.lagging(SHORT_TTL_MS):
        send(copies.primary, "MULTI", *expiring, using, "PERSIST k", "HPERSIST hash FIELDS 1 f", "EXEC")
    for server in copies.each():
        expect(f"the keys of {server.name}", server.call("MGET", "k", "field", "keys"), [b"oldnew", b"$3\r\nold\r\n", b":2\r\n"])
    return "calls at a replica and in a replay find keys and fields whose time has passed"


def expect_order(server: Server, rounds: int) -> None:
    expect(f"the list at {server.name}", server.call("LRANGE", "k", 0, -1), ORDER * rounds)


def held_stream(setup: Setup, text: str) -> str:
    copies = Copies(setup, build_steps(setup))
    hold, writer = Hold(setup, copies.replica), copies.primary.connect()
    writer.pipeline([request(text), request("RPUSH k client")])
    hold.wait_until_reached()
    expect("the replicas that WAIT counts meanwhile", writer.call("WAIT", 1, int(OBSERVATION_S * 1000)), 0)
    hold.release()
    expect("the replicas that WAIT counts afterwards", writer.call("WAIT", 1, 30_000), 1)
    expect_order(copies.replica, 1)
    return "the replica confirms the write only when it has it"


def ordered_stream(setup: Setup, text: str) -> str:
    """In a transaction the module does not block, and it relies on learning of the transaction at a replica too."""
    module = build_steps(setup)
    copies = Copies(setup, module)
    chained = start_replica(setup, copies.replica, module, name="chained")
    with copies.lagging():
        send(copies.primary, *[text, "RPUSH k client"] * ROUNDS, "MULTI", text, "RPUSH k client", "EXEC")
    in_step(copies.replica, chained)
    for server in (copies.replica, chained):
        expect_order(server, ROUNDS + 1)
    expect_order(copies.replayed(), ROUNDS + 1)
    return "a replica, its own replica and the AOF have all writes in order"


def blocking_with_expiry(setup: Setup) -> str:
    """The server adds the expiry time to the module's command, which must still be able to block or to know that it cannot."""
    copies = Copies(setup, build_steps(setup))
    with copies.lagging():
        send(copies.primary, *[f"reply, push k module, expire k {LEASE_MS}, verbatim", "RPUSH k client"] * ROUNDS)
    expiry_ms = copies.primary.call("PEXPIRETIME", "k")
    for server in copies.each():
        expect_order(server, ROUNDS)
        expect(f"the expiry time at {server.name}", server.call("PEXPIRETIME", "k"), expiry_ms)
    return "the replica and the AOF have all writes, and the primary's expiry time"


def link_lost_while_held(setup: Setup, text: str) -> str:
    copies = Copies(setup, build_steps(setup))
    hold = Hold(setup, copies.replica)
    send(copies.primary, text, "RPUSH k client")
    hold.wait_until_reached()
    copies.primary.call("CLIENT", "KILL", "TYPE", "replica")
    hold.release()
    send(copies.primary, text, "RPUSH k client")
    in_step(copies.primary, copies.replica)
    expect_order(copies.replica, 2)
    return "the write is neither lost nor doubled"


def blocking_in_replay(setup: Setup, text: str) -> str:
    """Redis fails an assertion here."""
    copies = Copies(setup, build_steps(setup, "blocks-in-loads"))
    send(copies.primary, *[text, "RPUSH k client"] * ROUNDS)
    expect_order(copies.replayed(), ROUNDS)
    return "the replay waits for each command"


def replay_peak_bytes(setup: Setup, *arguments: str) -> int:
    server = start(setup, "-".join(["server", *arguments]), build_steps(setup, *arguments), *AOF, "--auto-aof-rewrite-percentage", "0")
    wait_for_snapshots(server)
    send(server, *[f"reply, set k {'x' * ARGUMENT_BYTES}, verbatim"] * LARGE_COMMANDS)
    server.shut_down("NOSAVE")
    server.start()
    expect("the length of the string", server.call("STRLEN", "k"), ARGUMENT_BYTES)
    return peak_resident_bytes(server.process.pid)


def memory_of_replay(setup: Setup) -> str:
    more_bytes = replay_peak_bytes(setup, "blocks-in-loads") - replay_peak_bytes(setup)
    require(more_bytes < LARGE_COMMANDS * ARGUMENT_BYTES // 2, f"the replay takes {more_bytes >> 20} MB more if its commands block")
    return "a replay does not keep the arguments of commands that have blocked"


def blocking_in_group(setup: Setup, text: str) -> str:
    group = start_group(setup, *build_steps(setup, "blocks-in-loads").options(), *TRUST)
    primary, follower, _ = group.primary_first()
    hold = Hold(setup, follower)
    send(primary, *[text, "RPUSH k client"] * ROUNDS)
    hold.wait_until_reached()
    hold.release()
    for step in (group.settle, group.restart_all):
        step()
        group.read_at_each("PING")
        for member in group.servers:
            expect_order(member, ROUNDS)
    return "all members have the writes in order, also after kill -9"


WITH_EACH_WAY = {"held": held_stream, "order": ordered_stream, "link": link_lost_while_held, "aof": blocking_in_replay, "group": blocking_in_group}
CASES: dict[str, Case] = {
    "clock/real": real_clock,
    "clock/group": real_clock_in_group,
    "clock/no-expiry": nothing_expires,
    **{f"blocking/{kind}/{way}": partial(case, text=text) for kind, case in WITH_EACH_WAY.items() for way, text in BLOCKING.items()},
    "blocking/memory": memory_of_replay,
    "blocking/expiry": blocking_with_expiry,
}
