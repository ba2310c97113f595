"""Runs `seawall-sim test`, and reads its reports."""

import json
import os
import shlex
import subprocess
import tempfile
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.waiting import Failed

TOPOLOGIES = ("single", "replicated", "sentinel", "cluster", "group", "strong-cluster")
TIMEOUT_S = 600

Json = dict[str, Any]


@dataclass(frozen=True)
class Finding:
    case: str
    check: str
    replay: str


@dataclass(frozen=True)
class Report:
    # Has the files output.txt and report.json.
    folder: Path
    status: int
    seconds: float
    scenarios: list[Json]

    def count(self, *outcomes: str) -> int:
        return sum(scenario[outcome] for scenario in self.scenarios for outcome in outcomes)

    @property
    def runs(self) -> int:
        return self.count("passed", "failed", "inconclusive")

    def findings(self, check: str | None = None) -> list[Finding]:
        return [
            Finding(scenario["name"], run["failure"]["check"], run["replay"])
            for scenario in self.scenarios
            for case in scenario["cases"]
            for run in case["runs"]
            if run["failure"] and check in (None, run["failure"]["check"])
        ]

    def figure(self, name: str) -> dict[str, int]:
        """The worst value of a figure in each case."""
        return {scenario["name"]: int(scenario["figures"][name]) for scenario in self.scenarios}


@dataclass
class Simulator:
    program: Path
    home: Path
    jobs: int
    only: Sequence[str]
    failures: int = 0

    def selected(self, names: Collection[str]) -> list[str]:
        """Those programs or topologies of a part that --only names, or else all."""
        if not set(self.only) <= set(names):
            raise Failed(f"in this part, --only takes: {', '.join(names)}")
        return list(self.only or names)

    def folder(self, name: str) -> Path:
        return Path(tempfile.mkdtemp(prefix=f"{name}-", dir=self.home))

    def test(self, program: Sequence[str], *options: object, jobs: int | None = None) -> Report:
        words = (self.program, "test", "--jobs", jobs or self.jobs, *options, "--", *program)
        return self.run_line(shlex.join(map(str, words)))

    def run_line(self, line: str) -> Report:
        """Gives a command line to the shell, as a user does with a printed replay. Only --json is added."""
        folder, start = self.folder("run"), time.monotonic()
        report, output = folder / "report.json", folder / "output.txt"
        status = self.shell(line.replace(" -- ", f" --json {shlex.quote(str(report))} -- ", 1), output)
        if status not in (0, 1, 3) or not report.exists():
            raise Failed(f"{line} exited with {status}:\n{output.read_text()[-2000:]}")
        return Report(folder, status, time.monotonic() - start, json.loads(report.read_text())["scenarios"])

    def shell(self, line: str, output: Path) -> int:
        environment = {**os.environ, "PATH": f"{self.program.parent}:{os.environ['PATH']}"}
        output.write_text(f"$ {line}\n")
        with (
            output.open("a") as log,
            subprocess.Popen(["sh", "-c", f"exec {line}"], env=environment, stdout=log, stderr=log) as process,
        ):
            try:
                return process.wait(TIMEOUT_S)
            finally:
                # SIGKILL would not let the simulator stop its programs.
                process.terminate()

    def expect(self, holds: object, text: str, report: Report) -> None:
        """Prints the result of a check. The other checks go on after a failure."""
        print(f"ok      {text}" if holds else f"FAILED  {text}: see {report.folder}/output.txt", flush=True)
        self.failures += not holds


def note(text: str) -> None:
    print(f"        {text}", flush=True)
