"""The members of a type or trait: fields, variants, methods, trait items and trait impls."""

from collections.abc import Iterator

from .children import Name, label
from .rustdoc import Item
from .signatures import Printer

# The compiler derives these. Of its own traits, only Send and Sync are compared.
IMPLICIT_TRAITS = {"Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"}
# Programs rely on these two properties, which have no name. Listed as members, they cannot get lost unnoticed.
AS_DYN = Name("(dyn)", "use as a trait object")
AS_VALUE = Name("(value)", "use of the struct's name as a value")


def is_name(member: str) -> bool:
    """Whether a program can write this member in a path, unlike a trait impl or a property."""
    return not member.startswith(("impl ", "("))


def members_of(printer: Printer, item: Item) -> Iterator[Name]:
    inner = printer.within(item.inner["generics"])
    for member in declared_in(item):
        signature = inner.signature(member)
        # A variant without fields is used like a constant, which can therefore be its alias.
        yield Name(label(member), f"{{{item.key}}}" if signature == "variant" else signature, member.is_hidden)
    for impl in item.items(item.inner["implementations" if item.kind == "trait" else "impls"]):
        yield from trait_impl_of(printer, impl) if impl.inner["trait"] else inherent_members_of(printer, impl)
    if item.inner.get("is_dyn_compatible"):
        yield AS_DYN
    if item.inner.get("kind") == "unit" and item.is_exhaustive:
        yield AS_VALUE


def declared_in(item: Item) -> list[Item]:
    if item.kind != "struct":
        return item.items(item.inner[{"enum": "variants", "union": "fields", "trait": "items"}[item.kind]])
    shape = item.inner["kind"]
    return [] if shape == "unit" else item.items(shape["tuple"] if "tuple" in shape else shape["plain"]["fields"])


def inherent_members_of(printer: Printer, impl: Item) -> Iterator[Name]:
    inner = printer.within_impl(impl.inner)
    bounds = inner.where(impl.inner["generics"])
    for member in impl.items(impl.inner["items"]):
        yield Name(label(member), inner.signature(member) + bounds, impl.is_hidden or member.is_hidden)


def trait_impl_of(printer: Printer, impl: Item) -> Iterator[Name]:
    """The impl as one member, unless it is of a kind that is not compared."""
    it = impl.inner
    if it["blanket_impl"] or it["is_negative"] or it["trait"]["path"].split("::")[-1] in IMPLICIT_TRAITS:
        return
    inner = printer.within_impl(it)
    bounds = "" if it["is_synthetic"] else inner.where(it["generics"])
    types = sorted(f" {m.name} = {inner.type(m.inner['type'])}" for m in impl.items(it["items"]) if m.kind == "assoc_type")
    yield Name(f"impl {inner.path(it['trait'])} for {inner.scope['Self']}", f"impl{''.join(types)}{bounds}", impl.is_hidden)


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
