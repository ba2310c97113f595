"""The tools load no module. They keep a graph whole, although it spans several keys of a snapshot, or refuse by name."""

import json
from collections.abc import Callable
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.modules.catalog import FALKORDB_BUILDS, HELLOWORLD, start
from lib.modules.datasets import Dataset
from lib.modules.deployments import graph_group_options
from lib.modules.persistence import AOF, Transfer, keys_of, snapshot
from lib.package_tests.case import eventually
from lib.servers import Server, in_step
from lib.topologies.group import start_group

FUNCTION = "falkor.register('twice', function (x) { return 2 * x; });"


def address(server: Server) -> str:
    return f"127.0.0.1:{server.port}"


def expect_refusal(setup: Setup, reason: str, *words: object) -> None:
    done = attempt(setup.ours, *words)
    expect(f"the status of {words}", done.returncode, 1)
    for part in (reason, "Nothing was changed."):
        expect_in(f"the refusal of {words}", done.stderr, part)


def large_graph(setup: Setup, data: Dataset, *options: str) -> tuple[Transfer, Server]:
    """A server with a graph that its snapshots split, and the key `text`."""
    transfer = Transfer(setup, data, "tools", setup.ours, setup.ours)
    source = transfer.source(*options)
    transfer.write(source)
    source.call("SET", "text", 1)
    return transfer, source


def restored(transfer: Transfer, files: object) -> Server:
    setup = transfer.setup
    run(setup.ours, "restore", files, "--to", setup.home / "restored")
    return start(setup, "restored", transfer.data.module)


def restore(setup: Setup, data: Dataset) -> str:
    (transfer, source), backup = large_graph(setup, data), setup.home / "backup"
    target = transfer.target()
    run(setup.ours, "backup", address(source), backup)
    expect_refusal(setup, "--into cannot", "restore", backup, "--into", address(target))
    for part in (["--pattern", "map"], ["--pattern", "{map}*"], ["--into-db", "1"]):
        expect_refusal(setup, "has the type graph", "restore", backup, "--to", setup.home / "torn", *part)
    run(setup.ours, "restore", backup, "--into", address(target), "--pattern", "text")
    expect("the keys of the target", keys_of(target), [b"text"])
    transfer.expect_same(source, restored(transfer, backup), "a restore")
    expect_in("--check-rdb", run(setup.ours, "--check-rdb", setup.home / "restored/dump.rdb"), "module of the type graphmeta")
    return "a graph is restored whole, other keys by themselves, and no part of a graph"


def auxiliary(setup: Setup, data: Dataset) -> str:
    source = start(setup, "source", data.module)
    source.call("GRAPH.UDF", "LOAD", "own", FUNCTION)
    run(setup.ours, "backup", address(source), setup.home / "backup")
    target = restored(Transfer(setup, data, "tools", setup.ours, setup.ours), setup.home / "backup")
    expect("the restored function", target.call("GRAPH.QUERY", "map", "RETURN own.twice(21)")[1], [[42]])
    return "FalkorDB's functions, which belong to no key, are restored"


def expired(setup: Setup, data: Dataset) -> str:
    transfer, source = large_graph(setup, data)
    source.call("PEXPIRE", "map", 5000)
    source.call("SAVE")
    eventually("the graph expires", lambda: not source.call("EXISTS", "map"))
    target, original = restored(transfer, source.home), transfer.target(files_of=source)
    # A module's value is loaded with its past TTL. This deletes it, if active expiry has not yet.
    expect("EXISTS of the graph", [it.call("EXISTS", "map") for it in (target, original)], [0, 0])
    # Depending on the order of its keys, FalkorDB keeps the name of such a graph or a key for a part of it, also in Redis.
    expect("keys and graphs", [keys_of(target), target.call("GRAPH.LIST")], [keys_of(original), original.call("GRAPH.LIST")])
    return "a graph that has expired since its snapshot is gone, as after a start from that snapshot"


