"""ci/points.tsv: when the hunt has last met each named point of the server. One hunt is too short to meet them all."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import date
from pathlib import Path

from lib.due.tables import NONE, Problem, read_cells, write_cells

UNMET_DAYS_MAX = 7


@dataclass(frozen=True)
class Met:
    # The scenario that met the point first on that day. NONE if no hunt has met the point yet.
    scenario: str
    # For a point that was never met, this is the day on which a hunt first listed it.
    day: date


def read(path: Path) -> dict[str, Met]:
    try:
        return {point: Met(scenario, date.fromisoformat(day)) for point, scenario, day in read_cells(path)}
    except ValueError as error:
        raise Problem(f"{path} is damaged: {error}") from None


def write(path: Path, table: Mapping[str, Met]) -> None:
    rows = [[point, met.scenario, met.day.isoformat()] for point, met in sorted(table.items())]
    write_cells(path, [["point", "scenario", "day"], *rows])


def with_names(table: Mapping[str, Met], names: Collection[str], today: date) -> dict[str, Met]:
    """Returns a row for each point that the server has now. A new point has a week from today."""
    return {point: table.get(point, Met(NONE, today)) for point in names}


def with_met(table: Mapping[str, Met], met: Collection[str], scenario: str, today: date) -> dict[str, Met]:
    """A row changes at most once a day, which keeps the commits of the table small."""
    news = {point for point in met if table[point].scenario == NONE or table[point].day < today}
    return {**table, **dict.fromkeys(news, Met(scenario, today))}


def overdue(table: Mapping[str, Met], hunted: date) -> list[str]:
    """The points that were unmet for more than a week on the day `hunted`, since when each scenario has been swept."""
    return sorted(point for point, met in table.items() if (hunted - met.day).days > UNMET_DAYS_MAX)
