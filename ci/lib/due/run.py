"""ci/test due [MINUTES] [STEP...]: runs the long tier's due steps on HEAD, the most urgent first, and saves each result.

Steps that are named run whether they are due or not. One computing step runs beside those with real servers.
The exit status is 1 if a step was not green or a point is overdue, 2 if no step could be run, and 130 after an interrupt.
"""

import argparse
import contextlib
import os
import signal
import sys
import threading
import time
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

from lib.due import inputs, logs, points
from lib.due.commands import Commands, Ended
from lib.due.history import History
from lib.due.policy import State, due_of, hunted_since, total_text
from lib.due.steps import STEP_MAX_S, Step, steps_of
from lib.due.survey import states_of
from lib.due.tables import CANNOT_RUN, FAIL, FLAKY, PASS, Finding, Problem, Row, Tables
from lib.due.tree import tree_of

# A computing step leaves the other cores to the step with real servers.
ONE_CORE = {"SEAWALL_JOBS": "1", "RUST_TEST_THREADS": "1"}
# The exit status of a command that `timeout` has stopped.
TIMED_OUT = 124


def report(text: str) -> None:
    # The rows are saved also if the terminal is gone.
    with contextlib.suppress(OSError):
        os.write(sys.stdout.fileno(), f"{time.strftime('%H:%M:%S')}  {text}\n".encode())


class Interrupted(Exception):
    """The running step gets no row."""


@dataclass
class Run:
    tables: Tables
    commands: Commands
    inputs: dict[str, inputs.Inputs]
    history: History
    timeout_s: float
    results: list[str] = field(default_factory=list)
    # Steps with servers install Debian's packages, which only one process can do at a time.
    installing: contextlib.AbstractContextManager[object] = field(default_factory=threading.Lock)

    def states(self, steps: Sequence[Step]) -> list[State]:
        return states_of(steps, self.inputs, self.tables.status().rows, self.history)

    def choose(self, tier: Sequence[Step], named: Sequence[Step]) -> list[Step]:
        """The due steps in their order. If steps are named, it is those: first the due ones, and then the oldest."""
        due = [it.state.step for it in due_of(self.states(tier), datetime.now(UTC))]
        if not named:
            return due
        others = [it.step for it in sorted(self.states(named), key=lambda it: it.ended) if it.step not in due]
        return [step for step in due if step in named] + others

    def run_all(self, steps: Sequence[Step], minutes: float, jobs: int) -> None:
        """The lanes with servers share one iterator, so each takes the most urgent step that is left."""
        computing, with_servers = ([step for step in steps if step.has_servers == has_servers] for has_servers in (False, True))
        lanes = [iter(computing), *[iter(with_servers)] * jobs]
        end = time.monotonic() + minutes * 60
        with ThreadPoolExecutor(len(lanes)) as pool:
            list(pool.map(lambda lane: self.run_in_order(lane, end), lanes))

    def run_in_order(self, steps: Iterable[Step], end: float) -> None:
        for step in steps:
            try:
                self.save(step, *self.result_of(step))
            except Interrupted:
                return
            if time.monotonic() >= end:
                return

    def result_of(self, step: Step) -> tuple[str, Ended]:
        with self.installing if step.has_servers else contextlib.nullcontext():
            prepared = self.commands.run(f"{step.name}.prepare", ["--prepare", step.name], {})
        self.check_interrupt()
        if prepared.status != 0:
            return CANNOT_RUN, Ended(prepared.status, 0, prepared.log)
        seed = {"SEAWALL_SEED": str(self.tables.take_seeds(step.seeds))} if step.seeds else {}
        first = last = self.attempt(step, step.name, seed)
        if first.status == 0:
            return PASS, first
        if step.has_servers and is_timing(first):
            report(f"{step.name} has failed for its timing, and is repeated")
            last = self.attempt(step, f"{step.name}.again", seed)
        if last.status == 0:
            return FLAKY, first
        self.add_findings(self.specific_findings(step, last, seed) or [self.finding(step, seed, step.name, message_of(last))])
        return FAIL, last

    def attempt(self, step: Step, log_name: str, seed: dict[str, str]) -> Ended:
        report(f"{step.name} begins")
        variables = seed | {"SEAWALL_POINTS": str(self.tables.points_file)} | ({} if step.has_servers else ONE_CORE)
        ended = self.commands.run(log_name, [step.name], variables, self.timeout_s)
        if ended.status != 0 and self.commands.interrupted.is_set():
            # Its seeds are not tried again, so what they have found is kept.
            self.add_findings(logs.failing_seeds(ended.output(), self.commands.tree.commit))
            raise Interrupted
        return ended

    def check_interrupt(self) -> None:
        if self.commands.interrupted.is_set():
            raise Interrupted

    def specific_findings(self, step: Step, ended: Ended, seed: dict[str, str]) -> list[Finding]:
        found = logs.failing_seeds(ended.output(), self.commands.tree.commit)
        if step.has_servers and (line := logs.lost_write(ended.output())):
            found.append(self.finding(step, seed, "lost write", line))
        return found

    def finding(self, step: Step, seed: dict[str, str], check: str, message: str) -> Finding:
        replay = " ".join([*(f"{name}={value}" for name, value in seed.items()), "ci/test", step.name])
        return logs.finding(self.commands.tree.commit, replay, check, message)

    def add_findings(self, found: Sequence[Finding]) -> None:
        self.tables.add_findings(found)
        for it in found:
            report(f"finding: {it.check}: {it.message}\n          {it.replay}")

    def check_points(self, tier: Sequence[Step]) -> bool:
        """Adds a finding for each point that the hunt has missed for a week. Returns whether there is none."""
        hunted = hunted_since(self.states(tier))
        overdue = points.overdue(points.read(self.tables.points_file), hunted) if hunted else []
        commit = self.commands.tree.commit
        self.add_findings([logs.finding(commit, "ci/test points", "unmet point", f"no hunt has met it for a week: {it}") for it in overdue])
        return not overdue

    def save(self, step: Step, result: str, ended: Ended) -> None:
        commit, hashes = self.commands.tree.commit, self.history.cell(inputs.of_step(self.inputs, step.name))
        self.tables.save_row(Row(step.name, commit, result, ended.seconds, hashes, datetime.now(UTC)))
        self.results.append(result)
        report(f"{step.name}: {result}, {ended.seconds} s" + ("" if result == PASS else f"; see {ended.log}"))
        if ended.seconds > STEP_MAX_S:
            report(f"{step.name} took more than {STEP_MAX_S // 60} minutes. Unless the machine was busy, split it in ci/lib/steps/long.sh")


