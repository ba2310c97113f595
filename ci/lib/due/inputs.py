"""ci/lib/steps/inputs.toml: the kind and the inputs of each step. `python3 -m lib.due.inputs STEP` prints the step's inputs."""

import re
import sys
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.due.tables import Problem

TABLE = "ci/lib/steps/inputs.toml"
HUNT, CORE, BY_SUBJECT, IN_TURN = KINDS = ("hunt", "core", "by subject", "in turn")


@dataclass(frozen=True)
class Inputs:
    # The name of the step in the table. All parts of a step have the same.
    name: str
    kind: str
    # A change in one of these files or folders makes the step due.
    paths: tuple[str, ...]
    # A change in one of these makes only one of the step's parts due. Empty unless the kind is IN_TURN.
    turn_paths: tuple[str, ...]

    @property
    def all_paths(self) -> list[str]:
        return sorted({*self.paths, *self.turn_paths})


def resolved(words: Iterable[str], sets: Mapping[str, Sequence[str]]) -> tuple[str, ...]:
    """Replaces each `@NAME` by the paths of that set."""
    return tuple(sorted({path for word in words for path in (resolved(sets[word[1:]], sets) if word.startswith("@") else [word])}))


def parse_step(name: str, entry: Mapping[str, Any], sets: Mapping[str, Sequence[str]]) -> Inputs:
    kind, own = entry["kind"], entry["inputs"]
    if kind not in KINDS or not own or ("one-part" in entry) != (kind == IN_TURN):
        raise ValueError(f"{name} needs inputs and one of the kinds {KINDS}. The kind '{IN_TURN}', and no other, needs `one-part`")
    paths = resolved([*own, "@server"] if kind in (HUNT, CORE) else own, sets)
    return Inputs(name, kind, paths, resolved(entry.get("one-part", ()), sets))


def read(checkout: Path) -> dict[str, Inputs]:
    try:
        table = tomllib.loads((checkout / TABLE).read_text(encoding="utf-8"))
        return {name: parse_step(name, entry, table["sets"]) for name, entry in table["steps"].items()}
    except KeyError as error:
        raise Problem(f"{TABLE} lacks {error}") from None
    except ValueError as error:
        raise Problem(f"{TABLE} is damaged: {error}") from None


def of_step(table: Mapping[str, Inputs], step: str) -> Inputs:
    """The numbered parts of a step share its entry."""
    if found := table.get(step) or table.get(re.sub(r"-\d+$", "", step)):
        return found
    raise Problem(f"{TABLE} names no inputs of the step {step}")


if __name__ == "__main__":
    try:
        print(*of_step(read(Path.cwd()), sys.argv[1]).all_paths, sep="\n")
    except (Problem, OSError) as problem:
        sys.exit(f"ci/test --inputs: {problem}")
