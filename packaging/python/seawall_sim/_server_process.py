"""The process `seawall test-server --control`, which answers each line on its stdin with one on its stdout.

The kernel measures all timeouts here, because a test may have frozen Python's clocks.
"""

from __future__ import annotations

import fcntl
import os
import selectors
import subprocess
import tempfile
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from ._errors import SeawallError
from ._programs import SERVER, find_program, start_failure

TIMEOUT_S = 120
# `poll` needs the fewest system calls, but Apple's Python lacks it.
Selector = getattr(selectors, "PollSelector", selectors.DefaultSelector)


class ServerProcess:
    """It is ready when the constructor returns."""

    def __init__(self, topology: str, config: Sequence[str]) -> None:
        self._owner_pid = os.getpid()
        self._thread_lock = threading.Lock()
        # Nothing reads stderr while all goes well, so a pipe could fill up.
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115
        self._received = b""
        # The first line is the URL. A signal can interrupt a call, whose reply then comes before that of the next.
        self._lines_due = 1
        self._process = self._spawn([topology, *(word for line in config for word in ("--set", line))])
        try:
            self._read_due_lines()
        except BaseException:
            self.stop()
            raise

    def variables(self) -> dict[str, str]:
        return self._call("env")

    def advance(self, seconds: str) -> None:
        self._call(f"advance {seconds}")

    def reset(self) -> dict[str, str]:
        return self._call("reset")

    def restart(self) -> dict[str, str]:
        return self._call("restart")

    def release(self) -> None:
        """No other runner waits for this server."""

    def stop(self) -> None:
        """A forked child leaves the server to its parent, even if it runs the parent's cleanup."""
        if os.getpid() != self._owner_pid or self._errors.closed:
            return
        with self._errors, self._process:
            # Closing stdin would not do: a forked child of the test may hold the pipe too.
            self._process.terminate()
            with suppress(SeawallError):
                while self._read():
                    pass
            self._process.kill()

    def _spawn(self, arguments: Sequence[str]) -> subprocess.Popen[bytes]:
        """In a session of its own it survives a SIGKILL of the runner's process group, and can remove its directory."""
        command, pipe = [find_program(SERVER), "test-server", "--control", *arguments], subprocess.PIPE
        try:
            return subprocess.Popen(command, bufsize=0, stdin=pipe, stdout=pipe, stderr=self._errors, start_new_session=True)
        except OSError as error:
            self._errors.close()
            raise start_failure(SERVER, command[0], error) from None

    def _call(self, command: str) -> dict[str, str]:
        assert self._process.stdin
        with self._locked():
            self._lines_due += 1
            with suppress(BrokenPipeError):
                self._process.stdin.write(f"{command}\n".encode())
            status, _, rest = self._read_due_lines().partition(" ")
        if status != "OK":
            raise SeawallError(f"seawall test-server has refused `{command}`: {rest}")
        return dict(variable.split("=", 1) for variable in rest.split())

    @contextmanager
    def _locked(self) -> Iterator[None]:
        """Threads and forked children share the pipes."""
        if self._errors.closed:
            raise SeawallError("the server has been stopped")
        with self._thread_lock:
            fcntl.lockf(self._errors, fcntl.LOCK_EX)
            try:
                yield
            finally:
                fcntl.lockf(self._errors, fcntl.LOCK_UN)

    def _read_due_lines(self) -> str:
        """Returns the last of them."""
        while self._received.count(b"\n") < self._lines_due:
            if not (part := self._read()):
                self._errors.seek(0)
                raise SeawallError(f"seawall test-server has ended. {self._errors.read().decode(errors='replace')}".strip())
            self._received += part
        lines, self._received, self._lines_due = self._received.splitlines(), b"", 0
        return lines[-1].decode(errors="replace")

    def _read(self) -> bytes:
        """Returns nothing if the process has ended."""
        assert self._process.stdout
        with Selector() as selector:
            selector.register(self._process.stdout, selectors.EVENT_READ)
            if not selector.select(TIMEOUT_S):
                raise SeawallError(f"seawall test-server has not answered within {TIMEOUT_S} s")
        return os.read(self._process.stdout.fileno(), 65536)
