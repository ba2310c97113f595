"""Tries other people's modules in Seawall, with real processes.

  PYTHONPATH=ci python3 -m lib.modules [--ours PROGRAM] [CASE...]

  replies      The requests in requests/ get the same bytes as from Redis 8.8, in RESP2 and RESP3. Modules that use
               Valkey's names are compared with Valkey 9, and hellodict with Redis 8.0. Known differences are the lines
               `differs:` there, and that COMMAND INFO lacks the flag allow_busy.
                 /BUILD, /knot, /cell, /redis-hello, /valkey-hello, /redis-crate, /valkey-crate
  client       The tests of FalkorDB's Python client.  /BUILD
  rdb, aof, dump, replication
               Values go to Redis 8.8 and come from it. `aof` includes kill -9.  /hellotype, /knot, /BUILD
  backup       `backup` and `restore` carry such values.  /hellotype, /BUILD
  copy         `copy` carries those of hellotype.
  child        The process that makes a snapshot is killed, or its parent is.  /save, /rewrite, /resync, /parent
  kill, sentinel, cluster, group
               FalkorDB's client writes through kill -9 during rewrites, failovers, a rebalance and a change of members.  /BUILD
  careless     A group stays equal with modules that replicate the wrong things.
  unreplicated It also does after commands that FalkorDB does not replicate.  /BUILD
  graph-keys   Each copy gets the keys of empty queries, GRAPH.BULK and GRAPH.COPY once.  /replicated, /group, /telemetry
  under-way    A write query commits late.  /pause, /failover, /shutdown, /demotion, /move, /disconnect;
               in a group /handover, /election
  propagation  Replicas and the AOF get the expiry times and the keys that a module has not replicated.
  clock        A command that replicas, members and the AOF repeat sees the real clock.
  blocking     Such a command blocks, and holds the stream.
  leases       A group with a trusted module that sets relative TTLs. /faults lasts $LEASES_DURATION_S seconds (60).
  waiters      Items that a module hands to waiting clients arrive once, despite timeouts, disconnects and pauses.
  lock         A thread gets the lock while a command joins it, and during CLIENT PAUSE WRITE.
  fork         A module's child keeps the module's connection, and none of the server's files.
  dma          StringDMA with replicas, snapshots, WATCH, cold values and a group's log.
  start        Configurations and files that stop the start, with file, line and cause.
  limits       What a running server refuses and reports.
  tools        What restore, copy, the doctor and the checks of files do with modules.
  check-module That tool finds each way of replicating wrongly, and passes exact modules.
  page         The examples of docs/modules/graphs.md.
  sanitized    Runs only if it is named, and needs a server that `ci/sanitize --build` has made. Repeats the cases with
               the examples and FalkorDB, and fails on any report of AddressSanitizer.

A CASE is a name such as `rdb` or `rdb/knot`, and a BUILD is falkordb-4.16 or falkordb-4.22. Each case has a network
namespace of its own. The first run installs the modules into ~/.cache/seawall-modules. Needs root, x86-64, libclang,
libgomp and the servers of `ci/install peers`. A failed case keeps its logs.
"""

from collections.abc import Callable
from functools import partial

from lib.cases import Case, Runner, case_parser, matching
from lib.modules import (
    children,
    counter_tools,
    deployments,
    direct_access,
    exactness,
    graph_keys,
    graphs_page,
    leases,
    limits,
    persistence,
    propagation,
    refused_starts,
    repeating,
    replies,
    threads,
    tools,
    under_way,
    waiters,
)
from lib.modules.catalog import FALKORDB_BUILDS, PARTS, install
from lib.modules.datasets import DATASETS, GRAPHS
from lib.modules.sanitized import sanitized

WITH_EACH_BUILD: dict[str, Callable[..., str]] = {
    "client": replies.client_tests,
    "kill": deployments.killed_alone,
    "sentinel": deployments.with_sentinel,
    "cluster": deployments.in_cluster,
    "unreplicated": deployments.unreplicated_in_group,
    "group": deployments.in_group,
    **{f"graph-keys/{name}": case for name, case in graph_keys.CASES.items()},
    **{f"under-way/{name}": case for name, case in under_way.CHANGES.items()},
}
CASES: dict[str, Case] = {
    **{f"replies/{family}": partial(replies.same_replies, family=family) for family in replies.FAMILIES},
    **{
        f"{kind}/{name}": partial(persistence.both_directions, way=way, data=data)
        for kind, way in persistence.WAYS.items()
        for name, data in DATASETS.items()
    },
    **{f"backup/{name}": partial(persistence.backup_and_restore, data=DATASETS[name]) for name in ["hellotype", *GRAPHS]},
    "copy": partial(persistence.copy, data=DATASETS["hellotype"]),
    "child/save": children.killed_save,
    "child/rewrite": children.killed_rewrite,
    "child/resync": children.killed_resync,
    "child/parent": children.killed_parent,
    **{f"{kind}/{name}": partial(case, module=module) for kind, case in WITH_EACH_BUILD.items() for name, module in FALKORDB_BUILDS.items()},
    "careless": deployments.careless_in_group,
    **{f"propagation/{name}": case for name, case in propagation.CASES.items()},
    **repeating.CASES,
    **{f"leases/{name}": case for name, case in leases.CASES.items()},
    **{f"waiters/{name}": case for name, case in waiters.CASES.items()},
    **threads.CASES,
    **{f"dma/{name}": case for name, case in direct_access.CASES.items()},
    **{f"start/{name}": case for name, case in refused_starts.CASES.items()},
    **{f"limits/{name}": case for name, case in limits.CASES.items()},
    **{f"tools/{kind}/{name}": partial(case, data=data) for kind, case in tools.CASES.items() for name, data in GRAPHS.items()},
    **{f"tools/{name}": case for name, case in counter_tools.CASES.items()},
    **{f"check-module/{name}": case for name, case in exactness.CASES.items()},
    "page": graphs_page.follow,
}
# Knot's module needs another C library than the one that the sanitizer was linked for.
SANITIZED: dict[str, Case] = {
    f"sanitized/{name}": partial(sanitized, case=CASES[name])
    for word in ["replies", "client", "kill", *persistence.WAYS, "under-way", "careless", "propagation", "blocking", "waiters", "lock", "dma"]
    for name in matching(word, CASES)
    if not name.endswith("/knot")
}


def main() -> None:
    runner = Runner(case_parser("python3 -m lib.modules", __doc__), CASES | SANITIZED, only_by_name=SANITIZED)
    runner.run(install=partial(install, *PARTS))


main()
