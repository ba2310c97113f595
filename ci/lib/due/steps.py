"""The steps of the long tier as ci/test lists them, and the order in which they are due."""

import hashlib
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.due.tables import NONE, Problem, Row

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


def inputs_of(checkout: Path, step: Step) -> str:
    """The hash of the committed files on which alone the step's result depends. NONE if it names none."""
    paths = output_of(checkout, "ci/test", "--inputs", step.name).split()
    if not paths:
        return NONE
    return hashlib.sha256(output_of(checkout, "git", "ls-files", "--stage", "--", *paths).encode()).hexdigest()[:12]


def in_order(steps: Sequence[Step], rows: Mapping[str, Row], inputs: Mapping[str, str]) -> list[Step]:
    """First the steps whose inputs differ from those of their last pass. Then those without a row, and then the oldest."""

    def rank(step: Step) -> tuple[bool, float]:
        row = rows.get(step.name)
        is_unchanged = inputs[step.name] in (NONE, row.inputs if row else NONE)
        return is_unchanged, row.ended.timestamp() if row else 0

    return sorted(steps, key=rank)
