"""Under `seawall-sim test`, that command's deployment takes the place of a test server.

It is emptied with ordinary commands, since HEAL would end the run's faults. So emptying must outlast each of them.
"""

from __future__ import annotations

import errno
import os
import re
import socket
from collections import Counter
from collections.abc import Sequence
from time import sleep

from ._control import call, encode, read_variables, split_address
from ._errors import SeawallError

ASYNCHRONOUS_TOPOLOGIES = ("sentinel", "replicated", "cluster")
ATTEMPTS = 600
ATTEMPTS_ALONE = 40
PAUSE_S = 0.1
TURN_PAUSE_S = 0.01
REPLY_TIMEOUT_S = 1
WAIT_TIMEOUT_MS = 500
END = "end-of-replies"


class Turn:
    """A lock among processes. It is the name of an abstract socket, which leaves no file, and ends with its process."""

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        # A child that outlives its test must not keep the lock.
        os.register_at_fork(after_in_child=self.release)

    def take(self, control: str) -> None:
        while not self._socket and not self._try_to_take(control):
            sleep(TURN_PAUSE_S)

    def release(self) -> None:
        if self._socket:
            self._socket.close()
        self._socket = None

    def _try_to_take(self, control: str) -> bool:
        self._socket = socket.socket(socket.AF_UNIX)
        try:
            self._socket.bind(f"\0seawall-turn-{control}")
        except OSError as error:
            self.release()
            if error.errno != errno.EADDRINUSE:
                raise
        return self._socket is not None


TURN = Turn()


class AttachedDeployment:
    """All workers of a suite share it. So a worker has it alone from `reset` to `release`, and the others wait."""

    def __init__(self, control: str) -> None:
        self._control = control
        self._variables = read_variables(control)
        self._attempts_alone: Counter[tuple[str, int]] = Counter()

    def variables(self) -> dict[str, str]:
        return dict(self._variables)

    def advance(self, seconds: str) -> None:
        call(self._control, "JUMP", seconds)

    def reset(self) -> dict[str, str]:
        TURN.take(self._control)
        for _ in range(ATTEMPTS):
            try:
                self._empty_all()
                return self.variables()
            except OSError as error:
                reason = str(error)
                sleep(PAUSE_S)
        raise SeawallError(f"the simulated deployment cannot be emptied: {reason}")

    def restart(self) -> dict[str, str]:
        return self.reset()

    def release(self) -> None:
        TURN.release()

    def stop(self) -> None:
        self.release()

    def _primaries(self) -> list[tuple[str, int]]:
        entry = self._variables["REDIS_HOST"], int(self._variables["REDIS_PORT"])
        if not self._variables["SEAWALL_TOPOLOGY"].endswith("cluster"):
            return [entry]
        nodes = self._exchange(entry, ["CLUSTER", "NODES"])
        return [split_address(address) for address in re.findall(r"^\w+ (\S+)@\S+ \S*master.* connected \d", nodes, re.MULTILINE)]

    def _empty_all(self) -> None:
        primaries, nodes = self._primaries(), self._variables["REDIS_NODES"].split(",")
        has_replicas = self._variables["SEAWALL_TOPOLOGY"] in ASYNCHRONOUS_TOPOLOGIES and len(nodes) > len(primaries)
        for primary in primaries:
            info = self._exchange(primary, ["INFO", "replication", "memory"])
            functions = [["FUNCTION", "FLUSH"]] if re.search(r"number_of_libraries:[1-9]", info) else []
            self._flush(primary, [*functions, ["FLUSHALL"]], has_replicas and self._can_confirm(primary, info))

    def _can_confirm(self, primary: tuple[str, int], info: str) -> bool:
        """A primary without replicas may have restarted, and be about to lose its role. Only after a while does it count as alone."""
        if re.search(r"connected_slaves:[1-9]", info):
            self._attempts_alone[primary] = 0
            return True
        self._attempts_alone[primary] += 1
        if self._attempts_alone[primary] < ATTEMPTS_ALONE:
            raise ConnectionError("the primary has no replica")
        return False

    def _flush(self, primary: tuple[str, int], commands: list[list[str]], needs_replica: bool) -> None:
        """Without WAIT a failover could bring the keys back, and the verdict would blame the suite for a lost FLUSHALL."""
        wait = [["WAIT", "1", str(WAIT_TIMEOUT_MS)]] if needs_replica else []
        if "\n:0\r" in self._exchange(primary, *commands, *wait):
            raise ConnectionError("no replica has confirmed FLUSHALL")

    def _exchange(self, address: tuple[str, int], *commands: Sequence[str]) -> str:
        """Returns the replies as they are on the wire. An error among them is raised."""
        password = self._variables.get("REDIS_PASSWORD")
        login = [["AUTH", self._variables.get("REDIS_USERNAME", "default"), password]] if password else []
        with socket.create_connection(address, REPLY_TIMEOUT_S) as connection:
            connection.sendall(b"".join(encode(*words) for words in [*login, *commands, ["ECHO", END]]))
            return read_replies(connection)


def read_replies(connection: socket.socket) -> str:
    replies = ""
    while part := connection.recv(65536):
        replies += part.decode(errors="replace")
        if refusal := re.search(r"^-(.*)\r\n", replies, re.MULTILINE):
            raise ConnectionError(refusal[1])
        if replies.endswith(f"{END}\r\n"):
            return replies
    raise ConnectionError("the connection was closed")
