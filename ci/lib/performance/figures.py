"""What a part of the measurements is given, and what it returns."""

import statistics
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypedDict

from lib.waiting import Failed

# Figures by the titles of their row and column. A column is usually a server.
Rows = dict[str, dict[str, float]]
# The title of floor.c, which only answers and is no datastore.
FLOOR = "the floor"
MEAN = "geometric mean"
ROUNDS = 5


class Table(TypedDict):
    title: str
    # These columns are also shown as ratios to each other column.
    ours: list[str]
    rows: Rows


class Result(TypedDict):
    """One run of one part."""

    date: str
    machine: str
    # Both are empty in the results of earlier releases.
    commit: str
    build: str
    scale: float
    rounds: int
    tables: list[Table]


@dataclass(frozen=True)
class Peer:
    # Its name in lib.programs.
    kind: str
    command: str


@dataclass(frozen=True)
class Setup:
    """The servers by their titles. A part that measures only one build takes the first."""

    builds: dict[str, str]
    peers: dict[str, Peer]
    scale: float
    rounds: int

    @property
    def commands(self) -> dict[str, str]:
        return self.builds | {title: peer.command for title, peer in self.peers.items()}

    @property
    def first_build(self) -> str:
        return next(iter(self.builds.values()))

    @property
    def first_title(self) -> str:
        return next(iter(self.builds))

    @property
    def redis(self) -> tuple[str, str]:
        """The title and the command of the first peer that is a Redis."""
        for title, peer in self.peers.items():
            if peer.kind.startswith("redis"):
                return title, peer.command
        raise Failed("this part needs a Redis among --peers")

    def scaled(self, count: int, least: int = 1) -> int:
        return max(round(count * self.scale), least)

    def comparison(self, title: str, rows: Rows) -> Table:
        return Table(title=title, ours=list(self.builds), rows=rows)


def listing(title: str, rows: Rows) -> Table:
    """A table without ratios."""
    return Table(title=title, ours=[], rows=rows)


def beside_better_peer(setup: Setup, rows: Rows) -> Rows:
    return {title: row | {"the better peer": min(row[peer] for peer in setup.peers)} for title, row in rows.items()}


def with_mean(rows: Rows) -> Rows:
    columns = next(iter(rows.values()))
    return rows | {MEAN: {column: statistics.geometric_mean(row[column] for row in rows.values()) for column in columns}}


def transposed(by_column: Mapping[str, Mapping[str, float]]) -> Rows:
    titles = dict.fromkeys(title for column in by_column.values() for title in column)
    return {title: {name: column[title] for name, column in by_column.items() if title in column} for title in titles}
