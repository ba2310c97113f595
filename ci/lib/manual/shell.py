"""A Bash that prints to a terminal, as the reader's does, and the end of all that it has started."""

import contextlib
import ctypes
import os
import pty
import re
import select
import signal
import subprocess
import time
import tty
from pathlib import Path

from lib.waiting import Failed

# Only a wrong page needs this long. It allows for a busy machine, on which sentinels repeat an election.
TIMEOUT_S = 150
END = "--- end of the command ---"
PR_SET_CHILD_SUBREAPER = 36


class Shell:
    """Runs commands one after the other. Variables, functions and the working directory last between them."""

    def __init__(self, directory: Path) -> None:
        # redis-cli formats its replies only for a terminal.
        self.screen, terminal = pty.openpty()
        tty.setraw(terminal)
        path = f"{directory / 'bin'}:{os.environ['PATH']}"
        environment = {"PATH": path, "HOME": str(directory), "TMPDIR": str(directory), "TERM": "dumb", "LC_ALL": "C"}
        self.bash = subprocess.Popen(
            ["bash"], cwd=directory, env=environment, stdin=subprocess.PIPE, stdout=terminal, stderr=terminal, bufsize=0
        )
        os.close(terminal)

    def run(self, command: str) -> list[str]:
        """The lines that the command has left on the screen."""
        assert self.bash.stdin is not None
        self.bash.stdin.write(f"{{ {command}\n}} < /dev/null\necho '{END}'\n".encode())
        printed = b""
        deadline = time.monotonic() + TIMEOUT_S
        while not printed.endswith(f"{END}\n".encode()):
            printed += self.read(deadline, printed)
        lines = printed.decode(errors="replace").removesuffix(f"{END}\n").split("\n")
        return [visible(line) for line in lines]

    def read(self, deadline: float, so_far: bytes) -> bytes:
        if not select.select([self.screen], [], [], max(0, deadline - time.monotonic()))[0]:
            raise Failed(f"it has not ended after {TIMEOUT_S} s, and has printed {so_far[-500:]!r}")
        with contextlib.suppress(OSError):
            if part := os.read(self.screen, 65536):
                return part
        raise Failed(f"the shell has ended, and has printed {so_far[-500:]!r}")


def visible(line: str) -> str:
    """The line without colours, and without a display of progress that was overwritten."""
    return re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", line).rstrip().rpartition("\r")[2]


def adopt_daemons() -> None:
    """Makes each server that leaves its shell a child of this process, so that `kill_children` finds it."""
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise Failed("cannot become the parent of servers in the background")


def kill_children() -> None:
    """Kills the children of this process, and then theirs, which it inherits."""
    while found := children():
        for child in found:
            with contextlib.suppress(ProcessLookupError, ChildProcessError):
                os.kill(child, signal.SIGKILL)
                os.waitpid(child, 0)


def children() -> list[int]:
    found = []
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):
            if f"\nPPid:\t{os.getpid()}\n".encode() in status.read_bytes():
                found.append(int(status.parent.name))
    return found
