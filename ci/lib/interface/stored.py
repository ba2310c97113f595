"""A listing as text, in which form those of the releases are committed.

Each definition has a line with its key, its signature and, if it has that list, its required members. An indented line
follows for each child or member. Tabs separate the columns, and `{}` stands for the definition's own type. A last
column `hidden` marks a child or member that has `#[doc(hidden)]`.
"""

import re
from collections.abc import Iterator

from .listing import CRATES, Entry, Listing

REQUIRES = "requires"
HIDDEN = "hidden"


def text_of(listing: Listing) -> str:
    return "".join(f"{line}\n" for key, entry in sorted(listing.items()) for line in lines_of(key, entry))


def lines_of(key: str, entry: Entry) -> Iterator[str]:
    required = [] if entry.required is None else [" ".join([REQUIRES, *entry.required])]
    yield "\t".join([key, entry.signature, *required])
    for name, value in sorted((entry.children | entry.members).items()):
        mark = [HIDDEN] if name in entry.hidden else []
        yield "\t".join(["", name, value, *mark]).replace(f"{{{key}}}", "{}")


def parsed(text: str) -> Listing:
    return dict(definition_of(block) for block in re.split(r"\n(?!\t)", text.removesuffix("\n")))


def definition_of(block: str) -> tuple[str, Entry]:
    head, *lines = block.split("\n")
    key, signature, *required = head.split("\t")
    entry = Entry(signature, required=required[0].split()[1:] if required else None)
    names = entry.children if signature in (CRATES, "module") else entry.members
    for line in lines:
        _, name, value, *mark = line.replace("{}", f"{{{key}}}").split("\t")
        names[name] = value
        if mark:
            entry.hidden.add(name)
    return key, entry
