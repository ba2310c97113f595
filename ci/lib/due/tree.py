"""The copy of HEAD in which the steps run, so that the checkout can be edited meanwhile.

It is a repository of its own, at one path for all runs. Git rewrites only the files that have changed, so Cargo compiles
only those again. Its build directory is its own too: Cargo takes files of another tree for unchanged if they are older.
"""

import fcntl
import os
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from lib.due.steps import output_of
from lib.due.tables import Problem

LOGS_KEPT_DAYS = 30


@dataclass(frozen=True)
class Tree:
    path: Path
    commit: str
    # The folder for the logs of this run.
    logs: Path


def home() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache").absolute() / "seawall-due"


@contextmanager
def tree_of(checkout: Path) -> Iterator[Tree]:
    """No other process can use the tree meanwhile."""
    path = home() / "tree"
    path.mkdir(parents=True, exist_ok=True)
    with (home() / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Problem(f"another `ci/test due` is running in {path}") from None
        commit = check_out(checkout, path)
        yield Tree(path, commit, new_log_folder(commit))


def check_out(checkout: Path, path: Path) -> str:
    if not (checkout / ".git").exists():
        raise Problem(f"results belong to a commit, and {checkout} is no git repository")
    output_of(path, "git", "init", "--quiet")
    output_of(path, "git", "fetch", "--quiet", "--update-shallow", str(checkout), "HEAD")
    output_of(path, "git", "checkout", "--quiet", "--force", "--detach", "FETCH_HEAD")
    output_of(path, "git", "clean", "--quiet", "--force", "-d", "--exclude=/target")
    return output_of(path, "git", "rev-parse", "--short=8", "HEAD").strip()


def new_log_folder(commit: str) -> Path:
    folder = home() / "logs" / f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}-{commit}-{os.getpid()}"
    folder.mkdir(parents=True)
    for other in folder.parent.iterdir():
        if time.time() - other.stat().st_mtime > LOGS_KEPT_DAYS * 86400:
            shutil.rmtree(other, ignore_errors=True)
    return folder
