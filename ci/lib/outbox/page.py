"""The code of docs/change-feed.md, and the PostgreSQL that its commands start."""

import os
import re
import shlex
import shutil
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lib.commands import run
from lib.manual.shell import Shell
from lib.programs import ROOT
from lib.waiting import Failed, wait_for

PAGE = ROOT / "docs/change-feed.md"

FEED, RULES = "__feed__", "~order:*"

Data = dict[bytes, bytes]


def is_drained(groups: list[list[object]]) -> bool:
    """Whether the worker has acknowledged all entries, by the reply to XINFO GROUPS."""
    fields = [dict(zip(group[::2], group[1::2], strict=True)) for group in groups]
    return [(group[b"lag"], group[b"pending"]) for group in fields] == [(0, 0)]


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE.read_text(), re.DOTALL | re.MULTILINE)


def lay_out(home: Path, server: str, python: Path) -> Path:
    """Makes a directory with the files that the reader saves, and with the reader's programs in `bin`."""
    (home / "bin").mkdir(parents=True)
    (home / "worker.py").write_text(blocks("python")[0])
    (home / "bin/seawall").symlink_to(server)
    # Python does not find its virtual environment through a link.
    (home / "bin/python3").write_text(f'#!/bin/sh\nexec {shlex.quote(str(python))} "$@"\n')
    (home / "bin/python3").chmod(0o755)
    return home


class Postgres:
    """The shell that has run the page's first block, and so has its function `pg` and its variables."""

    def __init__(self, shell: Shell) -> None:
        self.shell = shell
        self.host = shell.run("echo $PGHOST")[0]

    def environment(self, database: str) -> dict[str, str]:
        return {"PGHOST": self.host, "PGPORT": "5432", "PGUSER": "postgres", "PGDATABASE": database}

    def query(self, statement: str, database: str = "postgres") -> list[str]:
        return run("psql", "-XAtc", statement, env=self.environment(database)).splitlines()

    def rows(self, database: str = "postgres") -> Data:
        lines = self.query("SELECT encode(key, 'hex'), encode(value, 'hex') FROM orders", database)
        return {bytes.fromhex(key): bytes.fromhex(value) for key, value in (line.split("|") for line in lines)}

    def crash(self) -> None:
        run_silently(self.shell, "pg pg_ctl restart -s -m immediate -D $PGHOST -l $PGHOST/log")

    def recoveries(self) -> int:
        return Path(self.host, "log").read_text(errors="replace").count("automatic recovery in progress")

    def remove(self) -> None:
        """Needs no shell, since a failed example may have left that busy."""
        pid_file = Path(self.host, "postmaster.pid")
        if pid_file.exists():
            os.kill(int(pid_file.read_text().split()[0]), signal.SIGQUIT)
            wait_for("PostgreSQL ends", lambda: not pid_file.exists())
            shutil.rmtree(self.host)


def run_silently(shell: Shell, commands: str) -> None:
    if printed := "\n".join(shell.run(commands)).strip():
        raise Failed(f"{commands}\n--- it printed\n{printed}")


@contextmanager
def running_postgres(home: Path) -> Iterator[Postgres]:
    shell = Shell(home)
    run_silently(shell, blocks("sh")[0])
    postgres = Postgres(shell)
    try:
        yield postgres
    finally:
        postgres.remove()
