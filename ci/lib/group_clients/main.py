"""Measures how soon client libraries write again after an incident: with a group, and with Redis and its sentinels.

  ci/group-clients [--ours PROGRAM] [--redis PROGRAM] [--quick] [--only INCIDENT] [LIBRARY...]

The libraries are jedis, go-redis, redis-py and ioredis. All write at the same time, every 20 ms, with their default
settings. Lettuce and StackExchange.Redis are not included: they come from Maven and NuGet, which this tool does not use.

  failover      FAILOVER, or SENTINEL FAILOVER. Six rounds.
  kill          The primary is killed, and stays down until the clients have recovered. Redis's sentinels run on. Three rounds.
  kill-machine  As kill, but one of Redis's sentinels is killed, too. A member always takes its sentinel port with it.
  restart       All processes are killed, and started at once.
  one-by-one    All are killed. One machine is alone for 8 s. The former primary starts 5 s after the second.
  one-address   As one-by-one, with clients that are given only the address of the first machine.
  apart         All are killed. Two machines start, and their ports for data are blocked for 8 s. The former primary
                stays down until the clients have recovered.

Each incident is also run with syncs that take 10 ms. Redis syncs each write, and has down-after-milliseconds 2000.
A time begins at the command, at the kill, or when a majority is back. It ends with the first write after which none
fails, is lost, or takes a second. It can be too long by the time of two writes.

Exits with status 1 if a client of the group does not recover, or the group loses an acknowledged write, and keeps the
logs then. Times and Redis's failures are only reported. A library that cannot be fetched is left out, unless it is named.
Needs root, cc, a JDK, npm, apt-get and micromamba. The first run downloads about 900 MB. Takes about four minutes.
"""

import argparse
import multiprocessing
import os
import signal
import statistics
from collections import Counter

from lib.arguments import one_of
from lib.cases import Runner, Setup, case_parser
from lib.checks import require
from lib.commands import run
from lib.group_clients.incidents import INCIDENTS
from lib.group_clients.libraries import LIBRARIES, Library
from lib.group_clients.trials import Result, Trial, run_trial
from lib.programs import installed
from lib.waiting import Failed

# Trials mostly wait, so more of them run at a time than there are cores.
PARALLEL_TRIALS = 6
TIMEOUT_S = 30
QUICK_TIMEOUT_S = 15
# A smaller difference between two times says nothing.
RESOLUTION_S = 0.1


def fetch_libraries(named: list[str]) -> list[Library]:
    libraries = []
    for name in dict.fromkeys(named or LIBRARIES):
        try:
            libraries.append(LIBRARIES[name]())
        except (Failed, OSError) as error:
            if named:
                raise
            print(f"{name}: left out, {error}", flush=True)
    if not libraries:
        raise Failed("no library could be fetched")
    return libraries


def plan(options: argparse.Namespace, libraries: list[Library], setup: Setup) -> list[Trial]:
    """Each trial of ours is followed by the same with Redis."""
    rounds = {name: it.quick_rounds if options.quick else it.rounds for name, it in INCIDENTS.items()}
    timeout_s = QUICK_TIMEOUT_S if options.quick else TIMEOUT_S
    return [
        Trial(name, is_slow, is_ours, program, libraries, rounds[name] or 1, timeout_s, setup.home)
        for name in INCIDENTS
        if (name in options.only if options.only else rounds[name])
        for is_slow in ([True] if options.quick else [False, True])
        for is_ours, program in [(True, setup.ours), (False, options.redis)]
    ]


def run_trials(trials: list[Trial]) -> list[Result]:
    # After Ctrl-C the pool sends SIGTERM, and each trial stops its servers.
    context, ignored = multiprocessing.get_context("fork"), (signal.SIGINT, signal.SIG_IGN)
    with context.Pool(PARALLEL_TRIALS, signal.signal, ignored, maxtasksperchild=1) as pool:
        return pool.map(run_trial, trials, chunksize=1)


def times_of(result: Result, library: str) -> list[float]:
    return [seconds for seconds in result.seconds.get(library, []) if seconds is not None]


def cell(result: Result, library: str) -> str:
    rounds, times = len(result.seconds.get(library, [])), times_of(result, library)
    if len(times) < rounds:
        return f"never in {rounds - len(times)} of {rounds}"
    if not times:
        return "not measured"
    return f"{statistics.median(times):.2f}" + (f" ({max(times):.2f})" if rounds > 1 else "")


def is_later(own: list[float], theirs: list[float]) -> bool:
    return bool(own and theirs) and statistics.median(own) > statistics.median(theirs) + RESOLUTION_S


def print_table(results: list[Result]) -> None:
    print("\nSeconds until writes succeed steadily: the median, and the longest in brackets.\n")
    print(f"{'incident':27}{'library':10}{'Seawall':>17}{'Redis':>17}")
    for own, theirs in zip(results[::2], results[1::2], strict=True):
        for name in (library.name for library in own.trial.libraries):
            remark = "   later" if is_later(times_of(own, name), times_of(theirs, name)) else ""
            print(f"{own.trial.title:27}{name:10}{cell(own, name):>17}{cell(theirs, name):>17}{remark}")


def print_failures(name: str, results: list[Result]) -> None:
    print(f"\n{name} has lost {sum(it.lost for it in results)} of {sum(it.acknowledged for it in results)} acknowledged writes.")
    for result in results:
        for failure, count in Counter(result.failures).items():
            mark = "FAIL " if result.trial.is_ours else ""
            print(f"  {mark}{result.trial.title}: {failure}" + (f" ({count} times)" if count > 1 else ""))


def compare(setup: Setup, options: argparse.Namespace, libraries: list[Library]) -> str:
    """The trials run side by side, so together they are one case."""
    print(", ".join(f"{it.name} {it.version}" for it in libraries), flush=True)
    results = run_trials(plan(options, libraries, setup))
    print_table(results)
    print_failures("Redis", results[1::2])
    print_failures("Seawall", results[::2])
    print(f"\nLoad of the machine: {os.getloadavg()[0]:.1f}")
    require(not any(result.failures for result in results[::2]), "a client of the group has not recovered, or a write is lost")
    return "all clients of the group have recovered"


def make_parser() -> argparse.ArgumentParser:
    parser = case_parser("ci/group-clients", __doc__, names_cases=False)
    add = parser.add_argument
    add("libraries", nargs="*", type=one_of(LIBRARIES), metavar="LIBRARY")
    add("--redis", metavar="PROGRAM", help="by default Redis 8.8 of `ci/install peers`, or else redis-server")
    add("--quick", action="store_true", help="only with slow syncs, in fewer rounds, without kill-machine and one-by-one")
    add("--only", action="append", choices=INCIDENTS, metavar="INCIDENT", help="may be repeated")
    return parser


def main() -> None:
    libraries: list[Library] = []
    runner: Runner = Runner(make_parser(), {"incidents": lambda setup: compare(setup, runner.options, libraries)})
    options = runner.options

    def install() -> None:
        options.redis = options.redis or installed().get("redis88", "redis-server")
        for program in (options.ours, options.redis):
            print(run(program, "--version").strip(), flush=True)
        libraries.extend(fetch_libraries(options.libraries))

    runner.run(install=install)
