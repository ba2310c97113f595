"""Runs one turn of the hunt in the simulator, and reads what that prints.

Every failure is reported in the form of the simulator's own reports, from which `ci/test due` makes its findings.
"""

import re
import subprocess
from dataclasses import dataclass

from lib.sweep.points import COUNTED, NEVER_MET
from lib.sweep.schedule import Repeat, Turn

# No turn comes near this time unless a run hangs.
TIMEOUT_S = 600
REPLAY = "cargo run --profile sweep -p seawall-sim --"
MET_SELDOM = re.compile(r"^  met in only \d+ of the runs: (.*)$", re.MULTILINE)
TRACE = re.compile(r"^  trace +(.*)$", re.MULTILINE)
REPORT = re.compile(r"^\S+ seed \d+: (FAILED|INCONCLUSIVE)$", re.MULTILINE)
TWO_TRACES = re.compile(r"seed \d+ is not deterministic: .*")


@dataclass(frozen=True)
class Outcome:
    # The reports of the runs that have not passed. Empty if all have passed.
    failures: str = ""
    # The points that the turn has not met. None if it has not counted points.
    unmet: frozenset[str] | None = None
    # The names of all points of the server. Only a turn of one or two runs lists them, and for others this is None.
    points: frozenset[str] | None = None


def report(turn: Turn, verdict: str, message: str, words: list[str]) -> str:
    return f"{turn.scenario} seed {turn.seeds.start}: {verdict}\n\n{message}\n\n  replay    {REPLAY} {' '.join(words)}\n"


def failure_of(turn: Turn, words: list[str], output: str) -> str:
    """The report for a command that has failed. The simulator prints none if it crashes, hangs or sees two traces."""
    own = output if REPORT.search(output) else ""
    if two_traces := TWO_TRACES.search(output):
        return own + report(turn, "NOT DETERMINISTIC", two_traces[0], words)
    return own or report(turn, "ABORTED", output.strip().rpartition("\n")[2], words) + output


def outcome_of_sweep(turn: Turn, words: list[str], output: str) -> Outcome:
    """The exit status tells nothing here, since a sweep with --every-point also fails for each point that it has not met."""
    if not (counted := COUNTED.search(output)):
        return Outcome(failure_of(turn, words, output))
    failures = "" if "\nproblems  none\n" in output else failure_of(turn, words, output[: counted.start()])
    unmet = frozenset(NEVER_MET.findall(output))
    named = unmet.union(MET_SELDOM.findall(output))
    return Outcome(failures, unmet, named if len(named) == int(counted[1]) else None)


@dataclass(frozen=True)
class Simulator:
    program: str
    jobs: int

    def play(self, turn: Turn) -> Outcome:
        if turn.repeat is Repeat.IN_TWO_PROCESSES:
            return self.compare_processes(turn)
        words = ["sweep", "--scenario", turn.scenario, "--seeds", f"{turn.seeds.start}..{turn.seeds.stop}"]
        words += ["--check-determinism"] if turn.repeat is Repeat.IN_PROCESS else []
        return outcome_of_sweep(turn, words, self.call([*words, "--every-point", "--jobs", str(self.jobs)])[1])

    def compare_processes(self, turn: Turn) -> Outcome:
        """A sweep prints no trace of a run that passes, so this uses `run`, which counts no points."""
        words, traces = ["run", "--scenario", turn.scenario, "--seed", str(turn.seeds.start)], []
        for _ in range(2):
            has_passed, output = self.call(words)
            if not has_passed or not (trace := TRACE.search(output)):
                return Outcome(failure_of(turn, words, output))
            traces.append(trace[1])
        if traces[0] == traces[1]:
            return Outcome()
        return Outcome(report(turn, "NOT DETERMINISTIC", f"two processes give two traces: {traces[0]}, then {traces[1]}", words))

    def call(self, words: list[str]) -> tuple[bool, str]:
        """Returns whether the simulator has succeeded, and all that it has printed."""
        try:
            ended = subprocess.run([self.program, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT_S, check=False)
        except subprocess.TimeoutExpired as expired:
            return False, f"{(expired.stdout or b'').decode(errors='replace')}\nthe simulator has not ended within {TIMEOUT_S} s\n"
        signal = f"\nthe simulator was ended by signal {-ended.returncode}\n" if ended.returncode < 0 else ""
        return ended.returncode == 0, ended.stdout.decode(errors="replace") + signal
