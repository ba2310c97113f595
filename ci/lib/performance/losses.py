"""The acknowledged writes that Redis and Seawall lose under the same faults. ci/jepsen injects them, and needs root."""

import json
import shlex
import statistics
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from lib.performance.figures import Setup, Table, listing
from lib.performance.loss_cases import Case
from lib.performance.tools import started
from lib.waiting import Failed

# A run mostly waits for its faults. Runs that share the machine also meet the same disturbances.
RUNS_AT_ONCE = 6
# A run is inconclusive if, for example, the machine has stalled the harness. It then says nothing about the servers.
ATTEMPTS = 3
# A shorter run could end before its first fault.
LEAST_SECONDS = 30
# The faults end on time, while a load that a busy machine has slowed goes on without them. That would dilute the loss.
MOST_OVERTIME = 1.2

# A run's entry in the results.json of ci/jepsen.
Outcome = dict[str, Any]


@dataclass(frozen=True)
class Run:
    case: Case
    server: str
    words: Sequence[object]
    # It is 0 if the scenario decides.
    seconds: int
    attempt: int = 1


def measure(cases: Sequence[Case], setup: Setup) -> list[Table]:
    """Each case gets a table, with a row for each server."""
    runs = [run for case in cases for number in range(setup.rounds) for run in runs_of(case, number, setup)]
    outcomes: dict[str, dict[str, list[Outcome]]] = {case.title: {it.server: [] for it in runs if it.case is case} for case in cases}
    while runs:
        batch, runs = runs[:RUNS_AT_ONCE], runs[RUNS_AT_ONCE:]
        for run, outcome in zip(batch, play(batch), strict=True):
            if is_conclusive(run, outcome):
                outcomes[run.case.title][run.server].append(outcome)
            else:
                runs.insert(0, replace(run, attempt=run.attempt + 1))
    return [listing(title, {server: summary(it) for server, it in by_server.items()}) for title, by_server in outcomes.items()]


def runs_of(case: Case, number: int, setup: Setup) -> list[Run]:
    """All servers get the same seed, and so the same schedule of faults."""
    common: list[object] = ["--seed", number + 1]
    if seconds := case.seconds and setup.scaled(case.seconds, least=LEAST_SECONDS):
        common += ["--rate", case.rate, "--operations", case.rate * seconds]
    redis_title, redis = setup.redis
    sides = {redis_title: (case.scenario, "redis", redis), setup.first_title: (case.scenario, "seawall", setup.first_build)}
    if case.strong_scenario:
        sides[f"{setup.first_title} in strong mode"] = (case.strong_scenario, "seawall", setup.first_build)
    return [
        Run(case, title, [*shlex.split(scenario), "--target", target, "--server", program_of(command), *common], seconds)
        for title, (scenario, target, command) in sides.items()
    ]


def program_of(command: str) -> str:
    program, *options = shlex.split(command)
    if options:
        raise Failed(f"ci/jepsen takes a program without options, not {command!r}")
    return str(Path(program).resolve()) if "/" in program else program


def play(runs: Sequence[Run]) -> list[Outcome]:
    with ExitStack() as stack:
        folders = [Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="losses-"))) for _ in runs]
        processes = [stack.enter_context(started("jepsen", *run.words, "--out", out)) for run, out in zip(runs, folders, strict=True)]
        return [outcome_in(folder, process.communicate()[0]) for folder, process in zip(folders, processes, strict=True)]


def outcome_in(folder: Path, output: str) -> Outcome:
    """The exit status does not matter, since a run that breaks a promise has figures too."""
    file = folder / "results.json"
    if not file.exists():
        raise Failed(f"ci/jepsen has written no results:\n{output[-2000:]}")
    outcome: Outcome = json.loads(file.read_text())["runs"][0]
    return outcome


def is_conclusive(run: Run, outcome: Outcome) -> bool:
    verdict, reasons = outcome.get("verdict", "inconclusive"), "; ".join(outcome.get("why", []))
    if run.seconds and outcome.get("worked_s", 0) > MOST_OVERTIME * run.seconds:
        verdict, reasons = "inconclusive", f"the load has taken {outcome['worked_s']:.0f} s instead of {run.seconds}"
    counts = f"{outcome.get('lost')} of {outcome.get('acknowledged')} lost"
    print(f"{run.case.scenario}, {run.server}, seed {outcome['seed']}: {counts}, {verdict} {reasons:.200}", flush=True)
    if verdict == "inconclusive" and run.attempt == ATTEMPTS:
        raise Failed(f"{run.case.scenario} was inconclusive {ATTEMPTS} times with {run.server}: {reasons}")
    return bool(verdict != "inconclusive")


def summary(outcomes: Sequence[Outcome]) -> dict[str, float]:
    lost = [outcome["lost"] for outcome in outcomes]
    return {
        "acknowledged": sum(outcome["acknowledged"] for outcome in outcomes),
        "lost": sum(lost),
        "fewest lost": min(lost),
        "most lost": max(lost),
        "seconds without writes": statistics.median(outcome["without_writes_s"] for outcome in outcomes),
    }
