"""All that a program outside the workspace can name."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from .children import Name, children_of
from .members import members_of, required_of, trait_impl_of
from .rustdoc import Item, Workspace
from .signatures import KEY, Printer

# The key of the entry whose children are the crates.
CRATES = "crates"


@dataclass
class Entry:
    """One definition, which any number of paths may lead to."""

    signature: str
    # The keys of a module's items, by their names.
    children: dict[str, str] = field(default_factory=dict)
    # The signatures of fields, variants, methods, trait items and trait impls, by their names.
    members: dict[str, str] = field(default_factory=dict)
    # The members that a `match`, an `impl` or a struct literal has to name.
    # None for an enum that needs a wildcard, and for a struct that no other crate can write as a literal.
    required: list[str] | None = None
    # The names of the children and members that have `#[doc(hidden)]`.
    hidden: set[str] = field(default_factory=set)

    @property
    def names(self) -> set[str]:
        return self.children.keys() | self.members.keys()

    def with_only(self, names: set[str]) -> Entry:
        children = {name: key for name, key in self.children.items() if name in names}
        members = {name: signature for name, signature in self.members.items() if name in names}
        return replace(self, children=children, members=members, hidden=self.hidden & names)


Listing = dict[str, Entry]


def listing_of(workspace: Workspace) -> Listing:
    """The definitions that a public path leads to, hidden or not."""
    impls = impls_by_key(workspace)
    listing = {CRATES: parent_of(CRATES, [Name(root.name, root.key, root.is_hidden) for root in workspace.roots])}
    keys = list(listing[CRATES].children.values())
    while keys:
        key = keys.pop()
        if key in workspace.items and key not in listing:
            listing[key] = entry_of(workspace, workspace.items[key], impls[key])
            keys += listing[key].children.values()
    return listing


def impls_by_key(workspace: Workspace) -> defaultdict[str, list[Name]]:
    """The trait impls that name each type or trait. Rustdoc gives a definition only the impls of its own crate."""
    impls = defaultdict(list)
    for impl in workspace.trait_impls():
        for member in trait_impl_of(Printer(workspace, impl.crate), impl):
            for key in KEY.findall(member.name):
                impls[key].append(member)
    return impls


def entry_of(workspace: Workspace, item: Item, impls: list[Name]) -> Entry:
    printer = Printer(workspace, item.crate)
    signature = printer.signature(item)
    if item.kind == "module":
        return parent_of(signature, children_of(workspace, item).values())
    if item.kind not in ("struct", "enum", "union", "trait"):
        return Entry(signature)
    members = [*members_of(printer, item), *impls]
    return Entry(signature, members=signatures_of(members), required=required_of(item), hidden=hidden_among(members))


def parent_of(signature: str, children: Iterable[Name]) -> Entry:
    children = list(children)
    return Entry(signature, children={it.name: it.value for it in children}, hidden=hidden_among(children))


def signatures_of(members: list[Name]) -> dict[str, str]:
    """`impl Table<u8>` and `impl Table<u16>` may each have a method of one name, which then has both signatures."""
    signatures = defaultdict(set)
    for member in members:
        signatures[member.name].add(member.value)
    return {name: "; ".join(sorted(found)) for name, found in signatures.items()}


def hidden_among(names: list[Name]) -> set[str]:
    return {it.name for it in names} - {it.name for it in names if not it.is_hidden}
