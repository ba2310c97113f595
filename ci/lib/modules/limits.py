"""What a running server refuses because of a module, and what it reports about one."""

from contextlib import suppress
from functools import partial

from lib.access.servers import start_server
from lib.cases import Case, Setup
from lib.checks import expect, expect_in, require
from lib.commands import attempt
from lib.discovery import slot_of
from lib.modules.catalog import (
    HELLOTYPE,
    HELLOWORLD,
    build_fixture,
    hello,
    log_of,
    start,
)
from lib.modules.datasets import NUMBERS
from lib.modules.deployments import join, start_two_shards
from lib.modules.persistence import AOF, wait_for_snapshots
from lib.namespaces import add_loopback_address
from lib.resp import Connection, Refused
from lib.servers import Server, in_step
from lib.topologies.cluster import Node
from lib.topologies.group import start_group
from lib.topologies.sentinel import Sentinel
from lib.waiting import POLL_S, wait_for

ALLOW_LOAD = ("--enable-module-command", "yes")
FLEX = ("--maxmemory", "100mb", "--enable-flex", "yes")


def expect_error(server: Server, request: str, cause: str = "") -> None:
    reply = server.reply_to(*request.split())
    require(isinstance(reply, Refused) and cause in str(reply), f"{request} at {server.name} gets {reply!r}, not an error with {cause!r}")


def expect_no_load(server: Server, cause: str) -> None:
    for command in ("LOAD", "LOADEX"):
        expect_error(server, f"MODULE {command} {HELLOWORLD.path}", cause)
    expect_error(server, "HELLO.SIMPLE", "unknown command")


def load_by_default(setup: Setup) -> str:
    server = start_server(setup, "server")
    expect_error(server, "CONFIG SET enable-module-command yes")
    expect_error(server, f"CONFIG SET loadmodule {HELLOWORLD.path}")
    expect_no_load(server, "enable-module-command")
    return "clients can neither load a module nor allow that"


def load_locally(setup: Setup) -> str:
    address = add_loopback_address()
    server = start_server(setup, "server", "--enable-module-command", "local", "--bind", "127.0.0.1", address, "--protected-mode", "no")
    (reply,) = Connection(server.port, host=address).pipeline([["MODULE", "LOAD", HELLOWORLD.path]])
    expect_in("the reply to another address", str(reply), "enable-module-command")
    server.call("MODULE", "LOAD", HELLOWORLD.path)
    return "only a client on loopback loads a module"


def load_allowed(setup: Setup) -> str:
    server = start_server(setup, "server", *ALLOW_LOAD)
    expect_error(server, f"MODULE LOAD {setup.home}/absent.so")
    expect_error(server, f"MODULE LOAD {build_fixture(setup).path} fail")
    server.call("MODULE", "LOADEX", HELLOTYPE.path)
    expect_error(server, f"MODULE LOAD {HELLOTYPE.path}")
    expect_error(server, "MODULE UNLOAD hellotype")
    server.call("HELLOTYPE.INSERT", "numbers", 1)
    server.shut_down("SAVE")
    server.start(*HELLOTYPE.options())
    expect("the saved value", server.call("HELLOTYPE.LEN", "numbers"), 1)
    return "failed loads and UNLOAD get errors, and a type that was loaded later is saved"


def load_excluded(setup: Setup) -> str:
    expect_no_load(start_group(setup, *ALLOW_LOAD).primary(), "group")
    expect_no_load(start_server(setup, "region", *ALLOW_LOAD, "--region", "eu"), "region")
    expect_no_load(setup.start_from_file(Sentinel, "sentinel", [], *ALLOW_LOAD), "")
    flex = start_server(setup, "flex", *ALLOW_LOAD, *FLEX)
    expect_error(flex, f"MODULE LOAD {HELLOTYPE.path}")
    expect_error(flex, "HELLOTYPE.INSERT numbers 1", "unknown command")
    return "no MODULE LOAD in a group, a region or a sentinel, and none of a typed module with enable-flex"


