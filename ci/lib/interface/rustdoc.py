"""Rustdoc's JSON: how it is made, and how references between crates are followed."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]
FLAGS = "--cfg madsim -Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
STANDARD_CRATES = {"alloc", "core", "std"}


@dataclass(frozen=True)
class Item:
    """An item, with the crate in which its IDs have their meaning."""

    crate: Json
    json: Json

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return str(next(iter(self.json["inner"])))

    @property
    def inner(self) -> Any:
        return self.json["inner"][self.kind]

    @property
    def key(self) -> str:
        return key_of(self.crate, self.json["id"])

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.json["attrs"]

    @property
    def is_hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.json["attrs"]

    def items(self, ids: list[int | None]) -> list[Item]:
        """The public ones among these items of the same crate."""
        index = self.crate["index"]
        return [Item(self.crate, index[str(it)]) for it in ids if str(it) in index]


def key_of(crate: Json, item_id: int) -> str:
    """Identifies an item in all crates, by the place of its definition: `struct seawall_base::time::Monotonic`."""
    if not (summary := crate["paths"].get(str(item_id))):
        # A private module whose items are re-exported has no path.
        return f"private {item_id}"
    path = summary["path"]
    if path[0] in STANDARD_CRATES:
        # Listings outlive compilers, which move these definitions between private modules, and from `std` to `core`.
        path = ["std", *path[1:-1][:1], path[-1]]
    return f"{summary['kind']} {'::'.join(path)}"


class Workspace:
    """The library crates of one source tree. Without `has_hidden`, it offers no name that has `#[doc(hidden)]`."""

    def __init__(self, folder: Path, has_hidden: bool = True) -> None:
        self.has_hidden = has_hidden
        crates = [json.loads(file.read_text()) for file in sorted(folder.glob("*.json"))]
        if not crates:
            raise FileNotFoundError(f"rustdoc has written no JSON to {folder}")
        self.roots = [Item(crate, crate["index"][str(crate["root"])]) for crate in crates]
        self.items = {item.key: item for root in self.roots for item in root.items(list(root.crate["paths"]))}

    def offers(self, item: Item) -> bool:
        return self.has_hidden or not item.is_hidden

    def find(self, crate: Json, item_id: int) -> Item | None:
        """The definition that an ID of this crate refers to, unless it is private or in a dependency."""
        own = crate["index"].get(str(item_id))
        return Item(crate, own) if own and own["crate_id"] == 0 else self.items.get(key_of(crate, item_id))


def document(source: Path, home: Path, build: Path) -> Path:
    """Runs rustdoc on a source tree, and returns the folder with its JSON.

    Each tree has its own `home`, and all share the dependencies in `build`.
    """
    # Cargo would take the crates of one tree for those of another. It keeps them apart by the path of this wrapper.
    wrapper = home / "wrapper"
    home.mkdir(parents=True, exist_ok=True)
    if not wrapper.exists():
        wrapper.write_text('#!/bin/sh\nexec "$@"\n')
        wrapper.chmod(0o755)
    shutil.rmtree(build / "doc", ignore_errors=True)
    variables = {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": FLAGS, "RUSTC_WORKSPACE_WRAPPER": str(wrapper)}
    words = ["cargo", "doc", "--quiet", "--locked", "--workspace", "--lib", "--no-deps", f"--target-dir={build}"]
    subprocess.run(words, cwd=source, env=os.environ | variables, check=True)
    return build / "doc"
