"""Sends every command with extreme arguments to a server of its own, under `ulimit -v` of four times maxmemory.

Exits with status 1 if the server ends or hangs, if replies are malformed, or if a command was left out, and with status 2
if the run could not be completed. Time is a verdict only with --stalls.

Cases come from the transcripts and COMMAND DOCS, so a new command needs no code here. A new type needs values in
ci/lib/extremes/data.py. Each finding prints the command that repeats it at the same commit. If a death needs memory
that earlier cases have left in the allocator, repeat the whole run.

  FAULT              the server ends, panics, or sleeps for 20 s while it owes a reply, or a reply below 64 KB is malformed
  LEFT OUT           a name in COMMAND LIST was not sent, and has no stated reason
  STALL              a read holds up a PING for more than 50 ms. A busy machine can hide that
  slow in Redis too  Redis 8.8 does no better with that read. It does not fail the run
  abandoned          the server has used up --case-cpu, as in an endless loop. It does not fail the run
"""

import argparse
import itertools
import shlex
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from lib import arguments, programs
from lib.arguments import tool_parser
from lib.extremes import stalls
from lib.extremes.cases import Case, Generator, cases_in_round
from lib.extremes.commands import LASTING, NOT_SENT, Command, discover
from lib.extremes.exchange import End
from lib.extremes.target import Outcome, Target
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

# A command without a successful reply gets these cases too, until it has one. They are sent alone.
FURTHER_CASES = range(1_000_000, 1_000_048, 4)
FAILURES = ("FAULT", "STALL")


def duration_s(word: str) -> float:
    unit = {"s": 1, "m": 60, "h": 3600}.get(word[-1:])
    return arguments.positive(word[:-1]) * unit if unit else arguments.positive(word)


def parse() -> argparse.Namespace:
    parser = tool_parser("ci/fuzz extremes", __doc__)
    add = parser.add_argument
    add("--ours", metavar="PROGRAM", help="the server, with options if any. Default: a build with the profile sweep")
    add("--seed", type=int, default=int(time.time()), help="default: a new one")
    add("--only", default="*", metavar="PATTERN", help="commands, such as 'json.*,client|list'")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--rounds", type=arguments.count, default=1, help="a round has 1 or 4 cases of each command. Default: 1")
    length.add_argument("--for", dest="for_s", type=duration_s, metavar="TIME", help="such as 90s or 10m; at least one round")
    length.add_argument("--case", type=int, metavar="NUMBER", help="only this case of each command")
    add("--case-cpu", type=arguments.positive, default=5, metavar="SECONDS", help="when a case is abandoned. Default: 5")
    add("--stalls", action="store_true", help="send only reads, and fail if one holds up a PING for over 50 ms of CPU time")
    add("--verbose", action="store_true", help="print each case before it is sent")
    return parser.parse_args()


