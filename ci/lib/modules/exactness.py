"""`seawall check-module` finds each way of replicating wrongly, and passes modules that replicate exactly."""

import os
import signal
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from lib.cases import Case, Setup
from lib.checks import expect, expect_in
from lib.commands import attempt, start_program
from lib.modules.catalog import FALKORDB_BUILDS, HELLOTYPE, Module, build_fixture
from lib.modules.counter_tools import counters
from lib.modules.deployments import REPLICATED
from lib.waiting import wait_for

EXACT, INEXACT, UNCHECKED = 0, 1, 2
FIRST, LAST = "COUNTERS.ADD a 0 5", "COUNTERS.ADD b 0 5"
GRAPH_REQUESTS = [
    "GRAPH.QUERY empty 'RETURN 1'",
    "GRAPH.QUERY map 'UNWIND range(1, 100) AS i CREATE (:Stop {id: i, chance: rand(), at: timestamp()})-[:ROAD]->(:City)'",
    "GRAPH.QUERY map 'CREATE INDEX FOR (s:Stop) ON (s.id)'",
    "GRAPH.QUERY map 'MATCH (s:Stop) WHERE s.id > 50 DELETE s'",
    "GRAPH.QUERY map 'MERGE (:Stop {id: 1})'",
    "GRAPH.RO_QUERY map 'MATCH (s:Stop) RETURN count(s)'",
    "GRAPH.QUERY map 'MATCH (s:Stop) SET s.seen = rand()'",
    "GRAPH.DELETE empty",
    "GRAPH.QUERY brief 'CREATE ()'",
    "PEXPIRE brief 1",
    "FLUSHALL",
    "GRAPH.QUERY map 'CREATE ()'",
]


def temporary_folder(setup: Setup) -> Path:
    (folder := setup.home / "tmp").mkdir(exist_ok=True)
    return folder


def processes_in(folder: Path) -> list[Path]:
    """By their working directory, which still shows after it was removed."""

    def is_in(process: Path) -> bool:
        try:
            return str((process / "cwd").readlink()).startswith(str(folder))
        except OSError:
            return False

    return [it for it in Path("/proc").glob("[0-9]*") if is_in(it)]


def expect_nothing_left(folder: Path) -> None:
    expect("the files and processes that are left", [list(folder.iterdir()), processes_in(folder)], [[], []])


def check(setup: Setup, module: Module, requests: Sequence[str], status: int, *parts: str) -> str:
    """Returns the last line of the output."""
    folder = temporary_folder(setup)
    done = attempt(setup.ours, "check-module", module.path, *module.arguments, stdin="\n".join(requests), env={"TMPDIR": str(folder)})
    said = done.stdout + done.stderr
    expect(f"the status of a check that says\n{said}", done.returncode, status)
    for part in parts:
        expect_in("what the check says", said, part)
    expect_nothing_left(folder)
    return said.splitlines()[-1]


def wrong(setup: Setup, request: str, finding: str, arguments: Sequence[str] = ("digest",)) -> str:
    """The key exists already, so the server does not replicate it in the module's place."""
    check(setup, counters(setup, *arguments), ["# a comment", FIRST, request, LAST], INEXACT, finding, f"after line 3: {request}")
    return finding


def state_in_memory(setup: Setup) -> str:
    requests = [FIRST, "COUNTERS.BUMP a memory", LAST, "COUNTERS.BUMP a memory"]
    check(setup, counters(setup, "digest"), requests, INEXACT, "restarted from a snapshot differs from the group's primary after line 4")
    return "a follower that has restarted lacks what the module has only in memory"


def built_in_type(setup: Setup) -> str:
    check(setup, build_fixture(setup), ["SET time 0", "FIXTURE.STAMP time"], INEXACT, "after line 2", "The key 'time' of database 0 has another value")
    return "a string with the time"


def exact(setup: Setup) -> str:
    requests = [FIRST, "SELECT 2", f"3 {LAST}", "COUNTERS.THREAD b", "MULTI", LAST, "EXEC", "COUNTERS.ADD", "EXPIRE b 100", "DEL b", "FLUSHALL", FIRST]
    parts = ["Not tried, although they may write: counters.bump.", "Refused: line 8", "The module counters replicates these requests exactly.\n"]
    return check(setup, counters(setup, "digest"), requests, EXACT, *parts)


