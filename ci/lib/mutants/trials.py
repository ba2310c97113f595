"""Runs the simulator: first without a mutant, to see which runs reach which, then with each."""

import os
import re
import resource
import subprocess
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import zip_longest
from pathlib import Path

# A run that needs more has met an endless loop, or memory that grows without end.
RUN_CPU_MAX_S = 30
# The same for a surveyed run, as a multiple of what it has needed without a mutant, with some seconds for the verdict.
SLOWDOWN_MAX, VERDICT_S = 10, 3
# A mutant whose value was never another one can only matter by side effects. Few runs show these.
RUNS_WITHOUT_DIFFERENCE = 3
RUN_BYTES_MAX = 6 << 30
# A transcript is short, and further seeds of it seldom show more.
NEW_SEEDS_MAX = 30
NEW_RANDOM_SEEDS_MAX = 400
PASSED, INCONCLUSIVE = 0, 3
# The transcripts of the Raft core are tests of this program beside the simulator, and count as one run.
CORE_TESTS, CORE = "engine-tests", "group_core"


@dataclass(frozen=True)
class Run:
    """A seed of a scenario, or of the transcript with this path."""

    scenario: str
    seed: int

    @property
    def is_transcript(self) -> bool:
        return self.scenario.endswith(".txt") or self.scenario == CORE

    def command(self, simulator: Path) -> list[str]:
        if self.scenario == CORE:
            return [str(simulator.with_name(CORE_TESTS)), CORE, "--nocapture", "--test-threads", "1"]
        if self.is_transcript:
            return [str(simulator), "transcript", self.scenario, "--seeds", f"{self.seed}..{self.seed + 1}"]
        return [str(simulator), "run", "--scenario", self.scenario, "--seed", str(self.seed)]


@dataclass
class Result:
    run: Run
    status: int
    output: str
    cpu_s: float
    # For each mutant, the logarithm of how often it was reached, and of how often its value was another one.
    reached: Counter[int] = field(default_factory=Counter)
    differs: Counter[int] = field(default_factory=Counter)

    @property
    def trace(self) -> str:
        return "".join(re.findall(r"\btrace\s+([0-9a-f]{16})", self.output))

    @property
    def reason(self) -> str:
        """The first line of the verdict."""
        verdict = re.search(r"FAILED\s+(.*)", self.output)
        return verdict.group(1)[:200] if verdict else f"the simulator ended with status {self.status}"


@dataclass
class Verdict:
    """`not reached`, `no difference`, `no effect`, `survived` or `found`: see `ci/mutants --help`."""

    outcome: str
    cpu_s: float = 0.0
    runs: int = 0
    witness: str = ""
    is_by_transcript: bool = False


def output_of(simulator: Path, *words: str) -> str:
    return subprocess.run([simulator, *words], check=True, capture_output=True, text=True).stdout


def surveyed(simulator: Path, seeds: int, part: str) -> list[Run]:
    """The scenario `transcripts` plays many in a run. One at a time, a mutant gets only those that reach it."""
    scenarios = re.findall(r"^  (\S+)", output_of(simulator, "list").split("Injected bugs:")[0], re.MULTILINE)
    runs = [Run(name, seed) for name in scenarios if name != "transcripts" for seed in range(seeds)]
    paths = output_of(simulator, "transcript", "--list").splitlines()
    runs += [Run(path, seed) for seed, path in enumerate([CORE, *paths])]
    return [run for run in runs if part in run.scenario]


def play(simulator: Path, run: Run, mutant: int | None, cpu_max_s: int = RUN_CPU_MAX_S) -> Result:
    command = run.command(simulator)
    environment = os.environ | {"SEAWALL_MUTANT": "" if mutant is None else str(mutant)}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as child:
        resource.prlimit(child.pid, resource.RLIMIT_CPU, (cpu_max_s, cpu_max_s))
        resource.prlimit(child.pid, resource.RLIMIT_AS, (RUN_BYTES_MAX, RUN_BYTES_MAX))
        output = child.stdout.read().decode(errors="replace") if child.stdout else ""
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    cpu_s = usage.ru_utime + usage.ru_stime
    return Result(run, child.returncode, output, cpu_s, counted("reached", output), counted("differs", output))


def counted(word: str, output: str) -> Counter[int]:
    return Counter(int(number) for number in re.findall(rf"{word} mutant (\d+)", output))


def has_failed(result: Result) -> bool:
    return result.status not in (PASSED, INCONCLUSIVE)


def in_turns(results: list[Result]) -> list[Run]:
    """The first run of each scenario, then the second of each, and so on. Transcripts are short, so twelve follow each."""
    by_scenario: dict[str, list[Run]] = {}
    for result in (result for result in results if not result.run.is_transcript):
        by_scenario.setdefault(result.run.scenario, []).append(result.run)
    runs = [run for turn in zip_longest(*by_scenario.values()) for run in turn if run]
    transcripts = (result.run for result in results if result.run.is_transcript)
    return [run for turn in zip_longest(runs, *[transcripts] * 12) for run in turn if run]


def candidates(mutant: int, survey: list[Result]) -> Iterator[Run]:
    """The runs in which a mutant differs from the code, most often first, and then new seeds of their scenarios."""
    reaching = [result for result in survey if result.reached[mutant] and not has_failed(result)]
    reaching.sort(key=lambda result: (-result.differs[mutant], -result.reached[mutant], result.cpu_s))
    differing = in_turns([result for result in reaching if result.differs[mutant]])
    yield from differing or in_turns(reaching)[:RUNS_WITHOUT_DIFFERENCE]
    first = 1 + max(result.run.seed for result in survey)
    for seed in range(first, first + NEW_RANDOM_SEEDS_MAX):
        runs = (Run(scenario, seed) for scenario in dict.fromkeys(run.scenario for run in differing) if scenario != CORE)
        yield from (run for run in runs if not run.is_transcript or seed < first + NEW_SEEDS_MAX)


def try_mutant(simulator: Path, mutant: int, survey: list[Result], cpu_max_s: float) -> Verdict:
    """A failure counts only if the same run passes without the mutant."""
    verdict, traces = Verdict("not reached"), {result.run: result.trace for result in survey}
    limits_s = {result.run: int(SLOWDOWN_MAX * result.cpu_s) + VERDICT_S for result in survey}
    for run in candidates(mutant, survey):
        result = play(simulator, run, mutant, limits_s.get(run, RUN_CPU_MAX_S))
        verdict.cpu_s, verdict.runs = verdict.cpu_s + result.cpu_s, verdict.runs + 1
        if has_failed(result) and (run in traces or not has_failed(play(simulator, run, None))):
            return Verdict("found", verdict.cpu_s, verdict.runs, f"{run.scenario} seed {run.seed}: {result.reason}", run.is_transcript)
        has_differed = verdict.outcome == "survived" or traces.get(run, result.trace) != result.trace
        verdict.outcome = "survived" if has_differed else "no effect"
        if verdict.cpu_s >= cpu_max_s:
            break
    if verdict.outcome == "no effect" and not any(result.differs[mutant] for result in survey):
        verdict.outcome = "no difference"
    return verdict
