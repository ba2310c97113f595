"""Runs programs other than servers."""

import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from lib.waiting import Failed

TIMEOUT_S = 1800


def attempt(
    *words: object, cwd: Path | None = None, env: Mapping[str, str] | None = None, stdin: str = ""
) -> subprocess.CompletedProcess[str]:
    """Runs a program, whatever its status will be. `env` adds to the environment."""
    command = [str(word) for word in words]
    if not shutil.which(command[0], path=(env or {}).get("PATH")):
        raise Failed(f"{command[0]} is not installed")
    environment = {**os.environ, "LC_ALL": "C.UTF-8", **(env or {})}
    return subprocess.run(
        command, cwd=cwd, env=environment, input=stdin, capture_output=True, errors="replace", timeout=TIMEOUT_S, check=False
    )


def run(*words: object, cwd: Path | None = None, env: Mapping[str, str] | None = None, stdin: str = "") -> str:
    """Runs a program that must succeed, and returns its standard output."""
    done = attempt(*words, cwd=cwd, env=env, stdin=stdin)
    if done.returncode:
        output = (done.stdout + done.stderr).strip()[-2000:]
        raise Failed(f"{' '.join(done.args)[:300]} exited with {done.returncode}:\n{output}")
    return done.stdout


def start_program(stack: ExitStack, words: Sequence[object], log: Path, **options: Any) -> subprocess.Popen[bytes]:
    """Starts a program that is killed when the stack is closed. `options` are for `Popen`."""
    with log.open("ab") as output:
        process = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process
