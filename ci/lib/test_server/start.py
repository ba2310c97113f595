"""The time from starting a server for a test to its first reply, and the CPU time until then."""

import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from lib.checks import expect, require
from lib.ports import free_port
from lib.resp import Connection
from lib.rounds import Figures, medians_in_turns
from lib.usage import cpu_s

Process = subprocess.Popen[bytes]
# A start returns the process and its port, as soon as the process has printed that it is ready.
Start = Callable[[ExitStack], tuple[Process, int]]


def spawn(stack: ExitStack, words: Sequence[str], folder: str | None = None) -> Process:
    process = stack.enter_context(subprocess.Popen(words, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    stack.callback(process.terminate)
    return process


def line_with(process: Process, text: bytes) -> bytes:
    line = next((line for line in process.stdout or [] if text in line), b"")
    require(line, f"{process.args!r} has ended before it was ready")
    return line


def start_ours(program: str, topology: str, stack: ExitStack) -> tuple[Process, int]:
    process = spawn(stack, [program, "test-server", topology, "--control"])
    return process, int(line_with(process, b"redis://").rpartition(b":")[2])


def start_redis(program: str, port: int, folder: str, stack: ExitStack) -> tuple[Process, int]:
    """It gets its port and its folder for nothing, whereas ours has to find them."""
    process = spawn(stack, [program, "--port", str(port), "--bind", "127.0.0.1", "--save", ""], folder)
    line_with(process, b"Ready to accept connections")
    return process, port


def family_cpu_s(pid: int) -> float:
    children = [int(child) for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()]
    return cpu_s(pid) + sum(map(family_cpu_s, children))


def measure_start(start: Start) -> dict[str, float]:
    with ExitStack() as stack:
        began = time.perf_counter()
        process, port = start(stack)
        with closing(Connection(port)) as connection:
            expect("the first reply", connection.call("PING"), "PONG")
            return {"elapsed": (time.perf_counter() - began) * 1000, "CPU": family_cpu_s(process.pid) * 1000}


def measure_starts(ours: str, redis: str, count: int) -> Figures:
    with tempfile.TemporaryDirectory() as folder:
        starts: dict[str, Start] = {
            "Seawall": partial(start_ours, ours, "single"),
            "Redis 8.8": partial(start_redis, redis, free_port(), folder),
        }
        figures = medians_in_turns(starts, count, lambda name, _: measure_start(starts[name]))
    # These take much longer, so a few starts are enough.
    others = {f"Seawall, {topology}": partial(start_ours, ours, topology) for topology in ("sentinel", "cluster", "group")}
    return figures | medians_in_turns(others, min(count, 5), lambda name, _: measure_start(others[name]))
