"""A server as a process: Seawall, Redis or Valkey."""

import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any, overload

from lib.ports import free_port
from lib.resp import Connection
from lib.waiting import Failed, wait_for


@dataclass(frozen=True)
class Machine:
    """Where a server runs: its address, and the words before a command that start it there."""

    address: str
    enter: Sequence[str] = ()


HERE = Machine("127.0.0.1")


class Server:
    """A program with its port and its directory. It serves when the constructor returns, and can be started again.

    Its output goes to `log`, beside the directory. `core` is the only core that it may use.
    """

    START_TIMEOUT_S: float = 60
    START_POLL_S = 0.01
    REPLY_TIMEOUT_S: float = 60

    process: subprocess.Popen[bytes]
    # Whether the tool itself has killed or paused the process.
    is_held = False

    def __init__(
        self,
        name: str,
        command: str,
        home: str,
        *options: str,
        auth: Sequence[str] = (),
        core: int | None = None,
        port: int | None = None,
        machine: Machine = HERE,
    ) -> None:
        self.name = name
        self.command = [os.path.expanduser(word) for word in shlex.split(command)]
        self.home = home
        self.options = list(options)
        self.auth = auth
        self.core = core
        self.port = port or free_port()
        self.machine = machine
        self.connection: Connection | None = None
        os.makedirs(home, exist_ok=True)
        self.start()

    # ---- The process.

    @property
    def log(self) -> str:
        return self.home.rstrip("/") + ".log"

    @property
    def endpoint(self) -> str:
        return f"{self.machine.address}:{self.port}"

    def option(self, name: str) -> str:
        """The word after an option with which it is started, or an empty text."""
        return self.options[self.options.index(name) + 1] if name in self.options else ""

    def words(self) -> list[str]:
        """The program and its arguments."""
        pinned = [] if self.core is None else ["taskset", "-c", str(self.core)]
        place = ["--port", str(self.port), "--bind", self.machine.address, "--dir", self.home]
        return [*pinned, *self.command, *place, "--save", "", *self.options]

    def process_options(self) -> dict[str, Any]:
        """Arguments for `Popen`. They must give the process a group of its own, which `signal` relies on."""
        return {"start_new_session": True}

    def start(self, *more: str) -> None:
        """Starts the process, with more options for this one time. Kills it if it does not come to serve."""
        self.disconnect()
        self.is_held = False
        words = [*self.machine.enter, *self.words(), *more]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **self.process_options()
            )
        try:
            wait_for(f"{self.name} serves", self.serves, self.START_TIMEOUT_S, self.START_POLL_S)
        except BaseException:
            self.kill()
            raise

    def serves(self) -> bool:
        self.expect_alive()
        return bool(self.call("PING") == "PONG")

    def end_of_log(self) -> str:
        """For the text of a failure, since a log in a temporary directory is gone when that is read."""
        with open(self.log, errors="replace") as log:
            lines = log.read().strip().splitlines()[-5:]
        return "\n  ".join([f"its log {self.log} ends with:", *lines]) if lines else "its log is empty"

    def alive(self) -> bool:
        return self.process.poll() is None

    def expect_alive(self) -> None:
        if not self.alive():
            raise Failed(f"{self.name} has ended with {self.process.returncode}; {self.end_of_log()}")

    def is_running(self) -> bool:
        """False if the tool has killed or paused it. Fails if it has ended by itself."""
        if not self.is_held:
            self.expect_alive()
        return not self.is_held

    def signal(self, number: int) -> None:
        """Sends a signal to the server and its children."""
        os.killpg(self.process.pid, number)

    def pause(self) -> None:
        """Its connections stay open, so to its peers this is a partition."""
        self.is_held = True
        self.signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Continues the process if it is paused, and starts it if it is killed."""
        if self.alive():
            self.is_held = False
            self.signal(signal.SIGCONT)
        else:
            self.start()

    def terminate(self, timeout_s: float = 120) -> None:
        """Sends SIGTERM, and waits until the process has ended with status 0."""
        self.is_held = True
        self.process.terminate()
        if status := self.process.wait(timeout_s):
            raise Failed(f"SIGTERM ended {self.name} with {status}")

    def kill(self) -> None:
        self.is_held = True
        if self.alive():
            self.signal(signal.SIGCONT)
            self.signal(signal.SIGKILL)
        self.process.wait()
        self.disconnect()

    def shut_down(self, *how: str) -> None:
        """Sends SHUTDOWN, and waits until the process has ended with status 0."""
        request = f"SHUTDOWN {' '.join(how)}"

        def accepted() -> bool:
            # The request is refused while the first AOF is written.
            try:
                self.connect().call("SHUTDOWN", *how)
            except OSError:
                return True
            return False

        wait_for(f"{self.name} ends by {request}", accepted, 60)
        try:
            status = self.process.wait(60)
        except subprocess.TimeoutExpired:
            raise Failed(f"waited 60 s for this: {self.name} ends by {request}") from None
        self.disconnect()
        if status:
            raise Failed(f"{request} ended {self.name} with {status}")

    # ---- Requests.

    def connect(self, patience: float | None = None) -> Connection:
        """Opens another connection, which is the caller's."""
        return Connection(self.port, patience or self.REPLY_TIMEOUT_S, self.auth, self.machine.address)

    def disconnect(self) -> None:
        """Drops the connection of `call`. It is closed as soon as no other thread waits on it."""
        self.connection = None

    def call(self, *words: object) -> Any:
        """Sends a request on a connection that is kept. If that breaks, the next call opens a new one."""
        if self.connection is None:
            self.connection = self.connect()
        try:
            return self.connection.call(*words)
        except OSError:
            self.disconnect()
            raise

    def reply_to(self, *words: object) -> Any:
        """The reply on a new connection, also if it is an error."""
        with closing(self.connect()) as connection:
            return connection.pipeline([words])[0]

    def set(self, name: str, value: object) -> None:
        self.call("CONFIG", "SET", name, value)

    def fields(self, section: str) -> dict[str, str]:
        """The fields in a section of INFO."""
        lines = (line.partition(":") for line in self.call("INFO", section).decode("utf-8", "replace").splitlines())
        return {name: value for name, colon, value in lines if colon}

    @overload
    def info(self) -> dict[str, str]: ...

    @overload
    def info(self, field: str) -> str: ...

    def info(self, field: str | None = None) -> dict[str, str] | str:
        """All fields of INFO, or one. A field that is missing is empty."""
        fields = self.fields("all")
        return fields if field is None else fields.get(field, "")

    def number(self, field: str) -> int:
        return int(self.info(field) or 0)

    def is_saving(self) -> bool:
        """Whether a snapshot or a rewrite of the AOF is under way or scheduled."""
        fields = self.fields("persistence")
        return any(fields[name] != "0" for name in ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled"))

    # ---- Replication.

    def is_primary(self) -> bool:
        return bool(self.call("ROLE")[0] == b"master")

    def follow(self, port: int, host: str = "127.0.0.1") -> None:
        self.call("REPLICAOF", host, port)

    def link_up(self) -> bool:
        return self.info("master_link_status") == "up"

    def offset(self) -> int:
        return self.number("master_repl_offset")


def all_up(*replicas: Server, patience: float | None = None) -> None:
    """Waits until each replica's link to its primary is up."""

    def wait_for_link(replica: Server) -> None:
        what = f"{replica.name}'s link to its primary is up"
        wait_for(what, lambda: replica.link_up() or tell_link(replica), patience)

    for replica in replicas:
        wait_for_link(replica)


def tell_link(replica: Server) -> str:
    """What INFO says about a replica's link, for the text of a failure."""
    return ", ".join(f"{name}={value}" for name, value in replica.info().items() if name.startswith(("master_", "role")))


def in_step(primary: Server, *replicas: Server, patience: float | None = None) -> None:
    """Waits until the replicas are at the primary's offset. No client may write meanwhile."""

    def equal() -> bool | str:
        offsets = [server.offset() for server in (primary, *replicas)]
        return len(set(offsets)) == 1 or "offsets " + ", ".join(map(str, offsets))

    all_up(*replicas, patience=patience)
    names = ", ".join(replica.name for replica in replicas)
    wait_for(f"{names} and {primary.name} are at the same offset", equal, patience)


def exit_on_signals() -> None:
    """Turns SIGHUP and SIGTERM into exits, so that `finally` blocks stop the servers, which the signal does not reach."""
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