def is_timing(ended: Ended) -> bool:
    """Whether a second attempt may decide. It may not after a lost write or a failing seed."""
    log = ended.output()
    if logs.lost_write(log) or logs.failing_seeds(log, ""):
        return False
    return logs.is_timing(log, has_timed_out=ended.status in (None, TIMED_OUT))


def message_of(ended: Ended) -> str:
    return "it has timed out" if ended.status is None else logs.first_failure(ended.output())


def build(commands: Commands) -> None:
    report(f"building {commands.tree.commit} in {commands.tree.path}. The logs are in {commands.tree.logs}")
    built = commands.run("build", ["--prepare"], {})
    if built.status != 0 and not commands.interrupted.is_set():
        raise Problem(f"the build has failed: {logs.first_failure(built.output())}; see {built.log}")


def run_chosen(run: Run, tier: Sequence[Step], steps: Sequence[Step], minutes: float, jobs: int) -> bool:
    """Returns whether all that has run is green."""
    build(run.commands)
    if not run.commands.interrupted.is_set():
        run.run_all(steps, minutes, jobs)
    has_hunted = any(it.inputs.kind == inputs.HUNT for it in run.states(steps))
    has_points, green = not has_hunted or run.check_points(tier), run.results.count(PASS)
    report(f"{len(run.results)} of {len(steps)} steps have run, and {green} passed. Commit the changed tables, ci/*.tsv")
    return has_points and green == len(run.results)


def run_due(checkout: Path, options: argparse.Namespace, interrupted: threading.Event) -> int:
    tables = Tables(checkout)
    with tree_of(checkout) as tree:
        tier, named = steps_of(tree.path), steps_of(tree.path, options.steps) if options.steps else []
        # A damaged table ends the run now, and not after the first step.
        tables.findings()
        points.read(tables.points_file)
        tables.keep_only([step.name for step in tier])
        run = Run(tables, Commands(tree, interrupted), inputs.read(tree.path), History(checkout, tree.commit), options.timeout * 60)
        steps = run.choose(tier, named)
        is_green = not steps or run_chosen(run, tier, steps, options.minutes, options.jobs)
        report(total_text(due_of(run.states(tier), datetime.now(UTC))))
    return 130 if interrupted.is_set() else int(not is_green)


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("ci/test due", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--timeout", type=float, default=40, metavar="MINUTES", help="stops a step that hangs (default: 40)")
    parser.add_argument("--jobs", type=int, default=1, choices=range(1, 17), metavar="N", help="runs N steps with real servers at once (default: 1)")
    parser.add_argument("steps", nargs="*", metavar="[MINUTES] STEP", help="no step begins later than MINUTES after the build (default: 45)")
    options = parser.parse_intermixed_args()
    has_minutes = options.steps and options.steps[0].replace(".", "", 1).isdecimal()
    options.minutes = float(options.steps.pop(0)) if has_minutes else 45
    return options


def main() -> None:
    options, interrupted = read_options(), threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        # Under nohup it goes on.
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda *_: interrupted.set())
    try:
        sys.exit(run_due(Path.cwd(), options, interrupted))
    except (Problem, OSError) as problem:
        print(f"ci/test due: {problem}", file=sys.stderr)
        sys.exit(2)


if __name__ == "__main__":
    main()
