"""The names in a module, with those that it re-exports from any crate of the workspace."""

from collections.abc import Iterable
from typing import NamedTuple

from .rustdoc import Item, Workspace, key_of
from .signatures import Printer, parameters


class Name(NamedTuple):
    """A child of a module, or a member of a type or trait."""

    name: str
    # The key of a child's definition, or the signature of a member.
    value: str
    is_hidden: bool = False


def label(item: Item, name: str | None = None) -> str:
    """Parentheses keep a function apart from a module or a field of the same name."""
    return (name or item.name) + {"function": "()", "macro": "!"}.get(item.kind, "")


def children_of(workspace: Workspace, module: Item, importers: tuple[str, ...] = ()) -> dict[str, Name]:
    named: list[Name] = []
    by_glob: list[Name] = []
    for item in module.items(module.inner["items"]):
        if item.kind == "use" and item.inner["is_glob"]:
            found = imported_by_glob(workspace, item, (*importers, module.key))
            by_glob += [it._replace(is_hidden=it.is_hidden or item.is_hidden) for it in found]
        else:
            named.append(imported(workspace, item) if item.kind == "use" else defined(workspace, item))
    return by_name(by_glob) | by_name(named)


def by_name(children: list[Name]) -> dict[str, Name]:
    """A name that comes both hidden and visible is visible."""
    return {it.name: it for it in sorted(children, key=lambda it: not it.is_hidden)}


def defined(workspace: Workspace, item: Item) -> Name:
    return Name(label(item), behind_alias(workspace, item).key, item.is_hidden)


def imported(workspace: Workspace, use: Item) -> Name:
    """As in rustdoc, an item stays hidden unless the `pub use` has `#[doc(inline)]`. A crate's mark hides only its own name."""
    if not (target := workspace.find(use.crate, use.inner["id"])):
        return foreign(workspace, use)
    is_hidden = use.is_hidden or (target.is_hidden and not target.is_crate and not use.is_inlined)
    return Name(label(target, use.inner["name"]), behind_alias(workspace, target).key, is_hidden)


def imported_by_glob(workspace: Workspace, use: Item, importers: tuple[str, ...]) -> Iterable[Name]:
    """Modules may import each other, so `importers` has the keys of those that are being read."""
    if not (target := workspace.find(use.crate, use.inner["id"])):
        return [foreign(workspace, use)]
    if target.kind == "enum":
        return [Name(it.name, it.key, it.is_hidden) for it in target.items(target.inner["variants"])]
    return [] if target.key in importers else children_of(workspace, target, importers).values()


def foreign(workspace: Workspace, use: Item) -> Name:
    """A re-exported item of a dependency. An item of ours must not pass for one, and so go unchecked."""
    key = key_of(use.crate, use.inner["id"])
    if any(f" {root.name}::" in key for root in workspace.roots):
        raise LookupError(f"rustdoc has no definition of the re-exported {key}")
    return Name(use.inner["name"], key, use.is_hidden)


def behind_alias(workspace: Workspace, item: Item) -> Item:
    """The type of ours that an alias only renames, or else the item itself."""
    path = item.inner["type"].get("resolved_path") if item.kind == "type_alias" else None
    if not path or not (target := workspace.find(item.crate, path["id"])):
        return item
    declared = [it["name"] for it in parameters(item.inner["generics"])]
    is_renamed = Printer(workspace, item.crate).arguments(path["args"]) == declared
    return behind_alias(workspace, target) if is_renamed else item
