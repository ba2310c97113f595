"""Runs ci/test in the tree, with its output in a log."""

import math
import os
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.due import supervisor
from lib.due.tree import Tree


@dataclass(frozen=True)
class Ended:
    # None if it was stopped, by a timeout or an interrupt.
    status: int | None
    seconds: int
    log: Path

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")


def environment(tree: Tree) -> dict[str, str]:
    """A row is about the commit, so the caller's variables may choose no other program, profile or cases."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("SEAWALL", "PROPTEST_"))}
    for name in ("SERVER", "PYTHONPATH", "CARGO_BUILD_BUILD_DIR"):
        kept.pop(name, None)
    return kept | {"CARGO_TARGET_DIR": str(tree.path / "target"), "CARGO_INCREMENTAL": "1", "PYTHONUNBUFFERED": "1"}


@dataclass(frozen=True)
class Commands:
    tree: Tree
    interrupted: threading.Event

    def run(self, log_name: str, words: Sequence[str], variables: Mapping[str, str], timeout_s: float = math.inf) -> Ended:
        log, began = self.tree.logs / f"{log_name}.log", time.monotonic()
        command = [sys.executable, "-I", "-S", supervisor.__file__, "ci/test", *words]
        # In a session of its own, so that Ctrl-C does not reach a step and make it fail. The end of the block closes its
        # standard input, and waits until it has stopped all.
        with (
            log.open("wb") as output,
            subprocess.Popen(
                command,
                cwd=self.tree.path,
                env={**environment(self.tree), **variables},
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                start_new_session=True,
            ) as process,
        ):
            while (status := process.poll()) is None and time.monotonic() - began < timeout_s:
                if self.interrupted.wait(supervisor.POLL_S):
                    break
        return Ended(status, round(time.monotonic() - began), log)