def with_types(setup: Setup) -> str:
    server = start(setup, "server", HELLOTYPE, *AOF)
    server.call("HELLOTYPE.INSERT", "numbers", 1)
    wait_for_snapshots(server)
    expect_error(server, "DEBUG LOADAOF", "module")
    expect_error(server, "CONFIG SET aof-use-rdb-preamble no", "module")
    reply = start_server(setup, "plain").reply_to("RESTORE", "numbers", 0, server.call("DUMP", "numbers"))
    require(isinstance(reply, Refused), f"RESTORE without the module gets {reply!r}")
    return "DEBUG LOADAOF, an AOF without a preamble, and RESTORE without the module get errors"


def blocking_in_batches(setup: Setup) -> str:
    server = start(setup, "server", hello("helloblock"))
    replies = server.connect().pipeline([["MULTI"], ["HELLO.KEYS"], ["EXEC"], ["EVAL", "return redis.call('HELLO.KEYS')", 0], ["PING"]])
    require(isinstance(replies[2], list) and isinstance(replies[2][0], Refused), f"EXEC gets {replies[2]!r}")
    require(isinstance(replies[3], Refused) and replies[4] == "PONG", f"the script and PING get {replies[3:]!r}")
    return "a command that blocks gets an error in MULTI and in a script"


def replica_without_module(setup: Setup) -> str:
    primary = start(setup, "primary", HELLOTYPE)
    early, late = start_server(setup, "early"), start_server(setup, "late")
    early.follow(primary.port)
    in_step(primary, early)
    primary.connect().pipeline([["HELLOTYPE.INSERT", "numbers", 1], ["SET", "after", 1]])
    late.follow(primary.port)
    for replica in (early, late):
        wait_for_name(replica, "hellotype")
        wait_for(f"{replica.name} stops its link", partial(is_cut_off, replica))
    expect("a write after the module's", early.call("GET", "after"), None)
    return "it stops its link and names the module, at a command and at a snapshot"


def is_cut_off(replica: Server) -> bool:
    return not replica.link_up()


def wait_for_name(server: Server, module: str) -> None:
    wait_for(f"the log of {server.name} names {module}", lambda: module in log_of(server).lower() or server.end_of_log(), pause=POLL_S)


def member_without_module(setup: Setup) -> str:
    group = start_group(setup, *HELLOWORLD.options())
    outsider = group.start_outsider(setup)

    def is_told() -> bool | str:
        return "helloworld" in f"{outsider.reply_to('GROUP', 'JOIN')}{outsider.describe()}{log_of(outsider)}" or outsider.describe()

    wait_for("the new member learns which module it lacks", is_told, pause=0.5)
    require(not group.primary().counts_vote_of(outsider), "a member without the module votes")
    outsider.kill()
    outsider.start(*HELLOWORLD.options())
    join(group, outsider)
    return "it is admitted only with the module"


def slots(setup: Setup) -> str:
    cluster = start_two_shards(setup, build_fixture(setup).with_arguments("typed"))
    source, target = cluster.primary(slot_of("a")), cluster.primary(slot_of("b"))
    for write in ("FIXTURE.CALL SET a 1", "FIXTURE.UNDECLARED-STAMP a"):
        source.call(*write.split())
        expect_error(target, write)
    source.call("FIXTURE.LATER")
    with suppress(ConnectionError):
        (reply,) = target.connect().pipeline([["FIXTURE.LATER"]])
        require(isinstance(reply, Refused), f"a thread's refused write gets {reply!r}")
    expect("the keys in a foreign slot", target.call("DBSIZE"), 0)
    return "writes to a foreign slot fail, also those of a thread"


def repeated_call(setup: Setup) -> str:
    module = build_fixture(setup)
    primary, replica = start(setup, "primary", module), start(setup, "replica", module)
    replica.follow(primary.port)
    in_step(primary, replica)
    primary.call("FIXTURE.REPEATED", "XADD", "stream", "*", "field", "value")
    in_step(primary, replica)
    ms = [int(it.call("XRANGE", "stream", "-", "+")[0][0].partition(b"-")[0]) for it in (primary, replica)]
    require(ms[0] <= ms[1], f"the IDs have the times {ms}")
    return "XADD * takes the present time at a replica that repeats the module's command"


