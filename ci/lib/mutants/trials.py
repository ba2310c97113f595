"""Runs the simulator: first without a mutant, to see which runs reach which, then with each."""

import os
import re
import resource
import subprocess
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import count, zip_longest
from pathlib import Path

# A run that needs more has met an endless loop, or memory that grows without end.
RUN_CPU_MAX_S = 30
RUN_BYTES_MAX = 6 << 30
PASSED, INCONCLUSIVE = 0, 3


@dataclass(frozen=True)
class Run:
    scenario: str
    seed: int


@dataclass
class Result:
    run: Run
    status: int
    output: str
    cpu_s: float
    # For each mutant, the logarithm of how often it was reached.
    reached: Counter[int] = field(default_factory=Counter)

    @property
    def trace(self) -> str:
        return "".join(re.findall(r"^\s*trace\s+(\w+)", self.output, re.MULTILINE))

    @property
    def reason(self) -> str:
        """The first line of the verdict."""
        verdict = re.search(r"FAILED\s+(.*)", self.output)
        return verdict.group(1)[:200] if verdict else f"the simulator ended with status {self.status}"


@dataclass
class Verdict:
    """`not reached`, `found`, `survived` (some run took another course) or `no effect` (none did)."""

    outcome: str
    cpu_s: float = 0.0
    runs: int = 0
    witness: str = ""


def scenarios(simulator: Path) -> list[str]:
    listing = subprocess.run([simulator, "list"], check=True, capture_output=True, text=True).stdout
    return re.findall(r"^  (\S+)", listing.split("Injected bugs:")[0], re.MULTILINE)


def play(simulator: Path, run: Run, mutant: int | None) -> Result:
    command = [str(simulator), "run", "--scenario", run.scenario, "--seed", str(run.seed)]
    environment = os.environ | {"SEAWALL_MUTANT": "" if mutant is None else str(mutant)}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as child:
        resource.prlimit(child.pid, resource.RLIMIT_CPU, (RUN_CPU_MAX_S, RUN_CPU_MAX_S))
        resource.prlimit(child.pid, resource.RLIMIT_AS, (RUN_BYTES_MAX, RUN_BYTES_MAX))
        output = child.stdout.read().decode(errors="replace") if child.stdout else ""
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    reached = Counter(int(number) for number in re.findall(r"reached mutant (\d+)", output))
    return Result(run, child.returncode, output, usage.ru_utime + usage.ru_stime, reached)


def has_failed(result: Result) -> bool:
    return result.status not in (PASSED, INCONCLUSIVE)


def candidates(mutant: int, survey: list[Result]) -> Iterator[Run]:
    """The runs that reach a mutant, and then new seeds of their scenarios. Those that reach it most come first."""
    by_scenario: dict[str, list[Run]] = {}
    for result in sorted(survey, key=lambda result: -result.reached[mutant]):
        if result.reached[mutant] and not has_failed(result):
            by_scenario.setdefault(result.run.scenario, []).append(result.run)
    yield from (run for turn in zip_longest(*by_scenario.values()) for run in turn if run)
    for seed in count(1 + max(result.run.seed for result in survey)) if by_scenario else ():
        yield from (Run(scenario, seed) for scenario in by_scenario)


def try_mutant(simulator: Path, mutant: int, survey: list[Result], cpu_max_s: float) -> Verdict:
    """A failure counts only if the same run passes without the mutant."""
    verdict, traces = Verdict("not reached"), {result.run: result.trace for result in survey}
    for run in candidates(mutant, survey):
        result = play(simulator, run, mutant)
        verdict.cpu_s, verdict.runs = verdict.cpu_s + result.cpu_s, verdict.runs + 1
        if has_failed(result) and (run in traces or not has_failed(play(simulator, run, None))):
            return Verdict("found", verdict.cpu_s, verdict.runs, f"{run.scenario} seed {run.seed}: {result.reason}")
        has_differed = verdict.outcome == "survived" or traces.get(run, result.trace) != result.trace
        verdict.outcome = "survived" if has_differed else "no effect"
        if verdict.cpu_s >= cpu_max_s:
            break
    return verdict
