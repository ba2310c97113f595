"""What a test of a package is given, and how it checks."""

from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.commands import run
from lib.resp import Connection
from lib.waiting import Failed, wait_for

PATIENCE_S = 120
# The files with this machine's programs, also among the portable ones of ci/release.
ARCHIVE, WHEEL, NPM_PACKAGE = "*[0-9].tar.gz", "*-manylinux*.whl", "*-linux-*-npm.tar.gz"


@dataclass(frozen=True)
class Case:
    # The folder with the packages.
    packages: Path
    # An empty folder, and what ends the processes of the test.
    home: Path
    stack: ExitStack

    def package(self, pattern: str) -> Path:
        found = list(self.packages.glob(pattern))
        if len(found) != 1:
            raise Failed(f"{self.packages} has {len(found)} files {pattern}")
        return found[0]

    def folder(self, name: str, owner: int = 0) -> Path:
        path = self.home / name
        if not path.exists():
            path.mkdir(parents=True)
            run("chown", f"{owner}:{owner}", path)
        return path


def eventually(what: str, condition: Callable[[], object]) -> Any:
    return wait_for(what, condition, PATIENCE_S, 0.2)


def call(port: int, *words: object) -> Any:
    """One request to a server on loopback."""
    with closing(Connection(port)) as connection:
        return connection.call(*words)
