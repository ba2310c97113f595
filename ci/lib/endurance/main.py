"""Gives Seawall and Redis 8.8 the same random configuration and workload, and reports where Seawall is much worse.

  ci/endurance                               one random seed, for a minute
  ci/endurance --seeds 100..160              the seeds 100 to 159
  ci/endurance --seeds 7 --seconds 3600      one seed, for an hour
  ci/endurance --seeds 7 --describe          prints what the seed draws, and runs nothing

Both servers run at the same time, in rounds of 15 seconds. If a figure breaks its rule, the seed runs again, and the
figure is a finding if it breaks the rule in the same round. docs/testing/endurance.md has the workloads and the rules.

The exit status is 1 after a finding. Otherwise it is 2 if a seed could not run, and else 0.
"""

import argparse
import contextlib
import io
import os
import random
import shlex
import shutil
import signal
import subprocess
import sys
import traceback

from lib import programs
from lib.arguments import positive, tool_parser
from lib.endurance import report
from lib.endurance.comparison import compare
from lib.endurance.draw import draw_plan
from lib.endurance.plan import ROUND_S, Plan
from lib.endurance.rules import Summary, Verdict
from lib.endurance.side import Program
from lib.ports import free_port
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

CANNOT_RUN = (Failed, Refused, OSError, subprocess.CalledProcessError)


def seed_range(word: str) -> range:
    first, dots, end = word.partition("..")
    seeds = range(int(first), int(end) if dots else int(first) + 1)
    if not seeds or seeds.start < 0:
        raise argparse.ArgumentTypeError(f"{word} is neither a seed nor a range such as 0..10")
    return seeds


def parse_options() -> argparse.Namespace:
    parser = tool_parser("ci/endurance", __doc__)
    add = parser.add_argument
    add("--seeds", "--seed", type=seed_range, metavar="N|FIRST..END", help="END is left out. By default one random seed")
    add("--seconds", type=positive, default=60, metavar="N", help="for each seed, rounded up to whole rounds (60)")
    add("--ours", metavar="PROGRAM", help="may have options. By default $SERVER, or else Seawall is built")
    add("--theirs", metavar="PROGRAM", help="may have options. By default redis88-server of `ci/install peers`")
    add("--describe", action="store_true", help="prints what each seed draws, and runs nothing")
    add("--once", action="store_true", help="repeats no seed, so a busy machine can cause a finding")
    add("--verbose", action="store_true", help="prints all figures of each round")
    options = parser.parse_args()
    options.seeds = options.seeds or seed_range(str(random.randrange(10**9)))
    return options


# ---- The programs.


def our_command() -> str:
    """A build without optimisation would be slower than Redis in everything."""
    if named := os.environ.get("SERVER"):
        return named
    programs.build("seawall", default_profile="sweep")
    return shlex.quote(programs.path_of(default_profile="sweep"))


def their_command() -> str:
    # The search names each missing server, although only one is needed here.
    with contextlib.redirect_stdout(io.StringIO()):
        found = programs.installed().get("redis88")
    if not found:
        raise Failed("Redis 8.8 is missing. Run `ci/install peers`, or name it with --theirs")
    return shlex.quote(found)


def program(name: str, command: str) -> Program:
    words = shlex.split(command)
    if not (words and shutil.which(os.path.expanduser(words[0]))):
        raise Failed(f"{command} is no program")
    return Program(name, command, free_port(), free_port())


# ---- The runs.


def replay_command(plan: Plan, options: argparse.Namespace) -> str:
    """The length is part of it, because the TTLs of a cache depend on it."""
    words = ["ci/endurance", "--seeds", str(plan.seed), "--seconds", str(plan.rounds * ROUND_S)]
    for option, command in (("--ours", options.ours), ("--theirs", options.theirs)):
        words += [option, command] if command else []
    return shlex.join(words)


def first_run(plan: Plan, both: tuple[Program, Program], verbose: bool) -> Summary:
    summary = Summary()
    with compare(plan, both) as comparison:
        for pairs in comparison.rounds():
            summary.add(pairs)
            report.print_pairs(pairs if verbose else [])
    report.print_pairs([] if verbose else summary.worst())
    return summary


def second_run(plan: Plan, both: tuple[Program, Program], verdict: Verdict) -> None:
    """Ends after the last round that can confirm a suspect."""
    print("  the seed runs again", flush=True)
    with compare(plan, both) as comparison:
        for number, pairs in enumerate(comparison.rounds(), 1):
            verdict.on_second_run(pairs)
            if not verdict.has_suspect_after(number):
                break
    for measure in verdict.suspects:
        print(f"  not confirmed: {measure.title()}", flush=True)


def has_findings(plan: Plan, both: tuple[Program, Program], options: argparse.Namespace) -> bool:
    report.print_heading(plan)
    verdict = Verdict(first_run(plan, both, options.verbose), repeats=not options.once)
    try:
        if verdict.suspects:
            second_run(plan, both, verdict)
    finally:
        # The findings so far are printed also if the second run fails or is interrupted.
        report.print_findings(plan, list(verdict.findings.values()), replay_command(plan, options))
    return bool(verdict.findings)


def run_seeds(options: argparse.Namespace) -> int:
    """Returns the exit status."""
    theirs = program("theirs", options.theirs or their_command())
    both = program("ours", options.ours or our_command()), theirs
    with_findings, not_run = [], []
    for seed in options.seeds:
        try:
            if has_findings(draw_plan(seed, options.seconds), both, options):
                with_findings.append(seed)
        except CANNOT_RUN as error:
            print(f"ci/endurance: seed {seed} cannot run: {error}", file=sys.stderr, flush=True)
            not_run.append(seed)
    print(f"seeds: {len(options.seeds)}, with findings: {with_findings or 'none'}, could not run: {not_run or 'none'}")
    return 1 if with_findings else 2 if not_run else 0


def main() -> None:
    options = parse_options()
    if options.describe:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        for seed in options.seeds:
            report.print_description(draw_plan(seed, options.seconds))
        return
    exit_on_signals()
    try:
        sys.exit(run_seeds(options))
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    except CANNOT_RUN as error:
        print(f"ci/endurance: {error}", file=sys.stderr)
    except Exception:  # noqa: BLE001
        # Python would exit with status 1, which means a finding.
        traceback.print_exc()
    sys.exit(2)
