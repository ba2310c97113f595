"""All that a program outside the workspace can name."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from .rustdoc import Item, Workspace, key_of
from .signatures import Printer, parameters

# The key of the entry whose children are the crates.
CRATES = "crates"
# The compiler derives these. Of its own traits, only Send and Sync are compared.
IMPLICIT_TRAITS = {"Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"}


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


Listing = dict[str, Entry]


def label(item: Item, name: str | None = None) -> str:
    """Parentheses keep a function apart from a module or a field of the same name."""
    return (name or item.name) + {"function": "()", "macro": "!"}.get(item.kind, "")


def listing_of(workspace: Workspace) -> Listing:
    """The definitions that a public path leads to."""
    listing = {CRATES: Entry(CRATES, {root.name: root.key for root in workspace.roots})}
    keys = list(listing[CRATES].children.values())
    while keys:
        key = keys.pop()
        if key in workspace.items and key not in listing:
            listing[key] = entry_of(workspace, workspace.items[key])
            keys += listing[key].children.values()
    return listing


def entry_of(workspace: Workspace, item: Item) -> Entry:
    printer = Printer(workspace, item.crate)
    entry = Entry(printer.signature(item))
    if item.kind == "module":
        entry.children = children_of(workspace, item)
    elif item.kind in ("struct", "enum", "union", "trait"):
        inner = printer.within(item.inner["generics"])
        entry.members = {label(it): inner.signature(it) for it in declared_in(item) if workspace.offers(it)}
        # A variant without fields is used like a constant, which can therefore be its alias.
        entry.members |= {name: f"{{{item.key}}}" for name, it in entry.members.items() if it == "variant"}
        for name, signature in sorted(set(implemented_for(printer, item))):
            # `impl Table<u8>` and `impl Table<u16>` may each have a method of one name.
            entry.members[name] = f"{entry.members[name]}; {signature}" if name in entry.members else signature
        entry.required = required_of(item)
    return entry


def children_of(workspace: Workspace, module: Item, importers: tuple[str, ...] = ()) -> dict[str, str]:
    named: dict[str, str] = {}
    by_glob: dict[str, str] = {}
    for item in filter(workspace.offers, module.items(module.inner["items"])):
        if item.kind != "use":
            named[label(item)] = behind_alias(workspace, item).key
        elif not (target := workspace.find(item.crate, item.inner["id"])):
            named[item.inner["name"]] = foreign_key(workspace, item)
        elif not item.inner["is_glob"]:
            if workspace.offers(target):
                named[label(target, item.inner["name"])] = behind_alias(workspace, target).key
        elif target.kind == "enum":
            by_glob |= {variant.name: variant.key for variant in declared_in(target) if workspace.offers(variant)}
        elif target.key not in importers:
            by_glob |= children_of(workspace, target, (*importers, module.key))
    return by_glob | named


def foreign_key(workspace: Workspace, use: Item) -> str:
    """The key of a re-exported item of a dependency. An item of ours must not pass for one, and so go unchecked."""
    key = key_of(use.crate, use.inner["id"])
    if any(f" {root.name}::" in key for root in workspace.roots):
        raise LookupError(f"rustdoc has no definition of the re-exported {key}")
    return key


def behind_alias(workspace: Workspace, item: Item) -> Item:
    """The type of ours that an alias only renames, or else the item itself."""
    path = item.inner["type"].get("resolved_path") if item.kind == "type_alias" else None
    if not path or not (target := workspace.find(item.crate, path["id"])):
        return item
    declared = [it["name"] for it in parameters(item.inner["generics"])]
    is_renamed = Printer(workspace, item.crate).arguments(path["args"]) == declared
    return behind_alias(workspace, target) if is_renamed else item


def declared_in(item: Item) -> list[Item]:
    if item.kind != "struct":
        return item.items(item.inner[{"enum": "variants", "union": "fields", "trait": "items"}[item.kind]])
    shape = item.inner["kind"]
    return [] if shape == "unit" else item.items(shape["tuple"] if "tuple" in shape else shape["plain"]["fields"])


def implemented_for(printer: Printer, item: Item) -> Iterator[tuple[str, str]]:
    offers = printer.workspace.offers
    for impl in item.items(item.inner["implementations" if item.kind == "trait" else "impls"]):
        it = impl.inner
        if it["blanket_impl"] or it["is_negative"] or not offers(impl):
            continue
        inner, members = printer.within_impl(it), impl.items(it["items"])
        bounds = "" if it["is_synthetic"] else inner.where(it["generics"])
        if not it["trait"]:
            yield from ((label(member), inner.signature(member) + bounds) for member in members if offers(member))
        elif it["trait"]["path"].split("::")[-1] not in IMPLICIT_TRAITS:
            types = sorted(f" {m.name} = {inner.type(m.inner['type'])}" for m in members if m.kind == "assoc_type")
            yield f"impl {inner.path(it['trait'])} for {inner.scope['Self']}", f"impl{''.join(types)}{bounds}"


def required_of(item: Item) -> list[str] | None:
    if item.kind == "trait":
        default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
        return [label(it) for it in declared_in(item) if not it.inner[default[it.kind]]]
    if item.kind == "union" or not item.is_exhaustive or (item.kind == "struct" and has_private_fields(item)):
        return None
    return [it.name for it in declared_in(item)]


def has_private_fields(struct: Item) -> bool:
    shape = struct.inner["kind"]
    return shape != "unit" and (None in shape["tuple"] if "tuple" in shape else shape["plain"]["has_stripped_fields"])
