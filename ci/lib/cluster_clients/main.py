"""Runs cluster clients while a strong cluster grows from one shard to four and back.

  ci/cluster-clients [--ours PROGRAM] [--keep] [LIBRARY...]

The libraries are jedis, go-redis, redis-py, ioredis, node-redis and glide. All read and write at the same time, with their default
settings. The first shard is a group that had data. `seawall cluster` and `seawall rebalance` add and remove the others, one
at a time. In four of the six steps a primary is killed in the middle of a move, and in two of them the tool too. The server
stays down until the slots have moved and all clients have recovered.

Valkey GLIDE gets a longer timeout. It also runs scripts without keys, lists functions and scans the cluster in each step.
A wrong reply, or a scan that misses a key, fails the run.

Exits with status 1, and keeps the logs, if a write is lost, a read is stale, a tool fails, a client does not recover, or a
client gets an error in a step without a kill. Times are only reported. Exits with 2 if a library cannot be fetched.
Needs a JDK, npm, apt-get and micromamba. The first run downloads about 900 MB. Takes about three minutes.
"""

import time
from dataclasses import dataclass
from functools import partial

from lib.arguments import one_of
from lib.cases import Runner, Setup, case_parser
from lib.cluster_clients.clients import Clients, errors, longest_gap_s
from lib.cluster_clients.cluster import (
    TIMEOUT_S,
    check_data,
    primary_with_job,
    start_from_group,
    start_shard,
)
from lib.cluster_clients.keyless import Keyless
from lib.group_clients import libraries
from lib.programs import ROOT
from lib.topologies.group import Member
from lib.topologies.strong_cluster import StrongCluster, seed_of
from lib.waiting import POLL_S, Failed, wait_for_value

LIBRARIES = {**libraries.LIBRARIES, "node-redis": libraries.node_redis, "glide": libraries.glide}
SOURCES = ROOT / "tests/clients/resharding"
JOBS = {"source": "exporting", "target": "importing"}


@dataclass(frozen=True)
class Step:
    shards: int
    # The side of a move whose primary is killed.
    victim: str = ""
    kills_tool: bool = False


STEPS = [Step(2), Step(3, "source"), Step(4, "target", kills_tool=True), Step(3, "source", kills_tool=True), Step(2, "target"), Step(1)]


def kill_in_move(cluster: StrongCluster, side: str) -> Member:
    victim = wait_for_value(f"a move has a {side}", lambda: primary_with_job(cluster, JOBS[side]), TIMEOUT_S, POLL_S)
    victim.kill()
    return victim


def rebalance(cluster: StrongCluster, clients: Clients, step: Step, *options: str) -> None:
    tool = cluster.start_tool("rebalance", *options)
    victim = kill_in_move(cluster, step.victim) if step.victim else None
    if step.kills_tool:
        tool.kill()
        tool = cluster.start_tool("rebalance", *options)
    cluster.finish(tool)
    clients.wait_until_steady()
    if victim:
        victim.start()
    cluster.settle()


def take_step(cluster: StrongCluster, clients: Clients, step: Step) -> None:
    if step.shards > len(cluster.shards):
        cluster.add_shard(start_shard(cluster))
        rebalance(cluster, clients, step)
    else:
        rebalance(cluster, clients, step, "--drain", seed_of(cluster.shards[-1]))
        cluster.remove_shard()
    clients.wait_until_steady()
    check_data(cluster)


def print_row(shards: object, killed: str, cells: list[str]) -> None:
    print(f"{shards:<8}{killed:14}", *(f"{cell:>12}" for cell in cells), flush=True)


def judge_step(clients: Clients, step: Step, began: float) -> None:
    cells = [f"{longest_gap_s(it, began):.1f} ({len(errors(it, began))})" for it in clients.writers]
    print_row(step.shards, step.victim + ", tool" * step.kills_tool, cells)
    clients.check_writes()
    for writer in clients.writers:
        if not step.victim and (seen := errors(writer, began)):
            raise Failed(f"{writer.key} has got an error without a kill: {seen[0]}")


def judge_keyless(runs: list[Keyless], failures: list[str]) -> None:
    if failures:
        raise Failed("\n  ".join(["GLIDE's requests without keys:", *failures]))
    if runs:
        scans, calls, excused = (sum(len(it.lines(kind)) for it in runs) for kind in ("scan", "call", "error"))
        print(f"GLIDE: {scans} scans, all complete. {calls} right replies without keys, and {excused} errors after kills.")


def grow_and_shrink(setup: Setup, chosen: list[libraries.Library]) -> str:
    print(", ".join(f"{it.name} {it.version}" for it in chosen))
    print("\nThe longest time between two writes in seconds, and the number of errors in brackets.\n")
    print_row("shards", "killed", [it.name for it in chosen])
    cluster = start_from_group(setup)
    clients = Clients(cluster, chosen)
    runs, failures = [], []
    for number, step in enumerate(STEPS, 1):
        keyless = [Keyless(cluster, it, number) for it in chosen if it.name == "glide"]
        began = time.monotonic()
        take_step(cluster, clients, step)
        judge_step(clients, step, began)
        failures += [failure for it in keyless for failure in it.finish(bool(step.victim))]
        runs += keyless
    judge_keyless(runs, failures)
    return f"{clients.check_writes()} acknowledged writes, none lost, and no stale read"


def main() -> None:
    parser = case_parser("ci/cluster-clients", __doc__, names_cases=False)
    parser.add_argument("libraries", nargs="*", type=one_of(LIBRARIES), metavar="LIBRARY")
    chosen: list[libraries.Library] = []
    runner = Runner(parser, {"resharding": partial(grow_and_shrink, chosen=chosen)})
    names = dict.fromkeys(runner.options.libraries or LIBRARIES)
    runner.run(install=lambda: chosen.extend(LIBRARIES[name](SOURCES) for name in names), own_networks=False)
