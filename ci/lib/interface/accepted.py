"""The breaking changes that the manual lists for users of the releases before 50f10e08.

Each of these releases has a section `## Since COMMIT`, the newest first. A row of its tables has a path, names below that
path, and their replacement. A section also holds for the releases below it.
"""

import re

CODE = re.compile(r"`([^`]+)`")


def paths_of(row: str) -> list[str]:
    parents, names, replacement = row.strip().strip("|").split("|", 2)
    if not replacement.strip():
        raise ValueError(f"this row names no replacement: {row}")
    return [f"{parent}::{name}" for parent in CODE.findall(parents) for name in CODE.findall(names)]


def spellings(path: str) -> set[str]:
    """The ways to list a path: by its name, or with all its siblings."""
    return {path, f"{path.rpartition('::')[0]}::*"}


def is_listed(path: str, listed: set[str]) -> bool:
    return not listed.isdisjoint(spellings(path))


def headings_of(page: str) -> list[str]:
    """The headings that announce changes since a release, at any level and in any spelling."""
    return re.findall(r"^#+ .*\bsince\b.*$", page, re.MULTILINE | re.IGNORECASE)


def sections_of(page: str) -> dict[str, set[str]]:
    """The listed paths, by the commit of their section."""
    sections = re.findall(r"^## Since (\w+)\n(.*?)(?=^## |\Z)", page, re.MULTILINE | re.DOTALL)
    return {
        commit: {path for row in text.splitlines() if row.startswith("| `") for path in paths_of(row)}
        for commit, text in sections
    }