def expect_failed_move(source: Node, target: Node) -> None:
    slot = next(slot for slot in (slot_of("a"), 0) if source.owns(slot))
    reply = source.reply_to("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id)

    def names_cause() -> bool | str:
        return "module" in (text := f"{reply} {source.call('CLUSTER', 'GETSLOTMIGRATIONS')}") or text

    wait_for(f"the move from {source.name} fails because of the module", names_cause, pause=POLL_S)
    require(source.owns(slot), f"the slot has left {source.name}")


def atomic_moves(setup: Setup) -> str:
    typed, untyped = start_two_shards(setup, HELLOWORLD, *ALLOW_LOAD).servers
    typed.call("MODULE", "LOAD", HELLOTYPE.path)
    expect_failed_move(untyped, typed)
    expect_failed_move(typed, untyped)
    return "a typed module at either end fails the move"


def expect_tool_refusal(setup: Setup, *words: object) -> None:
    done = attempt(setup.ours, *words)
    require(done.returncode, f"{done.args} succeeds")
    expect_in(f"the output of {done.args}", (done.stdout + done.stderr).lower(), "hellotype")


def restore_in_parts(setup: Setup) -> str:
    server, target = start(setup, "server", HELLOTYPE, *AOF), start(setup, "target", HELLOTYPE)
    wait_for_snapshots(server)
    NUMBERS.write(server, 0)
    server.shut_down("SAVE")
    expect_tool_refusal(setup, "restore", f"{server.home}/appendonlydir", "--to", setup.home / "from-aof")
    expect_tool_refusal(setup, "restore", f"{server.home}/dump.rdb", "--to", setup.home / "part", "--pattern", "numbers:1")
    expect_tool_refusal(setup, "restore", f"{server.home}/dump.rdb", "--into", f"127.0.0.1:{target.port}")
    return "restore names the module for an AOF with its commands, for --pattern and for --into"


def unsupported_function(setup: Setup) -> str:
    server = start(setup, "server", build_fixture(setup))
    for _ in range(2):
        expect("whether an old function fails with ENOTSUP, and a new one is NULL", server.call("FIXTURE.UNSUPPORTED"), [1, 1])
    server.shut_down("NOSAVE")
    lines = [line for line in log_of(server).splitlines() if "EventLoopAdd" in line and "misbehaving" in line]
    expect("the lines of the log with module and function", len(lines), 1)
    return "it fails with ENOTSUP, and is logged once"


def crash(setup: Setup) -> str:
    server = start(setup, "server", build_fixture(setup))
    wait_for_name(server, "ready to accept")
    before = log_of(server)
    with suppress(ConnectionError):
        server.call("FIXTURE.CRASH")
    require(server.process.wait(60), "the crashed server exits with 0")
    for name in ("misbehaving", "fixture.crash"):
        expect_in("the report of the crash", log_of(server).removeprefix(before).lower(), name)
    return "the log names the module and the command"


def reports(setup: Setup) -> str:
    fields = ("loaded_modules", "loaded_modules_with_types", "snapshots_fork")
    for server, expected in [
        (start_server(setup, "plain"), [None, None, None]),
        (start(setup, "untyped", HELLOWORLD), ["helloworld", "", "0"]),
        (start(setup, "typed", HELLOTYPE, *HELLOWORLD.options()), ["hellotype,helloworld", "hellotype", "1"]),
    ]:
        expect(f"INFO modules of {server.name}", [server.fields("modules").get(field) for field in fields], expected)
    expect_in("the warnings in the log", "".join(line for line in log_of(server).splitlines() if " # " in line), "hellotype")
    expect_in("the doctor's report", attempt(setup.ours, "doctor", f"127.0.0.1:{server.port}").stdout, "hellotype")
    return "INFO, the log and the doctor name the loaded modules"


CASES: dict[str, Case] = {
    "load/default": load_by_default,
    "load/local": load_locally,
    "load/allowed": load_allowed,
    "load/excluded": load_excluded,
    "types": with_types,
    "blocking": blocking_in_batches,
    "replica": replica_without_module,
    "member": member_without_module,
    "slots": slots,
    "repeated": repeated_call,
    "moves": atomic_moves,
    "restore": restore_in_parts,
    "function": unsupported_function,
    "crash": crash,
    "reports": reports,
}
