"""Builds the test modules, and runs one file of tests in a folder that looks like the sources."""

import os
import re
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from lib.commands import run
from lib.modules.catalog import HOME, PEERS, peer_program
from lib.waiting import Failed

DRIVER = Path(__file__).with_name("driver.tcl")
TIMEOUT_S = int(os.environ.get("UNIT_TIMEOUT_S", "300"))
# The first would be a file outside the case's folder. The others are switches for the developers of Redis and Valkey.
DROPPED_LINES = re.compile(r"(?m)^(pidfile|propagation-error-behavior|enable-debug-assert) .*")
# Its patterns know no fields of Redis 8.8 for slow commands, and it sends many wrong passwords.
ADDED_LINES = {"moduleauth": "slowlog-log-slower-than -1\nauth-failure-delay 0\n"}


class Result(NamedTuple):
    # began, passed, failed, skipped; or unloads: it has passed only because its MODULE UNLOAD was left out.
    outcome: str
    title: str
    details: str


def tests_of(product: str) -> Path:
    return HOME / "sources" / product / "tests"


def modules_of(product: str) -> Path:
    """They are inside the part `sources`, and so are built again when that is replaced."""
    return HOME / "sources/test-modules" / product


def build_modules() -> None:
    for product in PEERS:
        modules_of(product).mkdir(parents=True, exist_ok=True)
        for source in sorted(tests_of(product).glob("modules/*.c")):
            if not (library := modules_of(product) / f"{source.stem}.so").exists():
                run("cc", "-w", "-shared", "-fPIC", "-pthread", "-I", source.parents[2] / "src", "-o", f"{library}.new", source)
                Path(f"{library}.new").rename(library)


def make_tree(home: Path, product: str, unit: str, program: str) -> None:
    shutil.copytree(tests_of(product), home / "tests", ignore=shutil.ignore_patterns("modules"))
    shutil.copytree(modules_of(product), home / "tests/modules")
    (home / "src").mkdir()
    (home / f"src/{product}-server").symlink_to(program)
    (home / f"src/{product}-cli").symlink_to(peer_program(PEERS[product]).removesuffix("server") + "cli")
    settings, helper = home / "tests/assets/default.conf", home / "tests/test_helper.tcl"
    settings.write_text(DROPPED_LINES.sub("", settings.read_text()) + ADDED_LINES.get(unit, ""))
    # Seawall's nodes share no such secret, so the wait for a cluster compares only their slots.
    clusters = home / "tests/support/cluster_util.tcl"
    clusters.write_text(clusters.read_text().replace("debug internal_secret", "ping"))
    helper.write_text(helper.read_text().rpartition("\nif {$::client}")[0] + DRIVER.read_text())


def run_driver(home: Path, environment: dict[str, str]) -> int | None:
    """Returns None after a timeout. No server outlives it."""
    with (home / "output").open("w") as output:
        command = ["tclsh", "tests/test_helper.tcl"]
        driver = subprocess.Popen(command, cwd=home, env=environment, stdout=output, stderr=output, start_new_session=True)
    try:
        return driver.wait(TIMEOUT_S)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with suppress(ProcessLookupError):
            os.killpg(driver.pid, signal.SIGKILL)
        driver.wait()


def run_unit(home: Path, unit: str, skipped: list[str]) -> list[Result]:
    status = run_driver(home, {**os.environ, "UNIT": unit, "SKIPPED": "\n".join(skipped)})
    results = [Result(*line.split("\t")) for line in (home / "results.tsv").read_text(errors="replace").splitlines()]
    if status != 0:
        cause = f"no end within {TIMEOUT_S} s" if status is None else (home / "output").read_text(errors="replace")[-600:]
        raise Failed(f"{cause}. The last test was: {results[-1].title if results else 'none'}")
    return [result for result in results if result.outcome != "began"]


def crashes(home: Path) -> list[str]:
    logs = (log.read_text(errors="replace") for log in home.glob("tests/tmp/**/std*"))
    return [line for log in logs for line in log.splitlines() if re.search("crashed by signal|BUG REPORT|Sanitizer", line)]
