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
UNCONFIRMED_ATTEMPTS = 25
PAUSE_S = 0.1
TURN_PAUSE_S = 0.01
REPLY_TIMEOUT_S = 1
WAIT_TIMEOUT_MS = 100
PRIMARY_WITH_SLOTS = re.compile(r"^\w+ (\S+)@\S+ \S*master.*connected \d", re.MULTILINE)
END = "end-of-replies"


class Turn:
    """A lock among processes. It is the UDP port with the control port's number, which leaves no file, and ends with its process."""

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
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        try:
            self._socket.bind(("127.0.0.1", split_address(control)[1]))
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
        # For each primary, the number of flushes in a row that some replica has not confirmed.
        self._unconfirmed: Counter[tuple[str, int]] = Counter()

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
        return [split_address(address) for address in PRIMARY_WITH_SLOTS.findall(nodes)]

    def _empty_all(self) -> None:
        primaries, nodes = self._primaries(), self._variables["REDIS_NODES"].split(",")
        is_asynchronous = self._variables["SEAWALL_TOPOLOGY"] in ASYNCHRONOUS_TOPOLOGIES
        for primary in primaries:
            self._empty(primary, len(nodes) // len(primaries) - 1 if is_asynchronous else 0)

    def _empty(self, primary: tuple[str, int], replicas: int) -> None:
        """Unless each replica confirms FLUSHALL, a failover could bring the keys back. One that stays away is given up."""
        info = self._exchange(primary, ["INFO", "replication", "memory"])
        functions = [["FUNCTION", "FLUSH"]] if re.search(r"number_of_libraries:[1-9]", info) else []
        replies = self._exchange(primary, *functions, ["FLUSHALL"], ["WAIT", str(replicas), str(WAIT_TIMEOUT_MS)])
        confirmed = int(re.findall(r"\n:(\d+)", replies)[0])
        self._unconfirmed[primary] = self._unconfirmed[primary] + 1 if confirmed < replicas else 0
        is_enough = confirmed > 0 or not re.search(r"connected_slaves:[1-9]", info)
        if confirmed < replicas and (self._unconfirmed[primary] < UNCONFIRMED_ATTEMPTS or not is_enough):
            raise ConnectionError(f"{confirmed} of {replicas} replicas have confirmed FLUSHALL")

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
