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

import argparse
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from lib.cluster_clients.clients import Clients, errors, longest_gap_s
from lib.cluster_clients.cluster import POLL_S, TIMEOUT_S, Cluster, address
from lib.cluster_clients.keyless import Keyless
from lib.group_clients import libraries
from lib.group_operations.group import Member
from lib.programs import ROOT, ours
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed, wait_for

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


def kill_in_move(cluster: Cluster, side: str) -> Member:
    victim = wait_for(f"a move has a {side}", lambda: cluster.primary_with_job(JOBS[side]), TIMEOUT_S, POLL_S)
    assert isinstance(victim, Member)
    victim.kill()
    return victim


def rebalance(cluster: Cluster, clients: Clients, step: Step, *options: str) -> None:
    tool = cluster.start_tool("rebalance", *options)
    victim = kill_in_move(cluster, step.victim) if step.victim else None
    if step.kills_tool:
        tool.kill()
        tool = cluster.start_tool("rebalance", *options)
    cluster.finish(tool)
    clients.wait_until_steady()
    if victim:
        victim.start()
    for shard in cluster.shards:
        shard.wait_until_caught_up()


def take_step(cluster: Cluster, clients: Clients, step: Step) -> None:
    if step.shards > len(cluster.shards):
        cluster.add_shard()
        rebalance(cluster, clients, step)
    else:
        rebalance(cluster, clients, step, "--drain", address(cluster.shards[-1]))
        cluster.remove_shard()
    clients.wait_until_steady()
    cluster.check_data()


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


def run(program: str, chosen: list[libraries.Library], home: Path) -> None:
    print(", ".join(f"{it.name} {it.version}" for it in chosen))
    print("\nThe longest time between two writes in seconds, and the number of errors in brackets.\n")
    print_row("shards", "killed", [it.name for it in chosen])
    with ExitStack() as stack:
        cluster = Cluster(stack, program, home)
        clients = Clients(cluster, chosen)
        runs, failures = [], []
        for number, step in enumerate(STEPS, 1):
            keyless = [Keyless(cluster, it, number) for it in chosen if it.name == "glide"]
            began = time.monotonic()
            take_step(cluster, clients, step)
            judge_step(clients, step, began)
            failures += [failure for it in keyless for failure in it.finish(bool(step.victim))]
            runs += keyless
        print(f"\n{clients.check_writes()} acknowledged writes, none lost, and no stale read.")
        judge_keyless(runs, failures)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("libraries", nargs="*", metavar="LIBRARY")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    parser.add_argument("--keep", action="store_true", help="keeps the logs of a run that passes, too")
    options = parser.parse_args()
    if not set(options.libraries) <= set(LIBRARIES):
        parser.error(f"the libraries are: {', '.join(LIBRARIES)}")
    return options


def fetch(names: list[str]) -> list[libraries.Library]:
    try:
        return [LIBRARIES[name](SOURCES) for name in dict.fromkeys(names or LIBRARIES)]
    except (Failed, OSError) as error:
        print(f"ci/cluster-clients: {error}", file=sys.stderr)
        sys.exit(2)


def main() -> None:
    options = parsed()
    exit_on_signals()
    chosen, home = fetch(options.libraries), Path(tempfile.mkdtemp(prefix="cluster-clients-"))
    try:
        run(options.ours or ours(), chosen, home)
    except (Failed, Refused, OSError, subprocess.TimeoutExpired) as error:
        sys.exit(f"FAIL: {error}\nThe logs are in {home}.")
    if options.keep:
        print(f"The logs are in {home}.")
    else:
        shutil.rmtree(home)
