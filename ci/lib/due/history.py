"""Asks git which inputs of a step have changed since its last run."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from lib.due.inputs import Inputs
from lib.due.steps import output_of
from lib.due.tables import Problem, Row

# The mode and the hash of each committed file, by its path.
Files = Mapping[str, str]
# This stands for the names of changed files if git lacks a row's commit, as after a rebase or in a shallow clone.
UNNAMED = "its inputs"


@dataclass(frozen=True)
class Changes:
    """The changed files among a step's `paths`, and among its `turn_paths`."""

    files: Sequence[str] = ()
    turn_files: Sequence[str] = ()


def select(files: Files, paths: Sequence[str]) -> Files:
    folders, exact = tuple(f"{path}/" for path in paths), set(paths)
    return {file: blob for file, blob in files.items() if file in exact or file.startswith(folders)}


def hash_of(files: Files) -> str:
    return hashlib.sha256(repr(sorted(files.items())).encode()).hexdigest()[:12]


def changed(before: Files | None, saved_hash: str, now: Files, paths: Sequence[str]) -> list[str]:
    """The saved hash can show that nothing has changed. Otherwise the files of the row's commit decide, if git has them."""
    new = select(now, paths)
    if not paths or saved_hash == hash_of(new):
        return []
    if before is None:
        return [UNNAMED]
    return sorted({file for file, _ in select(before, paths).items() ^ new.items()})


@dataclass
class History:
    checkout: Path
    # The commit that is to be tested.
    head: str
    known: dict[str, Files | None] = field(default_factory=dict)

    def files_at(self, commit: str) -> Files | None:
        """Returns None if git does not have the commit."""
        if commit not in self.known:
            try:
                entries = output_of(self.checkout, "git", "ls-tree", "-rz", "--end-of-options", commit).split("\0")[:-1]
                self.known[commit] = {file: blob for blob, _, file in (entry.partition("\t") for entry in entries)}
            except (Problem, OSError):
                self.known[commit] = None
        return self.known[commit]

    def cell(self, inputs: Inputs) -> str:
        """The column `inputs` of a new row. A step that runs in turn has two hashes, with a slash between them."""
        files = self.files_at(self.head) or {}
        return "/".join(hash_of(select(files, paths)) for paths in (inputs.paths, inputs.turn_paths) if paths)

    def changes(self, row: Row, inputs: Inputs) -> Changes:
        """Without a repository, as in an archive, no change is known."""
        if (now := self.files_at(self.head)) is None:
            return Changes()
        before, (saved, _, saved_turn) = self.files_at(row.commit), row.inputs.partition("/")
        return Changes(changed(before, saved, now, inputs.paths), changed(before, saved_turn, now, inputs.turn_paths))
