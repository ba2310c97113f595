"""Reads mistakes that somebody has written by hand. `ci/mutants --help` has the format."""

import re
import tomllib
from pathlib import Path

from lib.mutants.sites import NUMBER, Site
from lib.programs import ROOT

SWITCH = f"seawall_base::mutant::choose({NUMBER}, false, true)"


def site_of(mistake: dict[str, str]) -> Site:
    file, what, found = mistake["file"], mistake["what"], mistake["find"].encode()
    source = (ROOT / file).read_bytes()
    text, switches = re.subn(r"\bMISTAKE\b", SWITCH, mistake["replace"])
    if source.count(found) != 1:
        raise ValueError(f"{file} has the text to find {source.count(found)} times, for: {what}")
    if not switches:
        raise ValueError(f"the replacement lacks the word MISTAKE, for: {what}")
    start = source.index(found)
    return Site(file, "written", 1 + source.count(b"\n", 0, start), start, start + len(found), what, text)


def read(path: Path) -> list[Site]:
    try:
        return [site_of(mistake) for mistake in tomllib.loads(path.read_text(encoding="utf-8-sig"))["mistake"]]
    except KeyError as key:
        raise SystemExit(f"ci/mutants: {path}: {key} is missing") from None
    except (OSError, ValueError) as error:
        raise SystemExit(f"ci/mutants: {path}: {error}") from None
