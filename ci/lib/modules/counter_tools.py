"""`restore`, `copy` and `rebalance` with a type that saves its fields in no fixed order."""

import subprocess
from functools import partial
from pathlib import Path

from lib.cases import Case, Setup
from lib.checks import expect, expect_in, require
from lib.commands import attempt, run
from lib.discovery import SLOTS, slot_of
from lib.modules.catalog import Module, build, peer_program, start
from lib.modules.persistence import AOF, keys_of, snapshot
from lib.modules.tools import address, expect_refusal
from lib.servers import Server, in_step
from lib.topologies.cluster import start_cluster
from lib.topologies.group import start_group
from lib.topologies.site import PLAIN

KEYS = [f"key:{number}" for number in range(20)]
UNDO = ("--before-last", "FLUSHALL")
EQUAL = "both sides are equal: 20 keys."
NOT_COMPARED = "Not compared: the values of 20 keys of the type counter32."


def counters(setup: Setup, *arguments: str) -> Module:
    return build(setup, "counters").with_arguments(*arguments)


def fill(server: Server) -> None:
    for number, key in enumerate(KEYS):
        server.call("COUNTERS.ADD", key, 0, 100 + number)


def read(server: Server) -> list[object]:
    return [server.call("COUNTERS.GET", key, 0) for key in KEYS]


def rescue(setup: Setup, module: Module, source: object, name: str, program: str = "") -> Server:
    """Follows the advice of the tool."""
    said = run(setup.ours, "restore", source, *UNDO, "--to", setup.home / name)
    expect_in("the advice", said, "with the module, and with appendonly yes")
    return start(setup, name, module, *AOF, program=program)


def undo_flush(setup: Setup) -> str:
    """The state is in the history, which has a base with the module's values, and its commands in two databases."""
    module = counters(setup, "digest")
    source = start(setup, "source", module, *AOF, "--aof-history-seconds", "3600")
    (replica := start(setup, "replica", module)).follow(source.port)
    fill(source)
    snapshot(source, "BGREWRITEAOF")
    source.connect().pipeline([["SELECT", 3], ["MULTI"], ["COUNTERS.ADD", "other", 1, 7], ["SET", "text", 1], ["EXEC"]])
    fill(source)
    expected = source.call("DEBUG", "DIGEST")
    source.call("FLUSHALL")
    snapshot(source, "BGREWRITEAOF")
    fill(source)
    in_step(source, replica)
    expect("the data at Redis", rescue(setup, module, source.home, "redis", peer_program()).call("DEBUG", "DIGEST"), expected)
    rescued = rescue(setup, module, source.home, "rescued")
    replica.follow(rescued.port)
    in_step(rescued, replica)
    expect("the data, and those of an earlier replica", [it.call("DEBUG", "DIGEST") for it in (rescued, replica)], [expected] * 2)
    return "Seawall and Redis replay the AOF up to the FLUSHALL, and a replica drops its later data"


def undo_flush_without_commands(setup: Setup) -> str:
    """The AOF has only built-in commands: one that follows the module's values, and one that carries such a value."""
    module = counters(setup)
    source, target = start(setup, "source", module, *AOF), start(setup, "target", module, *AOF)
    fill(source)
    snapshot(source, "BGREWRITEAOF")
    source.call("DEL", KEYS[0])
    for key in KEYS[1:]:
        target.call("RESTORE", key, 0, source.call("DUMP", key))
    for server in (source, target):
        expected = read(server)
        server.call("FLUSHALL")
        expect(f"the data of {server.name}", read(rescue(setup, module, server.home, f"rescued-{server.name}")), expected)
    return "DEL after a base with the module's values, and RESTORE of such values"


def undo_flush_in_group(setup: Setup) -> str:
    module = counters(setup)
    primary = start_group(setup, *module.options(), "--group-trust-module", "counters").primary()
    fill(primary)
    expected = read(primary)
    primary.call("FLUSHALL")
    expect("the rescued data", read(rescue(setup, module, primary.home, "rescued")), expected)
    return "a single server replays the log of a group up to the FLUSHALL"


def undo_refusals(setup: Setup) -> str:
    module = counters(setup)
    source, target, directory = start(setup, "source", module, *AOF), start(setup, "target", module), setup.home / "rescued"
    fill(source)
    source.call("FLUSHALL")
    for options in (["--into", address(target)], ["--to", directory, "--pattern", "key:1*"], ["--to", directory, "--dialect", "redis"]):
        expect_refusal(setup, "Give --to DIR", "restore", source.home, *UNDO, *options)
    expect_refusal(setup, "give --before-last or --until", "restore", source.home, "--to", directory)
    expect_in("a check", run(setup.ours, "restore", source.home, *UNDO), "Checked: an AOF with 21 commands.")
    expect("what was written", [directory.exists(), keys_of(target)], [False, []])
    return "what a shorter AOF cannot give is refused, and the advice is to cut it"


def copy(setup: Setup, source: Server, target: Server, *options: str) -> subprocess.CompletedProcess[str]:
    return attempt(setup.ours, "copy", address(source), address(target), *options)


