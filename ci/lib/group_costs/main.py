"""Measures what strong mode costs, against ordinary replication and against etcd.

  ci/group-costs [--ours PROGRAM] [--etcd PROGRAM | --cluster] [--rounds N] [--requests N]

Three deployments run on loopback, and take turns in each round:
  - a group of three members
  - a Seawall primary with two replicas, all with appendfsync always. The primary does not wait for the replicas
  - three members of etcd with default settings. They are left out if there is no etcd

With --cluster the group takes turns with a shard of a strong cluster instead. That shard has all slots. Two further shards
watch it, and their own CPU time is not counted.

Each has 10,000 keys of 16 bytes with values of 32 bytes. 50 clients send one request at a time to its primary or leader:
redis-benchmark for Seawall, and a small client of gRPC for etcd. Reads at the group and at etcd are linearizable.
After each turn, all three servers must have applied every write, and every read must have found its key.

CPU time is user and system time of all three servers, until the last has applied the writes. The output has the median
of the rounds, and their range. Ratios are taken within each round. All servers share one disk and the cores, also with
the clients, so the rates say little about three machines. Use a release build, an idle machine, and a --dir on a real disk.

Exits with status 1 if a median misses its target, and with 2 if the run could not be completed. With 2 the logs are kept.
"""

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from lib import programs
from lib.group_costs.etcd import Etcd
from lib.group_costs.load import CLIENTS, Cost, Deployment
from lib.group_costs.seawall import (
    BENCHMARK,
    start_group,
    start_replicated,
    start_shard,
)
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

LEAST_RATE_OF_REPLICATION = 0.8
MOST_CPU_OF_ETCD = 0.2
MOST_CLUSTER_CPU_OF_GROUP = 1.1
# With fewer, connecting takes too much of a turn.
FEWEST_REQUESTS = 5000
MOST_REQUESTS = 1_000_000
ROW = "  {:<24}{:>10}   {:<20}{}"

# The figures of each round, by the title of the deployment.
Costs = dict[str, list[Cost]]


def take_turns(what: str, turns: dict[str, Callable[[int], Cost]], options: argparse.Namespace) -> Costs:
    """Every other round has the opposite order."""
    costs: Costs = {title: [] for title in turns}
    for number in range(options.rounds):
        for title in reversed(turns) if number % 2 else turns:
            costs[title].append(turns[title](options.requests))
        print(f"{what}, round {number + 1} of {options.rounds}; load of the machine: {os.getloadavg()[0]:.1f}", flush=True)
    return costs


def print_row(title: str, values: Sequence[float], form: str, remark: str = "") -> None:
    spread = f"{min(values):{form}} to {max(values):{form}}"
    print(ROW.format(title, format(statistics.median(values), form), spread, remark).rstrip())


def compare(heading: str, ours: list[float], title: str, theirs: list[float], form: str) -> list[float]:
    """Prints the figures of both sides. Returns the ratio of each round."""
    print(f"\n{heading}")
    print_row("group", ours, form)
    print_row(title, theirs, form)
    return [one / other for one, other in zip(ours, theirs, strict=True)]


def print_verdict(ratios: list[float], target: str, is_met: bool) -> None:
    print_row("ratio", ratios, ".3f", f"target: {target}, {'met' if is_met else 'MISSED'}")


def cpu_ratios(what: str, ours: list[Cost], title: str, theirs: list[Cost]) -> list[float]:
    heading = f"CPU time of three servers for {what}, in microseconds"
    return compare(heading, [it.cpu_us for it in ours], title, [it.cpu_us for it in theirs], ".1f")


def report_replication(ours: list[Cost], title: str, theirs: list[Cost]) -> bool:
    ratios = compare("Writes a second", [it.per_second for it in ours], title, [it.per_second for it in theirs], ",.0f")
    is_met = statistics.median(ratios) >= LEAST_RATE_OF_REPLICATION
    print_verdict(ratios, f"at least {LEAST_RATE_OF_REPLICATION}", is_met)
    print_row("ratio", cpu_ratios("a write", ours, title, theirs), ".3f")
    return is_met


def report_etcd(what: str, ours: list[Cost], title: str, theirs: list[Cost]) -> bool:
    ratios = cpu_ratios(what, ours, title, theirs)
    is_met = statistics.median(ratios) <= MOST_CPU_OF_ETCD
    print_verdict(ratios, f"at most {MOST_CPU_OF_ETCD}", is_met)
    return is_met