def aof(setup: Setup, data: Dataset) -> str:
    transfer, source = large_graph(setup, data, *AOF)
    files = Path(source.home) / "appendonlydir"
    expect_in("--check-aof", run(setup.ours, "--check-aof", files).lower(), "the command graph.")
    expect_refusal(setup, "Tools load no module", "restore", files)
    source.call("GRAPH.CONFIG", "SET", "CMD_INFO", "no")
    snapshot(source, "BGREWRITEAOF")
    expect_in("--check-aof", run(setup.ours, "--check-aof", files), "The type graphdata is not built in")
    transfer.expect_same(source, restored(transfer, files), "the restore of a base")
    source.call("DEL", "map")
    expect_refusal(setup, "later commands cannot be applied", "restore", files)
    return "a module's commands and types are named, and only a base without later commands is restored"


def undo(setup: Setup, data: Dataset) -> str:
    transfer, source = large_graph(setup, data, *AOF)
    snapshot(source, "BGREWRITEAOF")
    transfer.write(source)
    expected = transfer.contents(source)
    source.call("FLUSHALL")
    run(setup.ours, "restore", source.home, "--before-last", "FLUSHALL", "--to", setup.home / "restored")
    expect("the restored data", transfer.contents(start(setup, "restored", data.module, *AOF)), expected)
    return "a graph of a base, with the queries after it, is back as before a FLUSHALL"


def stale_replica(setup: Setup, data: Dataset) -> str:
    transfer, source = large_graph(setup, data)
    (replica := transfer.target()).follow(source.port)
    in_step(source, replica)
    source.kill()
    eventually("the link is down", lambda: replica.info("master_link_status") == "down")
    run(setup.ours, "backup", address(replica), setup.home / "backup", "--allow-stale")
    transfer.expect_same(replica, restored(transfer, setup.home / "backup"), "a backup by SCAN and DUMP")
    return "a replica without its primary gives a whole graph"


def copy(setup: Setup, data: Dataset) -> str:
    transfer, source = large_graph(setup, data)
    target = transfer.target()
    for options in ([], ["--compare"]):
        expect_refusal(setup, "the key 'map' of database 0 is a graph", "copy", address(source), address(target), *options)
    run(setup.ours, "copy", address(source), address(target), "--pattern", "text")
    expect("the keys of the target", keys_of(target), [b"text"])
    return "a graph is refused before the first write, and other keys are copied"


def findings(setup: Setup, server: Server) -> dict[str, str]:
    report = json.loads(attempt(setup.ours, "doctor", address(server), "--json").stdout)
    return {it["check"]: it["problem"] for it in report["findings"]}


def doctor(setup: Setup, data: Dataset) -> str:
    primary = start_group(setup, *graph_group_options(data.module)).primary()
    found = findings(setup, primary)
    expect_in("loaded-modules", found["loaded-modules"], "The data types of graph make snapshots fork")
    too_old = "It has FalkorDB 4.16." if data.module.path == FALKORDB_BUILDS["falkordb-4.16"].path else None
    expect("the other findings", [found.get("modules-differ"), found.get("falkordb-in-group")], [None, too_old])
    primary.call("GRAPH.CONFIG", "SET", "EFFECTS_THRESHOLD", 300)
    expect_in("falkordb-in-group", findings(setup, primary)["falkordb-in-group"], "EFFECTS_THRESHOLD 300")
    (replica := start(setup, "replica", HELLOWORLD)).follow(start(setup, "primary", data.module).port)
    expect_in("modules-differ", findings(setup, replica)["modules-differ"], "It lacks the module")
    return "what FalkorDB takes away, a setting that does not suit a group, and a missing module"


CASES: dict[str, Callable[..., str]] = {
    "restore": restore,
    "auxiliary": auxiliary,
    "expired": expired,
    "aof": aof,
    "undo": undo,
    "stale-replica": stale_replica,
    "copy": copy,
    "doctor": doctor,
}