@dataclass
class Run:
    options: argparse.Namespace
    ours: Target
    redis: Target | None
    sent: Counter[str] = field(default_factory=Counter)
    succeeded: Counter[str] = field(default_factory=Counter)
    findings: Counter[str] = field(default_factory=Counter)

    def play(self, case: Case) -> None:
        if self.options.verbose:
            print(f"{case.command.name} {case.number}: {case}", flush=True)
        outcome = self.ours.run(case, pings=self.options.stalls)
        self.sent[case.command.name] += 1
        self.succeeded[case.command.name] += outcome.succeeded
        if outcome.fault:
            self.report("FAULT", case, outcome.fault)
        elif outcome.end is End.ABANDONED:
            self.report("abandoned", case, f"not done after {self.options.case_cpu} s of CPU time")
        if self.redis and not outcome.fault:
            self.check_stall(self.redis, case, outcome)

    def seek_success(self, generator: Generator, command: Command) -> None:
        for number in FURTHER_CASES:
            if command.arguments and command.name not in LASTING and not self.succeeded[command.name]:
                self.play(generator.case(command, number))

    def check_stall(self, redis: Target, case: Case, outcome: Outcome) -> None:
        stall_s = stalls.confirmed_s(self.ours, case, outcome)
        if stall_s > stalls.STALL_MAX_S:
            excused, theirs = stalls.compare(self.ours, redis, case, stall_s)
            self.report("slow in Redis too" if excused else "STALL", case, f"a PING waits {stall_s * 1000:.0f} ms; {theirs}")

    def report(self, kind: str, case: Case, text: str) -> None:
        self.findings[kind] += 1
        again = ["--ours", self.options.ours, "--seed", self.options.seed, "--only", case.command.name, "--case", case.number]
        again += ["--case-cpu", max(5, self.options.case_cpu), *["--stalls"] * self.options.stalls]
        print(f"{kind}: {case}\n  {text}\n  again: ci/fuzz extremes {shlex.join(map(str, again))}", flush=True)

    def left_out(self) -> list[str]:
        """By COMMAND LIST, which the generator does not use."""
        if self.options.only != "*" or self.options.stalls:
            return []
        self.ours.server.disconnect()
        names = {it.decode().lower() for it in self.ours.server.call("COMMAND", "LIST")}
        containers = {it.partition("|")[0] for it in names if "|" in it}
        return sorted(names - containers - set(NOT_SENT) - set(self.sent))

    def conclude(self) -> bool:
        for reason, names in itertools.groupby(NOT_SENT, NOT_SENT.get):
            print(f"Not sent: {' '.join(names)} ({reason})")
        print(f"Without a successful reply: {' '.join(it for it in self.sent if not self.succeeded[it]) or 'none'}")
        if missing := self.left_out():
            print(f"LEFT OUT without a reason: {' '.join(missing)}")
        print(f"{self.sent.total()} cases of {len(self.sent)} commands, {self.succeeded.total()} with a successful reply")
        print(", ".join(f"{kind}: {count}" for kind, count in sorted(self.findings.items())) or "No findings")
        return not missing and not any(self.findings[it] for it in FAILURES)


def choose(commands: dict[str, Command], options: argparse.Namespace) -> list[Command]:
    patterns = options.only.lower().split(",")
    named = [it for it in commands.values() if any(fnmatchcase(it.name, pattern) for pattern in patterns)]
    if chosen := [it for it in named if it.is_read or not options.stalls]:
        return chosen
    raise Failed(f"--only {options.only!r} matches no command that is sent")


def schedule(commands: list[Command], options: argparse.Namespace) -> Iterator[tuple[Command, int]]:
    if options.case is not None:
        yield from ((it, options.case) for it in commands)
        return
    start_s = time.monotonic()
    for index in itertools.count() if options.for_s else range(options.rounds):
        for command in commands:
            if index and options.for_s and time.monotonic() - start_s > options.for_s:
                return
            count = cases_in_round(command)
            yield from ((command, index * count + it) for it in range(count))


def start(stack: ExitStack, program: str, limit_cpu_s: float, has_all_types: bool) -> Target:
    home = stack.enter_context(tempfile.TemporaryDirectory(prefix="extremes-"))
    target = Target(program, f"{home}/server", limit_cpu_s)
    stack.callback(target.server.kill)
    target.fill(has_all_types)
    return target


def redis_program() -> str:
    if program := programs.installed().get("redis88"):
        return program
    raise Failed("--stalls needs Redis 8.8: run ci/install peers")


def passes(stack: ExitStack, options: argparse.Namespace) -> bool:
    redis = start(stack, redis_program(), options.case_cpu, has_all_types=False) if options.stalls else None
    ours = start(stack, options.ours, options.case_cpu, has_all_types=True)
    with closing(ours.server.connect()) as connection:
        generator = Generator(options.seed, discover(connection), ours.creators, only_alone=options.stalls)
    commands = choose(generator.commands, options)
    print(f"Seed {options.seed}, {len(commands)} commands, {ours.used_bytes >> 20} MB of data", flush=True)
    run = Run(options, ours, redis)
    for command, number in schedule(commands, options):
        run.play(generator.case(command, number))
    for command in commands if options.case is None else []:
        run.seek_success(generator, command)
    return run.conclude()


def main() -> None:
    options = parse()
    exit_on_signals()
    if not options.ours:
        programs.build("seawall", default_profile="sweep")
        options.ours = programs.path_of(default_profile="sweep")
    try:
        with ExitStack() as stack:
            sys.exit(0 if passes(stack, options) else 1)
    except (Failed, Refused, OSError) as error:
        print(f"ci/fuzz extremes: {error}", file=sys.stderr)
        sys.exit(2)