def report_cluster(what: str, group: list[Cost], title: str, shard: list[Cost]) -> bool:
    ratios = [1 / ratio for ratio in cpu_ratios(what, group, title, shard)]
    is_met = statistics.median(ratios) <= MOST_CLUSTER_CPU_OF_GROUP
    print_verdict(ratios, f"at most {MOST_CLUSTER_CPU_OF_GROUP} of the group's", is_met)
    return is_met


def print_heading(options: argparse.Namespace) -> None:
    print(f"\nMedian and range of {options.rounds} rounds, each of {options.requests:,} requests from {CLIENTS} clients")


def built() -> str:
    programs.build("seawall", default_profile="release")
    return programs.path_of(default_profile="release")


def run(options: argparse.Namespace, home: Path) -> bool:
    """Returns whether all targets are met."""
    if not shutil.which(BENCHMARK):
        raise Failed(f"{BENCHMARK} is not installed")
    program = options.ours or os.environ.get("SERVER") or built()
    return (run_cluster if options.cluster else run_group)(options, program, home)


def run_cluster(options: argparse.Namespace, program: str, home: Path) -> bool:
    with ExitStack() as stack:
        group, shard = start_group(stack, program, home), start_shard(stack, program, home)
        writes = take_turns("writes", {it.title: it.write for it in (group, shard)}, options)
        reads = take_turns("reads", {it.title: it.read for it in (group, shard)}, options)
    print_heading(options)
    kinds = {"a write": writes, "a linearizable read": reads}
    verdicts = [report_cluster(what, costs[group.title], shard.title, costs[shard.title]) for what, costs in kinds.items()]
    return all(verdicts)


def run_group(options: argparse.Namespace, program: str, home: Path) -> bool:
    if not options.etcd:
        print("etcd: left out, it is not on PATH and --etcd names none", flush=True)
    with ExitStack() as stack:
        group, replicated = start_group(stack, program, home), start_replicated(stack, program, home)
        etcd = Etcd(stack, options.etcd, home, options.etcd_connections) if options.etcd else None
        deployments: list[Deployment] = [group, replicated, *filter(None, [etcd])]
        writes = take_turns("writes", {it.title: it.write for it in deployments}, options)
        reads = take_turns("reads", {group.title: group.read, etcd.title: etcd.read}, options) if etcd else {}
    print_heading(options)
    verdicts = [report_replication(writes[group.title], replicated.title, writes[replicated.title])]
    if etcd:
        for what, costs in (("a write", writes), ("a linearizable read", reads)):
            verdicts.append(report_etcd(what, costs[group.title], etcd.title, costs[etcd.title]))
    return all(verdicts)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--ours", metavar="PROGRAM", help="Seawall (default: SERVER, or else a release is built)")
    add("--etcd", metavar="PROGRAM", default=shutil.which("etcd"), help="etcd (default: the one on PATH)")
    add("--cluster", action="store_true", help="compares the CPU time of a strong cluster with that of a group")
    add("--rounds", metavar="N", type=int, default=6, help="turns of each deployment (default: 6)")
    add("--requests", metavar="N", type=int, default=20_000, help="requests in each turn (default: 20000)")
    add("--etcd-connections", metavar="N", type=int, default=CLIENTS, help="how many etcd's clients share (default: one each)")
    add("--dir", type=Path, default=Path(), help="where the servers' files are put (default: the current directory)")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not FEWEST_REQUESTS <= options.requests <= MOST_REQUESTS:
        parser.error(f"--requests must be from {FEWEST_REQUESTS} to {MOST_REQUESTS}")
    if not 1 <= options.etcd_connections <= CLIENTS:
        parser.error(f"--etcd-connections must be from 1 to {CLIENTS}")
    if not options.dir.is_dir():
        parser.error(f"{options.dir} is no directory")
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    home = Path(tempfile.mkdtemp(prefix="group-costs-", dir=options.dir)).resolve()
    try:
        all_met = run(options, home)
    except (Failed, Refused, OSError, subprocess.SubprocessError) as error:
        print(f"ci/group-costs: {error}\nThe logs are in {home}.", file=sys.stderr)
        sys.exit(2)
    shutil.rmtree(home)
    sys.exit(0 if all_met else 1)
