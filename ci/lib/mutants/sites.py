"""Finds the places in Rust source at which a one-line mistake can be made. Pure."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

# In a mutant's text this stands for its number. The two calls are those of switch.rs.
NUMBER = "\0"
IS_ON = f"seawall_base::mutant::is_on({NUMBER})"
COMPARISONS = {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "=="}
DROPPABLE = {"call_expression", "assignment_expression", "compound_assignment_expr", "try_expression", "await_expression"}
# Types that are `Copy`, so that either of two fields can be read in the same place.
PLAIN_TYPES = {"u16", "u32", "u64", "usize", "i64", "bool", "Duration", "Monotonic", "UnixTime"}
# Parents in which a field is only read.
READERS = {"binary_expression", "arguments", "field_initializer", "tuple_expression", "range_expression"}
# By this factor a time is too long, and a limit of work too low.
FACTOR = 20
# The names of the constants that limit the work of one step, slice or turn.
WORK_LIMIT = re.compile(r"STEP|SLICE|CHUNK|BATCH|TURN|BUCKETS|WINDOW|PIECE|AT_ONCE|PER_")
PARSER = Parser(Language(tree_sitter_rust.language()))

Fields = dict[str, dict[str, str]]
# The type of each constant, by its name.
Constants = dict[str, str]


@dataclass(frozen=True)
class Site:
    """One mutant: these bytes of a file are replaced by `text`."""

    file: str
    function: str
    line: int
    start: int
    end: int
    change: str
    text: str

    @property
    def name(self) -> str:
        """It has no line number, so it outlives changes elsewhere in the file."""
        return f"{self.file}: {self.function}: {self.change}"


@dataclass(frozen=True)
class Mutation:
    node: Node
    change: str
    text: str


def source_of(node: Node | None) -> str:
    return node.text.decode() if node is not None and node.text is not None else ""


def one_line(node: Node | None) -> str:
    """The source without comments and line ends. A copy in this form moves no line."""
    text = source_of(node)
    for comment in (inner for inner in descendants(node) if inner.type.endswith("_comment")):
        text = text.replace(source_of(comment), " ")
    return " ".join(line.strip() for line in text.splitlines())


def descendants(node: Node | None) -> Iterator[Node]:
    for child in node.named_children if node is not None else []:
        yield child
        yield from descendants(child)


def plain_fields(source: bytes) -> Fields:
    """For each struct, the type of each field that can be exchanged."""
    found: Fields = {}
    for struct in (node for node in descendants(PARSER.parse(source).root_node) if node.type == "struct_item"):
        fields = (node for node in descendants(struct) if node.type == "field_declaration")
        types = {part(field, "name"): part(field, "type") for field in fields}
        found[part(struct, "name")] = {name: kind for name, kind in types.items() if kind in PLAIN_TYPES}
    return found


def constants(source: bytes) -> Constants:
    items = (node for node in descendants(PARSER.parse(source).root_node) if node.type == "const_item")
    return {part(item, "name"): part(item, "type") for item in items}


def part(node: Node, field: str) -> str:
    return one_line(node.child_by_field_name(field))


def sites(file: str, source: bytes, structs: Fields, named: Constants) -> Iterator[Site]:
    """All mutants of a file, outside tests and the switches of injected bugs."""
    for function, owner in functions(PARSER.parse(source).root_node, ""):
        for node in code(function.child_by_field_name("body")):
            for mutation in (*mutations(node, structs.get(owner, {})), *scaled(node, named)):
                place, name = mutation.node, part(function, "name")
                if "faults" not in mutation.change and "injected!" not in mutation.change:
                    line = place.start_point.row + 1
                    yield Site(file, name, line, place.start_byte, place.end_byte, mutation.change, mutation.text)


def functions(node: Node, owner: str) -> Iterator[tuple[Node, str]]:
    """The functions that the server runs, each with the type that it belongs to."""
    for child in node.named_children:
        if is_for_tests(child):
            continue
        if child.type == "impl_item":
            yield from functions(child, part(child, "type").split("<")[0])
        elif child.type != "function_item":
            yield from functions(child, owner)
        elif not any(inner.type == "function_modifiers" and "const" in source_of(inner) for inner in child.children):
            yield child, owner


def is_for_tests(item: Node) -> bool:
    before = item.prev_named_sibling
    return before is not None and before.type == "attribute_item" and "test" in source_of(before)


def code(node: Node | None) -> Iterator[Node]:
    """All that a function evaluates when it runs. The arguments of macros are not parsed."""
    for child in node.named_children if node is not None else []:
        if child.type not in {"const_item", "static_item", "const_block", "function_item"}:
            yield child
            yield from code(child)


def mutations(node: Node, fields: dict[str, str]) -> Iterator[Mutation]:
    operator = source_of(node.child_by_field_name("operator"))
    if node.type == "expression_statement" and node.named_children[0].type in DROPPABLE:
        yield Mutation(node, f"drop `{one_line(node)}`", f"if {choice('true', 'false')} {{ {source_of(node)} }}")
    elif node.type == "let_chain":
        yield from dropped_sides(node, "&&")
    elif node.type == "binary_expression" and operator in ("&&", "||"):
        yield from dropped_sides(node, operator)
    elif node.type == "binary_expression" and operator in COMPARISONS:
        yield compared(node, operator)
    elif node.type == "field_expression" and part(node, "value") == "self":
        yield from exchanged(node, fields)


def dropped_sides(node: Node, operator: str) -> Iterator[Mutation]:
    for side in node.named_children:
        is_chain = source_of(side.child_by_field_name("operator")) == operator
        if not is_chain and side.type != "let_condition" and not side.type.endswith("_comment"):
            skip, neutral = (f"{IS_ON} ||", "true") if operator == "&&" else (f"!{IS_ON} &&", "false")
            text = f"({skip} {choice(source_of(side), neutral)})"
            yield Mutation(side, f"drop the side `{one_line(side)}` of {operator}", text)


def compared(node: Node, operator: str) -> Mutation:
    """Each operand is evaluated once, as in the code."""
    left, right, other = part(node, "left"), part(node, "right"), COMPARISONS[operator]
    both = choice(f"*left {operator} *right", f"*left {other} *right")
    line_ends = "\n" * source_of(node).count("\n")
    text = f"(match (&({left}), &({right})) {{ (left, right) => {both} }}{line_ends})"
    return Mutation(node, f"`{left} {other} {right}` for `{one_line(node)}`", text)


def exchanged(node: Node, fields: dict[str, str]) -> Iterator[Mutation]:
    """Reads the next field of the same type instead."""
    name = part(node, "field")
    alike = [other for other, kind in fields.items() if kind == fields.get(name)]
    if len(alike) > 1 and node.parent is not None and node.parent.type in READERS:
        other = f"self.{alike[(alike.index(name) + 1) % len(alike)]}"
        yield Mutation(node, f"`{other}` for `{one_line(node)}`", choice(source_of(node), other))


def scaled(node: Node, named: Constants) -> Iterator[Mutation]:
    """One use of a time is too long, or one use of a limit of work is too low. `tuned!` marks such limits too."""
    is_in_path = node.parent is not None and node.parent.type in {"token_tree", "scoped_identifier"}
    if node.type not in {"identifier", "macro_invocation"} or is_in_path:
        return
    text = source_of(node)
    tuned = re.match(r"tuned!\((\w+),", text)
    name = tuned.group(1) if tuned else text
    if named.get(name) == "Duration":
        yield Mutation(node, f"`{name}` times {FACTOR}", choice(text, f"{one_line(node)} * {FACTOR}"))
    elif named.get(name) in {"u32", "u64", "usize"} and (tuned or WORK_LIMIT.search(name)):
        yield Mutation(node, f"`{name}` divided by {FACTOR}", choice(text, f"{one_line(node)}.div_ceil({FACTOR})"))


def choice(right: str, wrong: str) -> str:
    return f"seawall_base::mutant::choose({NUMBER}, {right}, {wrong})"
