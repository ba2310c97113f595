"""Reads failures.txt, and compares results with it."""

import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

from lib.modules.suite.tree import Result

LIST = Path(__file__).with_name("failures.txt")
OUTCOMES = {"fails": "failed", "skip": "skipped", "omit": "omitted"}


class Listed(NamedTuple):
    outcome: str
    case: str
    title: str

    def names(self, result: Result) -> bool:
        return fnmatchcase(result.title, self.title)


def all_listed() -> list[Listed]:
    rows = re.findall(r"(?m)^ +(\S+) +(\S+) *(.*)", LIST.read_text())
    return [Listed(OUTCOMES[word], case, title) for word, case, title in rows]


def listed_for(case: str) -> list[Listed]:
    return [entry for entry in all_listed() if fnmatchcase(case, entry.case)]


def surprises(results: list[Result], listed: list[Listed]) -> Iterator[str]:
    for result in results:
        is_listed = any(entry.names(result) for entry in listed)
        if result.outcome == "failed" and not is_listed:
            yield f"fails: {result.title}: {result.details[:400]}"
        elif result.outcome in ("passed", "unloads") and is_listed:
            yield f"is listed, but passes: {result.title}"
    yield from (f"is listed, but has not come up: {entry.title}" for entry in listed if not any(map(entry.names, results)))
