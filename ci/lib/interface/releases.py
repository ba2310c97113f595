"""The releases, and their committed listings."""

import sys
from pathlib import Path

from ..programs import ROOT
from .listing import Listing
from .stored import parsed

# No name of these releases may break. The newest is the first.
KEPT = ["50f10e08"]
# Names of these releases broke before the oldest kept one, and the manual lists how. The newest is the first.
ANNOTATED = ["2441bd49", "82515957", "1a4ce6a6"]
# Only these releases have also promised their names with #[doc(hidden)].
WITH_HIDDEN = {"82515957", "1a4ce6a6"}


def file_of(commit: str) -> Path:
    return ROOT / "tests/released/data" / commit / "interface.txt"


def releases_before(commit: str) -> list[str]:
    """A commit that is no release yet is the newest."""
    commits = KEPT + ANNOTATED
    return commits[commits.index(commit) + 1 :] if commit in commits else commits


def listings_of(commits: list[str]) -> dict[str, Listing]:
    for commit in commits:
        if not file_of(commit).exists():
            sys.exit(f"{file_of(commit)} is missing. Run: PYTHONPATH=ci python3 -m lib.interface --release {commit}")
    return {commit: parsed(file_of(commit).read_text()) for commit in commits}
