"""Checks with real processes that a client of the proxy sees a failover of a group only as a pause.

  ci/proxy [--ours PROGRAM] [--old PROGRAM] [--keep] [OPTION...] [CASE...]

A word such as `counts` names all cases that begin with it.

  loopback/sidecar    Plain clients of a sidecar get exact replies while the primary is killed, stopped and told to fail over.
  loopback/tls        The same with TLS on all connections. Each proxy requires a trusted certificate.
  loopback/members    A rolling restart leaves no write in doubt for the clients of the members' proxy ports.
  counts/sidecar      redis-py, ioredis and go-redis neither retry nor reconnect, while the primary is killed, stopped,
                      cut off and told to fail over. Each reply must be that of a single server: to pipelines,
                      transactions, EVALSHA, BLPOP and a subscriber, after a login and SELECT.
  counts/haproxy      The control: the same load with retries, through HAProxy, must show doubled writes or errors.
  jobs/NAME           Celery, BullMQ and Sidekiq run each job once through ten failovers.
  faulty/NAME         Versions of libraries with public bugs in reconnecting are not harmed.
  restarts/replies    Remembered replies survive an AOF rewrite and a restart of all members.
  restarts/rolling    The clients of a sidecar notice nothing of a rolling restart.
  restarts/upgrade    A group of a release without the proxy is upgraded member by member under load.
  memory/many         Many connections take at most 64 KB each, and all continue after a kill.
  memory/unread       A client that never reads is closed at its output limit.
  memory/short        Short connections leave nothing behind.
  speed/writes        Writes a second, CPU time and bytes of the log, beside HAProxy and direct connections.
  speed/pause         With 100 connections, the pause exceeds the election by at most 100 ms in the median.

The cases `speed` run only if they are named. Give them a release build and an idle machine.
The cases `loopback` need only OpenSSL. The others need root, HAProxy and Sidekiq (`ci/install proxy`), npm, apt-get and micromamba.
"""

import argparse
from collections.abc import Callable, Mapping
from functools import cache, partial

from lib.arguments import count, positive
from lib.cases import Case, Runner, Setup, case_parser, matching
from lib.proxy import (
    costs,
    counts,
    encrypted,
    faulty,
    loopback,
    memory,
    pause,
    queues,
    remembered,
    restarts,
)
from lib.proxy.workloads import LIBRARIES, Libraries

# The control gets each kind of fault twice, unless --faults is lower.
CONTROL_FAULTS = 10


def multiple_of_step(word: str) -> int:
    if count(word) % queues.JOBS_STEP:
        raise argparse.ArgumentTypeError(f"{word} is no multiple of {queues.JOBS_STEP}")
    return int(word)


def make_parser() -> argparse.ArgumentParser:
    parser = case_parser("ci/proxy", __doc__, restarts.RELEASE)
    add = parser.add_argument
    add("--faults", type=count, default=100, metavar="N", help="the kills, stops and cuts of counts/sidecar (%(default)s)")
    add("--jobs", type=multiple_of_step, default=10_000, metavar="N", help="for each queue (%(default)s)")
    add("--haproxy", action="store_true", help="the cases `faulty` go through HAProxy, where each is expected to fail")
    add("--rounds", type=count, default=9, metavar="N", help="of the cases `speed` (%(default)s)")
    add("--turn", type=positive, default=1.5, metavar="SECONDS", help="of each way in a round of speed/writes (%(default)s)")
    add("--connections", type=count, default=10_000, metavar="N", help="of memory/many (%(default)s)")
    add("--seconds", type=positive, default=180, help="of memory/short (%(default)s)")
    return parser


@cache
def command(install: Callable[[], list[str]]) -> list[str]:
    """The first call installs, so it must come before a case has left the machine's network."""
    return install()


def commands(libraries: Libraries) -> dict[str, list[str]]:
    return {name: command(install) for name, install in libraries.items()}


def queue_cases(options: argparse.Namespace) -> Mapping[str, Case]:
    def jobs(name: str, setup: Setup) -> str:
        return queues.run_jobs(setup, command(queues.QUEUES[name]), options.jobs)

    def faulty_queue(name: str, setup: Setup) -> str:
        return faulty.run_queue(setup, command(faulty.QUEUES[name]), options.haproxy)

    return {f"jobs/{it}": partial(jobs, it) for it in queues.QUEUES} | {f"faulty/{it}": partial(faulty_queue, it) for it in faulty.QUEUES}


def make_cases(options: argparse.Namespace) -> dict[str, Case]:
    return {
        "loopback/sidecar": loopback.through_sidecar,
        "loopback/tls": encrypted.through_tls,
        "loopback/members": loopback.restart_members,
        "counts/sidecar": lambda setup: counts.through_sidecar(setup, commands(LIBRARIES), options.faults),
        "counts/haproxy": lambda setup: counts.through_haproxy(setup, commands(LIBRARIES), min(options.faults, CONTROL_FAULTS)),
        **queue_cases(options),
        "faulty/ioredis": lambda setup: faulty.run_counters(setup, commands(faulty.COUNTERS), options.haproxy),
        "faulty/redis-cli": lambda setup: faulty.run_cli(setup, options.haproxy),
        "restarts/replies": remembered.survive_restart,
        "restarts/rolling": lambda setup: restarts.behind_sidecar(setup, commands(LIBRARIES)),
        "restarts/upgrade": lambda setup: restarts.upgrade(setup, commands(LIBRARIES)),
        "memory/many": lambda setup: memory.many_connections(setup, options.connections),
        "memory/unread": memory.never_reads,
        "memory/short": lambda setup: memory.short_connections(setup, options.seconds),
        "speed/writes": lambda setup: costs.measure(setup, options.rounds, options.turn),
        "speed/pause": lambda setup: pause.measure(setup, options.rounds),
    }


# What each case installs.
NEEDS: Mapping[str, Libraries] = {
    **dict.fromkeys(("counts/sidecar", "counts/haproxy", "restarts/rolling", "restarts/upgrade"), LIBRARIES),
    **{f"jobs/{name}": {name: install} for name, install in queues.QUEUES.items()},
    **{f"faulty/{name}": {name: install} for name, install in faulty.QUEUES.items()},
    "faulty/ioredis": faulty.COUNTERS,
}


def main() -> None:
    parser = make_parser()
    cases = make_cases(parser.parse_args())
    runner = Runner(parser, cases, only_by_name=matching("speed", cases))
    names = [name for name, _ in runner.cases]
    runner.run(
        needs_old=runner.has("restarts/upgrade"),
        install=lambda: [commands(NEEDS.get(name, {})) for name in names],
        own_networks=matching("loopback", names) != names,
    )
