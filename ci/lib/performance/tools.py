"""The parts that run another command of ci/ as a process, and make tables of its output."""

import json
import os
import re
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from lib.performance.figures import Rows, Setup, Table, listing, transposed
from lib.programs import ROOT
from lib.waiting import Failed

NUMBER = r"[+-]?\d[\d,]*(?:\.\d+)?"


@contextmanager
def started(tool: str, *words: object) -> Iterator[subprocess.Popen[str]]:
    """If the block ends early, the tool gets one signal, and time to stop its servers."""
    command = [str(word) for word in (ROOT / "ci" / tool, *words)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
                process.communicate()


def output_of(tool: str, *words: object, has_verdict: bool = False) -> str:
    """A tool with a verdict exits with status 1 if a figure misses its target. The figures count all the same."""
    with started(tool, *words) as process:
        output, _ = process.communicate()
    if process.returncode not in ((0, 1) if has_verdict else (0,)):
        raise Failed(f"ci/{tool} exited with {process.returncode}:\n{output[-2000:]}")
    return output


def numbers(pattern: str, output: str) -> list[float]:
    """Where the pattern has #, in all its matches."""
    matches = re.finditer(pattern.replace("#", f"({NUMBER})"), output, re.MULTILINE)
    if not (found := [float(text.replace(",", "")) for match in matches for text in match.groups()]):
        raise Failed(f"{pattern!r} is missing in this output:\n{output}")
    return found


def named(commands: dict[str, str]) -> list[str]:
    return [f"{title}={command}" for title, command in commands.items()]


def sentinels(setup: Setup) -> list[Table]:
    options = ["--groups", setup.scaled(100), "--seconds", setup.scaled(60, least=3)]
    output = output_of("watching", *options, *named(setup.commands), has_verdict=True)
    titles = ["ms of CPU time a second", "MB resident"]
    by_server = {title: dict(zip(titles, numbers(f"^{re.escape(title)} +# +#", output), strict=True)) for title in setup.commands}
    return [setup.comparison("a sentinel", transposed(by_server))]


def security(setup: Setup) -> list[Table]:
    """ci/secured compares two servers at a time, so these figures are ratios."""
    options = ["cost", "--ours", setup.first_build, "--rounds", setup.scaled(3), "--scale", 0.4 * setup.scale]

    def ratios(case: str, *more: str) -> dict[str, float]:
        rows = re.findall(rf"^ +(\S.*?) +\S+ +\S+ +ratio ({NUMBER})", output_of("secured", *options, "--only", case, *more), re.MULTILINE)
        return {title: float(ratio) for title, ratio in rows}

    def beside_peers(case: str) -> Rows:
        return transposed({f"of {title}": ratios(case, "--with", peer.kind) for title, peer in setup.peers.items()})

    return [
        listing("CPU time over TLS", beside_peers("requests")),
        listing("CPU time for a full mutual handshake", beside_peers("handshakes")),
    ]


def bursts(_: Setup) -> list[Table]:
    """Criterion chooses how long it runs, and the benchmark is built from this tree."""
    output = output_of("bench", "handover")
    rows: Rows = {}
    for title, command, rate, unit in re.findall(rf"^(a burst.*)/(\w+) .* ({NUMBER}) ([KMG]?)elem/s", output, re.MULTILINE):
        rows.setdefault(title, {})[command] = {"": 1e6, "K": 1e3, "M": 1, "G": 1e-3}[unit] / float(rate)
    return [listing("µs for a request", rows)]


# ---- ci/threads


def threads_report(setup: Setup, *words: object) -> Any:
    """ci/threads predicts for the server that is named `ours`. In the report it has its title again."""
    title, *others = setup.commands
    commands = {"ours": setup.first_build} | {name: setup.commands[name] for name in others}
    options = ["--json", "--rounds", setup.scaled(3), "--seconds", max(3 * setup.scale, 0.5), "--only", ",".join(commands)]
    report = json.loads(output_of("threads", *words, *options, *named(commands)))
    for row in (row for rows in report["cases"].values() for row in rows if row["server"] == "ours"):
        row["server"] = title
    return report


def thread_rows(report: Any, field: str) -> Rows:
    rows: Rows = {}
    for case, measured in report["cases"].items():
        for row in measured:
            rows.setdefault(f"{case.removesuffix(', pipeline 1')}, `io-threads {row['threads']}`", {})[row["server"]] = row[field]
    return rows


def threads(setup: Setup) -> list[Table]:
    report = threads_report(setup, "model", "--keys", setup.scaled(100_000))
    predictions = {
        case.removesuffix(", pipeline 1"): {f"{row['cores']} cores": round(row["requests_per_s"], -4) for row in rows}
        for case, rows in report["predictions"].items()
    }
    return [
        setup.comparison("µs of the main thread", thread_rows(report, "main_cpu_us")),
        setup.comparison("µs of the other threads", thread_rows(report, "io_cpu_us")),
        listing(f"**predicted** requests a second of {setup.first_title}", predictions),
    ]


def idle(setup: Setup) -> list[Table]:
    report = threads_report(setup, "idle", "--silent", setup.scaled(1000))
    return [setup.comparison("ms of CPU time a second", thread_rows(report, "all_cpu_ms_per_s"))]
