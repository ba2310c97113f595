"""ci/status.tsv and ci/findings.tsv. Each change reads the file again and replaces it whole, so edits by hand stay."""

import fcntl
import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import astuple, dataclass, fields, replace
from datetime import datetime
from pathlib import Path

PASS, FAIL, FLAKY, CANNOT_RUN = RESULTS = ("pass", "fail", "flaky", "cannot run")
# A cell without a value.
NONE = "-"
# The first cell of the last line of status.tsv.
NEXT_SEED = "next unused seed"
TIME_FORMAT = "%Y-%m-%dT%H:%M:%S%z"


class Problem(Exception):
    """Nothing more can be done. The text says why."""


@dataclass(frozen=True)
class Row:
    """The last run of a step."""

    step: str
    commit: str
    result: str
    seconds: int
    # The hash of the step's inputs at its last pass.
    inputs: str
    ended: datetime


@dataclass(frozen=True)
class Finding:
    commit: str
    replay: str
    check: str
    message: str


@dataclass
class Status:
    rows: dict[str, Row]
    next_seed: int


class Tables:
    def __init__(self, checkout: Path) -> None:
        self.folder = checkout / "ci"
        self.status_file, self.findings_file = self.folder / "status.tsv", self.folder / "findings.tsv"
        self.points_file = self.folder / "points.tsv"

    def status(self) -> Status:
        try:
            *lines, (label, seed) = read_cells(self.status_file)
            if label != NEXT_SEED:
                raise ValueError(f"the last line must be '{NEXT_SEED}', a tab and a number")
            return Status({row.step: row for row in map(parse_row, lines)}, int(seed))
        except ValueError as error:
            raise Problem(f"{self.status_file} is damaged: {error}") from None

    def findings(self) -> list[Finding]:
        lines = read_cells(self.findings_file)
        for cells in lines:
            if len(cells) != len(fields(Finding)):
                raise Problem(f"{self.findings_file} is damaged at: {' '.join(cells)}")
        return [Finding(*cells) for cells in lines]

    def take_seeds(self, count: int) -> int:
        """Returns the first of them. They count as used from now on, however their step ends."""
        with self.changed_status() as status:
            status.next_seed += count
            return status.next_seed - count

    def save_row(self, row: Row) -> None:
        with self.changed_status() as status:
            if row.result != PASS:
                row = replace(row, inputs=status.rows[row.step].inputs if row.step in status.rows else NONE)
            status.rows[row.step] = row

    def keep_only(self, steps: Sequence[str]) -> None:
        with self.changed_status() as status:
            status.rows = {name: row for name, row in status.rows.items() if name in steps}

    def add_findings(self, found: Sequence[Finding]) -> None:
        """A failure that has a row already keeps that row, with the commit at which it was first seen."""
        with self.locked():
            rows = self.findings()
            for finding in found:
                if not any(astuple(finding)[1:] == astuple(row)[1:] for row in rows):
                    rows.append(finding)
            write_cells(self.findings_file, [[it.name for it in fields(Finding)], *map(astuple, rows)])

    @contextmanager
    def changed_status(self) -> Iterator[Status]:
        with self.locked():
            status = self.status()
            yield status
            rows = [cells_of(row) for _, row in sorted(status.rows.items())]
            write_cells(self.status_file, [[it.name for it in fields(Row)], *rows, [NEXT_SEED, str(status.next_seed)]])

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Excludes other threads and processes. The lock is on the folder, since the files are replaced."""
        folder = os.open(self.folder, os.O_RDONLY)
        try:
            fcntl.flock(folder, fcntl.LOCK_EX)
            yield
        finally:
            os.close(folder)


def parse_row(cells: Sequence[str]) -> Row:
    if len(cells) != len(fields(Row)) or cells[2] not in RESULTS:
        raise ValueError(f"this is no row: {' '.join(cells)}")
    step, commit, result, seconds, inputs, ended = cells
    return Row(step, commit, result, int(seconds), inputs, datetime.strptime(ended, TIME_FORMAT))


def cells_of(row: Row) -> list[str]:
    return [row.step, row.commit, row.result, str(row.seconds), row.inputs, row.ended.strftime(TIME_FORMAT)]


def read_cells(path: Path) -> list[list[str]]:
    """Leaves out the header."""
    return [line.split("\t") for line in path.read_text(encoding="utf-8").splitlines()[1:] if line.strip()]


def write_cells(path: Path, lines: Iterable[Sequence[str]]) -> None:
    new = path.with_suffix(".new")
    with new.open("w", encoding="utf-8") as file:
        file.writelines("\t".join(cells) + "\n" for cells in lines)
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)
