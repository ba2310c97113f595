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
of the rounds. Ratios are taken within each round, and have their range. All servers share one disk and the cores, also with
the clients, so the rates say little about three machines. Use a release build, an idle machine, and a --dir on a real disk.

Exits with status 1 if a median misses its target, and with 2 if the run could not be completed. With 2 the logs are kept.
"""

import argparse
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence

from lib.arguments import count
from lib.group_costs.etcd import Etcd
from lib.group_costs.load import CLIENTS, Contender, Cost
from lib.group_costs.seawall import as_group, as_replicated, as_shard
from lib.performance.command_line import Parser, site_kept_on_errors
from lib.performance.rows import Row, median_rows, print_rows
from lib.topologies.site import Site

LEAST_RATE_OF_REPLICATION = 0.8
MOST_CPU_OF_ETCD = 0.2
MOST_CLUSTER_CPU_OF_GROUP = 1.1
# With fewer, connecting takes too much of a turn.
FEWEST_REQUESTS = 5000
REQUESTS = 20_000
WRITE_CPU, READ_CPU = (f"µs of CPU time of three servers for {what}" for what in ("a write", "a linearizable read"))


def take_turns(sides: Sequence[Contender], rounds: int, turn: Callable[[Contender], Cost]) -> Iterator[list[Cost]]:
    """Yields the costs of each round, in the order of `sides`. Every other round runs in the opposite order."""
    for number in range(rounds):
        costs = {side: turn(side) for side in (reversed(sides) if number % 2 else sides)}
        yield [costs[side] for side in sides]


def group_rows(site: Site, rounds: int, requests: int, etcd_program: str | None, etcd_connections: int = CLIENTS) -> Iterator[Row]:
    group, replicated = as_group(site), as_replicated(site)
    etcds = [Etcd(site, etcd_program, etcd_connections)] if etcd_program else []
    for ours, plain, *others in take_turns([group, replicated, *etcds], rounds, lambda it: it.write(requests)):
        yield Row("writes a second", [ours.per_second, plain.per_second], LEAST_RATE_OF_REPLICATION, replicated.title, is_minimum=True)
        yield Row(WRITE_CPU, [ours.cpu_us, plain.cpu_us], None, replicated.title)
        yield from (Row(WRITE_CPU, [ours.cpu_us, it.cpu_us], MOST_CPU_OF_ETCD, etcds[0].title) for it in others)
    for etcd in etcds:
        for costs in take_turns([group, etcd], rounds, lambda it: it.read(requests)):
            yield Row(READ_CPU, [it.cpu_us for it in costs], MOST_CPU_OF_ETCD, etcd.title)


def shard_rows(site: Site, rounds: int, requests: int) -> Iterator[Row]:
    group, shard = as_group(site), as_shard(site)
    turns: dict[str, Callable[[Contender], Cost]] = {WRITE_CPU: lambda it: it.write(requests), READ_CPU: lambda it: it.read(requests)}
    for title, turn in turns.items():
        for costs in take_turns([shard, group], rounds, turn):
            yield Row(f"{title} in {shard.title}", [it.cpu_us for it in costs], MOST_CLUSTER_CPU_OF_GROUP, group.title)


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_ours()
    parser.add_argument("--etcd", metavar="PROGRAM", default=shutil.which("etcd"), help="etcd (default: the one on PATH)")
    parser.add_argument("--cluster", action="store_true", help="compares the CPU time of a strong cluster with that of a group")
    parser.add_argument("--rounds", metavar="N", type=count, default=6, help="turns of each deployment (default: 6)")
    parser.add_count("--requests", REQUESTS, 1_000_000, "requests in each turn", least=FEWEST_REQUESTS)
    parser.add_count("--etcd-connections", CLIENTS, CLIENTS, "the connections that etcd's clients share")
    parser.add_dir()
    return parser.parse_args()


def main() -> None:
    options = parsed()
    if not options.etcd and not options.cluster:
        print("etcd: left out, it is not on PATH and --etcd names none", flush=True)
    sizes = options.rounds, options.requests
    with site_kept_on_errors("ci/group-costs", options) as site:
        rows = shard_rows(site, *sizes) if options.cluster else group_rows(site, *sizes, options.etcd, options.etcd_connections)
        print(f"Medians of {options.rounds} rounds, each of {options.requests:,} requests from {CLIENTS} clients\n", flush=True)
        missed = print_rows(median_rows(rows))
    sys.exit(1 if missed else 0)
