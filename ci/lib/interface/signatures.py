"""Types and signatures as text that does not change when code is moved.

Aliases and `Self` are expanded. Parameters are numbered, and lifetimes other than `'static` are left out.
A named type is written as `{KEY}`, for the comparison to tell which type of the other version it is.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from typing import Any

from .rustdoc import Item, Json, Workspace, key_of

KEY = re.compile(r"\{([^{}]+)\}")


def last_name(key: str) -> str:
    return key.rsplit("::", 1)[-1]


def readable(signature: str) -> str:
    return KEY.sub(lambda key: last_name(key[1]), signature)


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def parameters(generics: Json) -> list[Json]:
    """Those that a caller can name: no lifetimes, and no `impl Trait`."""
    kept = [it for it in generics["params"] if "lifetime" not in it["kind"]]
    return [it for it in kept if not it["kind"].get("type", {}).get("is_synthetic")]


@dataclass(frozen=True)
class Printer:
    workspace: Workspace
    crate: Json
    # The text for each generic parameter in scope.
    scope: dict[str, str] = field(default_factory=dict)

    def within(self, generics: Json) -> Printer:
        numbered = enumerate(parameters(generics), len(self.scope))
        return replace(self, scope=self.scope | {it["name"]: f"T{number}" for number, it in numbered})

    def within_impl(self, impl: Json) -> Printer:
        inner = self.within(impl["generics"])
        return replace(inner, scope=inner.scope | {"Self": inner.type(impl["for"])})

    def type(self, node: Json | None) -> str:
        if node is None:
            return "()"
        ((kind, it),) = node.items()
        match kind:
            case "primitive" | "generic":
                return self.scope.get(it, str(it))
            case "resolved_path":
                return self.path(it)
            case "borrowed_ref" | "raw_pointer":
                sign = "*" if kind == "raw_pointer" else "&'static " if it["lifetime"] == "'static" else "&"
                return f"{sign}{'mut ' if it['is_mutable'] else ''}{self.type(it['type'])}"
            case "tuple":
                return f"({', '.join(map(self.type, it))})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {self.scope.get(it['len'], it['len'])}]"
            case "impl_trait":
                return "impl " + " + ".join(self.bounds(it))
            case "dyn_trait":
                return "dyn " + " + ".join(sorted(self.path(bound["trait"]) for bound in it["traits"]))
            case "function_pointer":
                return self.function(it)
            case "qualified_path":
                return f"{self.type(it['self_type'])}::{it['name']}"
        raise ValueError(f"rustdoc has an unknown kind of type: {kind}")

    def path(self, path: Json) -> str:
        arguments = self.arguments(path["args"])
        item = self.workspace.find(self.crate, path["id"])
        if item and item.kind == "type_alias":
            return self.expand(item, arguments)
        key = key_of(self.crate, path["id"]) if str(path["id"]) in self.crate["paths"] else path["path"]
        # The atomic types are aliases of `Atomic<T>`. The stored listings of the releases have them as structs.
        key = key.replace("type_alias std::sync::Atomic", "struct std::sync::Atomic")
        return f"{{{key}}}{angled(arguments)}"

    def expand(self, alias: Item, arguments: list[str]) -> str:
        inner = Printer(self.workspace, alias.crate)
        declared = parameters(alias.inner["generics"])
        defaults = [inner.type(it["kind"].get("type", {}).get("default")) for it in declared[len(arguments) :]]
        scope = {it["name"]: text for it, text in zip(declared, arguments + defaults, strict=True)}
        return replace(inner, scope=scope).type(alias.inner["type"])

    def arguments(self, node: Json | None) -> list[str]:
        if node is None:
            return []
        if call := node.get("parenthesized"):
            return [f"{self.type({'tuple': call['inputs']})} -> {self.type(call['output'])}"]
        given = [it for it in node["angle_bracketed"]["args"] if "lifetime" not in it]
        texts = [self.type(it["type"]) if "type" in it else it["const"]["expr"] for it in given]
        return texts + [self.constraint(it["name"], it["binding"]) for it in node["angle_bracketed"]["constraints"]]

    def constraint(self, name: str, binding: Json) -> str:
        if "equality" in binding:
            return f"{name} = {self.type(binding['equality']['type'])}"
        return f"{name}: {' + '.join(self.bounds(binding['constraint']))}"

    def bounds(self, bounds: list[Json]) -> list[str]:
        traits = [it["trait_bound"] for it in bounds if "trait_bound" in it]
        texts = [("?" if it["modifier"] == "maybe" else "") + self.path(it["trait"]) for it in traits]
        return sorted(texts + ["'static" for it in bounds if it.get("outlives") == "'static"])

    def where(self, generics: Json) -> str:
        """All bounds in one form, whether they stand at the parameter or behind `where`."""
        pairs: list[tuple[Json, Any]] = [
            ({"generic": it["name"]}, it["kind"].get("type", {}).get("bounds", [])) for it in parameters(generics)
        ]
        clauses = [it["bound_predicate"] for it in generics["where_predicates"] if "bound_predicate" in it]
        pairs += [(it["type"], it["bounds"]) for it in clauses]
        texts = sorted(f"{self.type(subject)}: {bound}" for subject, bounds in pairs for bound in self.bounds(bounds))
        return f" where {', '.join(texts)}" if texts else ""

    def function(self, function: Json) -> str:
        qualifiers = "".join(f"{word} " for word in ("const", "async", "unsafe") if function["header"][f"is_{word}"])
        inputs = [("self: " if name == "self" else "") + self.type(node) for name, node in function["sig"]["inputs"]]
        return f"{qualifiers}fn({', '.join(inputs)}) -> {self.type(function['sig']['output'])}"

    def signature(self, item: Item) -> str:
        """What a user of the item depends on, apart from its members."""
        it = item.inner
        inner = self.within(it["generics"]) if isinstance(it, dict) and "generics" in it else self
        match item.kind:
            case "function":
                return inner.function(it) + inner.where(it["generics"])
            case "constant" | "assoc_const" | "static":
                return self.type(it["type"]).replace("'static ", "")
            case "struct_field":
                return self.type(it)
            case "type_alias":
                return f"type = {inner.type(it['type'])}"
            case "variant":
                return self.variant(item)
            case "struct" | "enum" | "union" | "trait" | "assoc_type":
                return inner.declaration(item)
        return item.kind

    def declaration(self, item: Item) -> str:
        generics = item.inner["generics"]
        needed = [it for it in generics["params"] if not it["kind"].get("type", {}).get("default")]
        names = angled([self.scope.get(it["name"], "'_") for it in needed])
        bounds = " + ".join(self.bounds(item.inner.get("bounds", [])))
        return f"{item.kind}{names}{': ' if bounds else ''}{bounds}{self.where(generics)}"

    def variant(self, item: Item) -> str:
        shape = item.inner["kind"]
        kind = "variant" if item.is_exhaustive else "non-exhaustive variant"
        if shape == "plain":
            return kind
        fields = item.items(shape["tuple"] if "tuple" in shape else shape["struct"]["fields"])
        return f"{kind}({', '.join(sorted(f'{it.name}: {self.type(it.inner)}' for it in fields))})"
