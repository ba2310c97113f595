"""Runs seawall-load, the program in tests/load that sends the requests."""

import functools
import json
import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from lib import programs
from lib.waiting import Failed

MEAN_VALUE_BYTES = 1260


@functools.cache
def program() -> str:
    """The program that SEAWALL_LOAD names, or else the one in this tree, which is built first."""
    if named := os.environ.get("SEAWALL_LOAD"):
        return named
    try:
        programs.build("seawall-load", default_profile="release")
    except subprocess.CalledProcessError:
        raise Failed("the build of seawall-load has failed") from None
    return programs.path_of("seawall-load", "release")


@contextmanager
def started(port: int, prefix: Sequence[str] = (), **options: int) -> Iterator[subprocess.Popen[str]]:
    """The load runs during the `with` block at most. `prefix` is a command such as taskset that starts it."""
    words = [*prefix, program(), "--port", str(port)]
    words += [word for name, value in options.items() for word in (f"--{name}", str(value))]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def open_window(process: subprocess.Popen[str]) -> None:
    """A load with `window=1` counts its requests from now until `figures_of`."""
    if process.poll() is None:
        print(file=process.stdin, flush=True)


def figures_of(process: subprocess.Popen[str]) -> Any:
    """Waits for the end of a load."""
    output, errors = process.communicate()
    if process.returncode:
        raise Failed(errors.strip() or f"seawall-load exited with {process.returncode}")
    return json.loads(output)


def send(port: int, prefix: Sequence[str] = (), **options: int) -> None:
    with started(port, prefix, **options) as process:
        figures_of(process)
