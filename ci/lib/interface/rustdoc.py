"""Reads rustdoc's JSON, and follows references between crates."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]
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

    @property
    def is_inlined(self) -> bool:
        return {"other": "#[doc(inline)]"} in self.json["attrs"]

    @property
    def is_crate(self) -> bool:
        return bool(self.json["id"] == self.crate["root"])

    def items(self, ids: list[int | None]) -> list[Item]:
        """The public ones among these items of the same crate."""
        index = self.crate["index"]
        return [Item(self.crate, index[str(it)]) for it in ids if str(it) in index]


def key_of(crate: Json, item_id: int) -> str:
    """Identifies an item in all crates, by the place of its definition: `struct seawall_base::time::Monotonic`."""
    if not (summary := crate["paths"].get(str(item_id))):
        # A private module whose items are re-exported has no path.
        return f"private {crate['index'][str(crate['root'])]['name']}::{item_id}"
    path = summary["path"]
    if path[0] in STANDARD_CRATES:
        # Listings outlive compilers, which move these definitions between private modules, and from `std` to `core`.
        path = ["std", *path[1:-1][:1], path[-1]]
    return f"{summary['kind']} {'::'.join(path)}"


class Workspace:
    """The library crates of one source tree."""

    def __init__(self, folder: Path) -> None:
        crates = [json.loads(file.read_text()) for file in sorted(folder.glob("*.json"))]
        if not crates:
            raise FileNotFoundError(f"rustdoc has written no JSON to {folder}")
        self.roots = [Item(crate, crate["index"][str(crate["root"])]) for crate in crates]
        self.items = {item.key: item for root in self.roots for item in root.items(list(root.crate["paths"]))}

    def find(self, crate: Json, item_id: int) -> Item | None:
        """The definition that an ID of this crate refers to, unless it is private or in a dependency."""
        own = crate["index"].get(str(item_id))
        return Item(crate, own) if own and own["crate_id"] == 0 else self.items.get(key_of(crate, item_id))

    def trait_impls(self) -> Iterator[Item]:
        """The trait impls that are written or derived in these crates."""
        for root in self.roots:
            for it in root.crate["index"].values():
                impl = it["inner"].get("impl")
                if impl and it["crate_id"] == 0 and impl["trait"] and not (impl["is_synthetic"] or impl["blanket_impl"]):
                    yield Item(root.crate, it)
