"""The steps of the long tier as ci/test lists them."""

import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.due.tables import Problem

# A step should fit this time. One that does not is reported, and should be split.
STEP_MAX_S = 600


@dataclass(frozen=True)
class Step:
    name: str
    has_servers: bool
    # The number of new seeds that it may use.
    seeds: int


def output_of(checkout: Path, *words: str) -> str:
    ended = subprocess.run(words, cwd=checkout, capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        raise Problem(f"{' '.join(words)} has failed in {checkout}: {ended.stderr.strip()}")
    return ended.stdout


def steps_of(checkout: Path, names: Sequence[str] = ()) -> list[Step]:
    """The steps with these names and their parts, or else all."""
    lines = (line.split() for line in output_of(checkout, "ci/test", "--plan", *names).splitlines())
    return list(dict.fromkeys(Step(name, kind == "servers", int(seeds)) for name, kind, seeds in lines))
