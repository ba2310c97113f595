"""A worker as a process, with its own database."""

import os
import signal
import subprocess
import time
import uuid
from pathlib import Path

from lib.outbox.nodes import GROUP, HOSTS, SENTINEL_PORT, call
from lib.outbox.page import Data, Postgres
from lib.waiting import Failed, wait_for

MARKER = b"order:marker:"
# As a supervisor waits. A fast machine could otherwise restart a worker between two writes.
RESTART_DELAY_S = 1


class Worker:
    """Runs in a directory that `lay_out` has made. It ends with the harness's namespace of processes."""

    def __init__(self, name: str, arguments: list[str], postgres: Postgres) -> None:
        self.name, self.arguments, self.postgres = name, arguments, postgres
        self.kills = 0
        sentinels = " ".join(f"{host}:{SENTINEL_PORT}" for host in HOSTS)
        self.environment = {"PYTHONPATH": os.environ["PYTHONPATH"], "SENTINELS": sentinels, "GROUP": GROUP, **postgres.environment(name)}
        postgres.query(f"CREATE DATABASE {name} TEMPLATE postgres")
        self.process = self.spawn()

    def spawn(self, *more: str) -> subprocess.Popen[bytes]:
        with Path(f"{self.name}.log").open("ab") as log:
            words = ["bin/python3", *self.arguments, *more]
            environment = {**self.environment, "PGAPPNAME": f"{self.name}-{self.kills}"}
            return subprocess.Popen(words, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill_and_restart(self) -> None:
        """Returns when the new process works, so that a slow machine does not kill it again while it starts."""
        self.process.kill()
        if self.process.wait() != -signal.SIGKILL:
            raise Failed(f"a worker has ended by itself: see {self.name}.log")
        self.kills += 1
        time.sleep(RESTART_DELAY_S)
        self.process = self.spawn()
        wait_for(f"the worker {self.name} connects to PostgreSQL", self.is_connected, 90, 0.5)

    def is_connected(self) -> bool | str:
        try:
            return f"{self.name}-{self.kills}" in self.postgres.query("SELECT application_name FROM pg_stat_activity")
        except Failed as failure:
            return str(failure)

    def rows(self) -> Data:
        return without_markers(self.postgres.rows(self.name))

    def await_marker(self) -> None:
        """Waits until the worker has copied all that it was told so far. One that is starting can miss a marker."""
        marker = MARKER + uuid.uuid4().bytes

        def has_arrived() -> bool:
            call("SET", marker, "")
            return marker in self.postgres.rows(self.name)

        wait_for(f"the worker {self.name} catches up", has_arrived, 60, 0.3)


def without_markers(data: Data) -> Data:
    return {key: value for key, value in data.items() if not key.startswith(MARKER)}