def mended_by_server(setup: Setup) -> str:
    requests = ["COUNTERS.BUMP new silent", "COUNTERS.BUMP new ttl", "COUNTERS.BUMP other ttl"]
    return check(setup, counters(setup, "digest"), requests, EXACT, "replicates these requests exactly.\n")


def not_compared(setup: Setup, arguments: Sequence[str]) -> str:
    parts = ["Not compared: the values of 2 keys of the type counter32", "1 key that expired", "as far as they could be compared"]
    return check(setup, counters(setup, *arguments), [FIRST, "SET brief 1 PX 1000", LAST], EXACT, *parts)


def perhaps_late(setup: Setup) -> str:
    parts = ["Perhaps replicated too late, or for an earlier request, after line 2", "as far as they could be compared"]
    return check(setup, counters(setup, "stamped"), [FIRST, "COUNTERS.THREAD a late"], EXACT, *parts)


def hellotype(setup: Setup) -> str:
    requests = [f"HELLOTYPE.INSERT numbers {number}" for number in (5, -3, 5)]
    return check(setup, HELLOTYPE, requests, EXACT, "The module hellotype replicates these requests exactly.\n")


def falkordb(setup: Setup, module: Module) -> str:
    return check(setup, module.with_arguments(*REPLICATED), GRAPH_REQUESTS, EXACT, "The module graph replicates these requests exactly")


def cannot_check(setup: Setup) -> str:
    module = build_fixture(setup)
    check(setup, Module(setup.home / "missing.so"), ["PING"], UNCHECKED, "Cannot read", "missing.so")
    check(setup, module.with_arguments("fail"), ["PING"], UNCHECKED, "The server has not started", "fixture.so")
    check(setup, module.with_arguments("--set", "requirepass secret"), ["PING"], UNCHECKED, "--set cannot have 'requirepass'")
    check(setup, module, ["# nothing"], UNCHECKED, "There are no requests")
    check(setup, module, ["PING", "SET 'a"], UNCHECKED, "Line 2 has unbalanced quotes")
    check(setup, module, ["FIXTURE.STOMP a"], UNCHECKED, "No request has written anything", "unknown command")
    check(setup, module, ["SET a 1", "FIXTURE.CRASH"], UNCHECKED, "There is no reply to line 2")
    return "a missing or failing module, a password, no requests, none that writes, and a crash"


def interrupted(setup: Setup) -> str:
    folder, requests = temporary_folder(setup), setup.home / "requests"
    requests.write_text(f"{FIRST}\nBLPOP never 0\n")
    words = [setup.ours, "check-module", counters(setup).path, "--requests", requests]
    for number in (signal.SIGINT, signal.SIGTERM):
        tool = start_program(setup.stack, words, setup.home / "tool.log", env={**os.environ, "TMPDIR": str(folder)})
        wait_for("the first request is in the AOF", lambda: any(b"COUNTERS.ADD" in it.read_bytes() for it in folder.glob("*/0/*/*.incr.aof")))
        expect("the servers", len(processes_in(folder)), 3)
        tool.send_signal(number)
        expect("the status", tool.wait(), 128 + number)
        expect_nothing_left(folder)
    return "SIGINT and SIGTERM during a request leave no file and no process"


DIFFERS = "The replica differs from the primary"
CASES: dict[str, Case] = {
    **{way: partial(wrong, request=f"COUNTERS.BUMP a {way}", finding=DIFFERS) for way in ("seconds", "random", "rand", "silent", "twice")},
    "no-digest": partial(wrong, request="COUNTERS.BUMP a random", finding=DIFFERS, arguments=()),
    "late": partial(wrong, request="COUNTERS.THREAD a late", finding="The module has replicated too late"),
    "late-without-digest": partial(wrong, request="COUNTERS.THREAD a late", finding="The module has replicated too late", arguments=()),
    "perhaps-late": perhaps_late,
    "unlogged": partial(wrong, request="COUNTERS.BUMP a unlogged", finding="A replay of the AOF differs"),
    "memory": state_in_memory,
    "string": built_in_type,
    "exact": exact,
    "mended": mended_by_server,
    "unordered": partial(not_compared, arguments=()),
    "unstable": partial(not_compared, arguments=["stamped"]),
    "hellotype": hellotype,
    **{name: partial(falkordb, module=module) for name, module in FALKORDB_BUILDS.items()},
    "unchecked": cannot_check,
    "interrupted": interrupted,
}