def expect_copy(done: subprocess.CompletedProcess[str], status: int, *parts: str) -> None:
    said = done.stdout + done.stderr
    expect(f"the status of a copy that says\n{said}", done.returncode, status)
    for part in parts:
        expect_in("what the copy says", said, part)
    require("Not compared" not in said or "are equal" not in said, f"the copy claims too much:\n{said}")


def copy_by_digest(setup: Setup) -> str:
    module = counters(setup, "digest", "stamped")
    source, target = start(setup, "source", module, program=peer_program()), start(setup, "target", module)
    fill(source)
    source.call("EXPIRE", KEYS[1], 3600)
    expect_copy(copy(setup, source, target), 0, EQUAL)
    expect("the target's values", read(target), read(source))
    # Both values then have the same fields.
    source.call("COUNTERS.ADD", KEYS[0], 1, 5)
    target.call("COUNTERS.ADD", KEYS[0], 2, 5)
    expect_copy(copy(setup, source, target, "--compare"), 1, "the key 'key:0' of database 0 differs", "1 difference")
    expect_copy(copy(setup, source, target, "--mirror"), 0, EQUAL)
    return "the digests of Redis and Seawall find equal values equal, and one that differs"


def copy_to_lossy_module(setup: Setup) -> str:
    source, target = start(setup, "source", counters(setup, "digest")), start(setup, "target", counters(setup, "digest", "lossy"))
    fill(source)
    expect_copy(copy(setup, source, target), 1, "Its digest differs")
    return "a module that loads another value than was saved fails the copy"


def copy_without_digest(setup: Setup, arguments: list[str], debug: str) -> str:
    module = counters(setup, *arguments)
    source, target = start(setup, "source", module, program=peer_program()), start(setup, "target", module, "--enable-debug-command", debug)
    fill(source)
    source.call("EXPIRE", KEYS[1], 3600)
    expect_copy(copy(setup, source, target), 0, NOT_COMPARED, "The copy is complete: 20 keys.")
    expect("the target's values", read(target), read(source))
    expect_copy(copy(setup, source, target, "--compare"), 0, NOT_COMPARED, "No difference was found")
    expect_copy(copy(setup, source, target), 1, "may differ from the source's", "Nothing was changed.")
    target.call("COUNTERS.ADD", KEYS[0], 0, 5)
    target.call("PERSIST", KEYS[1])
    expect_copy(copy(setup, source, target, "--compare"), 1, "2 differences", "the values of 18 keys")
    expect_copy(copy(setup, source, target, "--mirror"), 0, NOT_COMPARED)
    expect("the target's values after --mirror", read(target), read(source))
    return "the keys are counted as not compared, but other fields and another TTL are found"


def copy_unstable_type(setup: Setup) -> str:
    source, target = (start(setup, name, counters(setup, "stamped")) for name in ("source", "target"))
    fill(source)
    expect_copy(copy(setup, source, target), 0, NOT_COMPARED)
    expect("the target's values", read(target), read(source))
    return "a type that saves other fields each time is copied, and counted as not compared"


def rebalance(setup: Setup) -> str:
    """Each node has a replica. Some slots have keys only in another database."""
    module = counters(setup)
    cluster = start_cluster(setup, *module.options(), "--cluster-databases", "2", launches=[PLAIN] * 4, slots=[range(8192), range(8192, SLOTS)])
    kept, drained = cluster.primary(0), cluster.primary(SLOTS - 1)
    moved = [key for key in KEYS if slot_of(key) >= 8192]
    for number, key in enumerate(moved):
        drained.connect().pipeline([["SELECT", number % 2], ["COUNTERS.ADD", key, 0, number]])
    run(setup.ours, "rebalance", kept.endpoint, "--drain", drained.id)
    found = [kept.connect().pipeline([["SELECT", number % 2], ["COUNTERS.GET", key, 0]])[1] for number, key in enumerate(moved)]
    expect("the moved values", found, list(range(len(moved))))
    expect_in("the new owner's nodes.conf", (Path(kept.home) / "nodes.conf").read_text(), "connected 0-16383\n")
    transactions = int(kept.fields("commandstats").get("cmdstat_exec", "calls=0").split(",")[0].removeprefix("calls="))
    expect("the transactions at the target, two for each 128 slots", transactions, 128)
    return f"{len(moved)} keys have moved, and the empty slots together"


CASES: dict[str, Case] = {
    "undo/flush": undo_flush,
    "undo/built-in": undo_flush_without_commands,
    "undo/group": undo_flush_in_group,
    "undo/refusals": undo_refusals,
    "unordered/digest": copy_by_digest,
    "unordered/lossy": copy_to_lossy_module,
    "unordered/no-callback": partial(copy_without_digest, arguments=[], debug="yes"),
    "unordered/no-debug": partial(copy_without_digest, arguments=["digest"], debug="no"),
    "unordered/unstable": copy_unstable_type,
    "empty-slots": rebalance,
}
