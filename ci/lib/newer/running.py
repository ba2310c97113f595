"""Runs Seawall's program to its end, and starts servers on given files."""

import os
import subprocess
import threading
from dataclasses import dataclass
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect_in, require
from lib.newer.rdb import Key
from lib.newer.values import Text
from lib.ports import free_port
from lib.servers import Server
from lib.waiting import PATIENCE

# What a replica or a target has before it gets any other data.
OLD_KEYS = [Key(b"old", Text(b"data"))]


@dataclass(frozen=True)
class Ended:
    what: str
    status: int
    output: str
    most_memory_mb: int

    def expect_success(self) -> None:
        require(self.status == 0, f"{self.what} ended with {self.status}:\n{self.output[-2000:]}")

    def expect_refusal(self, *parts: str) -> None:
        """A signal or a panic, whose status is 101, is no refusal."""
        require(self.status in (1, 2), f"{self.what} ended with {self.status}:\n{self.output[-2000:]}")
        for part in parts:
            expect_in(f"the output of {self.what}", self.output, part)


def run(setup: Setup, *arguments: object) -> Ended:
    """Kills a program that does not end in time, such as a server that has accepted a bad file."""
    words = list(map(str, arguments))
    with subprocess.Popen([setup.ours, *words], cwd=setup.home, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        assert process.stdout
        timer = threading.Timer(PATIENCE, process.kill)
        timer.daemon = True
        timer.start()
        output = process.stdout.read().decode(errors="replace")
        timer.cancel()
        _, status, usage = os.wait4(process.pid, 0)
    return Ended(f"`seawall {' '.join(words)}`", os.waitstatus_to_exitcode(status), output, usage.ru_maxrss // 1024)


def put(path: Path, data: bytes) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
    return path


def contents(folder: Path) -> dict[str, bytes]:
    """All files below a folder, which need not exist."""
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def start_on(setup: Setup, name: str, dump: bytes) -> Server:
    put(setup.home / name / "dump.rdb", dump)
    return setup.start(name)


def try_start(setup: Setup, folder: Path) -> Ended:
    """For a server that is expected to end by itself. It would save if it came to serve and were stopped."""
    return run(setup, "--port", free_port(), "--bind", "127.0.0.1", "--dir", folder)


def start_with_old_keys(setup: Setup, name: str, *options: str) -> Server:
    """The keys are in its dump.rdb too."""
    server = setup.start(name, *options)
    server.call("SET", "old", "data")
    server.call("SAVE")
    return server
