"""The GitHub action. Its scripts get the variables that a runner would set. Small scripts take the place of gh and cargo."""

import os
import re
import tempfile
import textwrap
from pathlib import Path
from subprocess import CompletedProcess

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.package_tests.case import ARCHIVE, NPM_PACKAGE, WHEEL, Case
from lib.package_tests.simulator import CLIENT, LOST_REPLY, expect_status
from lib.programs import PACKAGING

ACTION = PACKAGING / "action"
GH = """test "$1 $2 $3 $4 $5" = "release download $ACTION_REF --repo $ACTION_REPOSITORY"
cd "$RELEASE"; cp "$9" "${11}" "$7"
printf %s "$DAMAGE" >>"$7/$9"
"""
CARGO = """grep -q madsim .cargo/config.toml; test -z "${RUSTFLAGS+set}"
for target; do :; done
install -D "$BUILT" "$target/sweep/seawall-sim"
"""


class Job:
    """The files by which a runner and the steps of a job talk."""

    def __init__(self, case: Case) -> None:
        self.home = Path(tempfile.mkdtemp(dir=case.home, prefix="a job "))
        self.files = {name: self.home / name for name in ["GITHUB_PATH", "GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY"]}
        self.files["GITHUB_PATH"].write_text(f"{self.home}\n")
        for name, script in {"gh": GH, "cargo": CARGO}.items():
            (self.home / name).write_text(f"#!/bin/sh -e\n{script}")
            (self.home / name).chmod(0o755)

    def step(self, script: str, **variables: object) -> CompletedProcess[str]:
        declared = re.findall(r"^ +([A-Z_]+): ", (ACTION / "action.yml").read_text(), re.MULTILINE)
        path = ":".join([*reversed(self.files["GITHUB_PATH"].read_text().splitlines()), os.environ["PATH"]])
        runner = {"PATH": path, "RUNNER_TEMP": self.home, "GITHUB_ACTION_PATH": ACTION, "CARGO_TARGET_DIR": "", **self.files}
        env = {**dict.fromkeys(declared, ""), **runner, **variables}
        return attempt("bash", ACTION / script, cwd=self.home, env={name: str(value) for name, value in env.items()})

    def output(self, name: str) -> str:
        return dict(line.split("=", 1) for line in self.files["GITHUB_OUTPUT"].read_text().splitlines())[name]

    def install(self, **variables: object) -> Path:
        expect_status(self.step("install.sh", **variables), 0)
        return Path(self.output("program"))


def action(case: Case) -> str:
    lint()
    job = Job(case)
    program = job.install(INPUT_FROM=case.packages / WHEEL)
    check_sources(case, program)
    check_verdicts(job)
    check_mistakes(job)
    return "actionlint, the same program from each source, a pass, a finding, and inputs that stay text"


def lint() -> None:
    """actionlint reads the steps only of workflows, so they are put into one."""
    head, steps = (ACTION / "action.yml").read_text().split("  steps:\n")
    names = re.findall(r"^  ([\w-]+):$", head.partition("\noutputs:")[0], re.MULTILINE)
    inputs = ", ".join(f"{name}: {{type: string}}" for name in names)
    start = f"on:\n  workflow_call:\n    inputs: {{{inputs}}}\njobs:\n  action:\n    runs-on: ubuntu-24.04\n    steps:\n"
    run("actionlint", "-", stdin=start + textwrap.indent(steps, "  "))
    expect("expressions in shell text", re.findall(r" run: .*\$\{\{.*", steps), [])


def check_sources(case: Case, program: Path) -> None:
    job, version = Job(case), run(program, "--version").split()[1]
    for file in [program, case.package(ARCHIVE), case.package(NPM_PACKAGE)]:
        run("cmp", program, job.install(INPUT_FROM=file))
    run("cmp", program, job.install(BUILT=program, RUSTFLAGS="-Dwarnings"))
    release = {"ACTION_REPOSITORY": "example/seawall", "ACTION_REF": f"v{version}", "RELEASE": case.packages}
    run("cmp", program, job.install(**release))
    expect_in("the refusal of a damaged archive", job.step("install.sh", **release, DAMAGE="x").stderr, "the release's checksum")


def check_verdicts(job: Job) -> None:
    expect_status(job.step("test.sh", INPUT_RUN=CLIENT, INPUT_OPTIONS='--case no-fault\n--junit "$(echo a) *.xml"'), 0)
    expect("the reports", [file.name for file in job.home.glob("*.xml")], ["$(echo a) *.xml"])
    expect_status(job.step("test.sh", INPUT_RUN=CLIENT, INPUT_OPTIONS=f"--fault '{LOST_REPLY}'"), 1)
    expect("the output status", job.output("status"), "1")
    expect_in("the summary", job.files["GITHUB_STEP_SUMMARY"].read_text(), "duplicate")


def check_mistakes(job: Job) -> None:
    for source in ["release", "missing-*.whl", "GITHUB_*", "/bin/true", "$(touch expanded)"]:
        expect_status(job.step("install.sh", INPUT_FROM=source), 2)
    expect("whether an input was expanded", (job.home / "expanded").exists(), False)
    expect_status(job.step("test.sh", INPUT_RUN=CLIENT, INPUT_OPTIONS="--case no-fault 'open"), 2)
