"""Runs a command, and leaves none of its processes behind: python3 supervisor.py COMMAND...

The command is stopped when standard input closes, so also if the caller is killed. Servers that have left their session
are stopped too, since orphans become children of this process. The exit status is the command's.

It imports nothing of ci/lib, because it starts while that may be edited.
"""

import contextlib
import ctypes
import os
import select
import signal
import subprocess
import sys
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
POLL_S = 0.05
# The time in which harnesses can remove their mounts and namespaces.
GRACE_PERIOD_S = 10


def parents() -> dict[int, int]:
    found = {}
    for process in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError):
            found[int(process)] = int(Path("/proc", process, "stat").read_bytes().rpartition(b")")[2].split()[1])
    return found


def descendants() -> list[int]:
    found, parent_of = [os.getpid()], parents()
    for ancestor in found:
        found.extend(process for process, parent in parent_of.items() if parent == ancestor)
    return found[1:]


def signal_all(number: int) -> None:
    for process in descendants():
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(process, number)


def reap() -> dict[int, int]:
    """The exit statuses of the children that have ended."""
    ended = {}
    with contextlib.suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            status = os.waitstatus_to_exitcode(child[1])
            ended[child[0]] = status if status >= 0 else 128 - status
    return ended


def wait(command: int) -> int:
    while not select.select([sys.stdin], [], [], POLL_S)[0]:
        if (status := reap().get(command)) is not None:
            return status
    return 128 + signal.SIGTERM


def stop_all() -> None:
    signal_all(signal.SIGTERM)
    # A harness may have paused a server.
    signal_all(signal.SIGCONT)
    began = time.monotonic()
    while descendants() and time.monotonic() < began + 2 * GRACE_PERIOD_S:
        if time.monotonic() > began + GRACE_PERIOD_S:
            signal_all(signal.SIGKILL)
        time.sleep(POLL_S)
        reap()


def main() -> None:
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        sys.exit("cannot become the parent of servers in the background")
    # A caller in the background or under nohup ignores signals. Servers would inherit that, and tests send them.
    for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    command = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL, start_new_session=True)
    command.returncode = wait(command.pid)
    stop_all()
    sys.exit(command.returncode)


if __name__ == "__main__":
    main()
