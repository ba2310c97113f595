"""The process `seawall-sim serve`: its options, its start and its verdict."""

from __future__ import annotations

import re
import subprocess
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from ._control import TIMEOUT_S
from ._errors import SeawallError, VerdictError
from ._programs import SIMULATOR, find_program, start_failure

# The exit statuses for findings, and for a run that proves nothing.
FAILING_VERDICTS = (1, 3)


def as_flags(options: Mapping[str, object]) -> Iterator[str]:
    for name, given in options.items():
        flag = f"--{name.replace('_', '-')}"
        for value in given if isinstance(given, (list, tuple)) else [given]:
            if value is not None and value is not False:
                yield flag if value is True else f"{flag}={value}"


def spawn(flags: Sequence[str]) -> subprocess.Popen[bytes]:
    """With --until-eof it ends with this process, even after SIGKILL."""
    command = [find_program(SIMULATOR), "serve", "--verdict", "--until-eof", *flags]
    try:
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    except OSError as error:
        raise start_failure(SIMULATOR, command[0], error) from None


def headline(verdict: str) -> str:
    """Summaries show only the first line of an error."""
    return "; ".join(re.findall(r"^(?:FOUND|NO PROOF): .*\)$", verdict, re.MULTILINE)) or f"the verdict of {SIMULATOR}"


class Simulator:
    """It is ready when the constructor returns."""

    def __init__(self, options: Mapping[str, object]) -> None:
        self.control = ""
        self._lines: list[str] = []
        self._is_ready_or_over = threading.Event()
        self._process = spawn(list(as_flags(options)))
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        self._is_ready_or_over.wait(TIMEOUT_S)
        if not self.control:
            raise SeawallError(f"{SIMULATOR} has not started:\n{self._kill()}")

    def finish(self) -> str:
        # Closing stdin would not do: a forked child of the test may hold the pipe too.
        self._process.terminate()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(TIMEOUT_S)
        text, status = self._kill(), self._process.returncode
        if status in FAILING_VERDICTS:
            raise VerdictError(f"{headline(text)}\n\n{text}")
        if status:
            raise SeawallError(f"{SIMULATOR} has ended with status {status}, and without a verdict:\n{text}")
        return text

    def _read(self) -> None:
        """Reads all the time, since a full pipe would stop the simulation."""
        for line in self._process.stdout or []:
            self._lines.append(line.decode(errors="replace"))
            if line == b"ready\n" and not self.control:
                self.control = next(port.split()[1] for port in self._lines if port.startswith("control "))
                self._lines.clear()
                self._is_ready_or_over.set()
        self._is_ready_or_over.set()

    def _kill(self) -> str:
        """Closes the pipes, and returns the output without the list of ports."""
        with self._process:
            self._process.kill()
            self._reader.join()
        return "".join(self._lines).rstrip()
