"""A small book with one mistake of each kind, which proves that the checks of the book can fail."""

import tempfile
from pathlib import Path

from lib.manual.book import book_problems
from lib.manual.questions import unanswered
from lib.packages.tree import Tree

FILES = {
    "book.toml": '[book]\nsrc = "docs"',
    "docs/SUMMARY.md": "[Front](README.md)\n[Links](links.md)",
    "docs/README.md": "# Tide\none\n# Tide\ntwo\n# Tide\nthree\n# Harbour\nThe tide turns at noon.",
    "docs/links.md": "# Links\n[a](README.md) [b](#none) [c](../book.toml) ![d](none.svg) ![e](//host.invalid/e.png) <name>",
    "docs/unlisted.md": "word",
}
# The answer is in the fourth hit.
QUESTIONS = {"tide": ["noon"]}
EXPECTED = [
    "README.html: no such file",
    "#none: no such anchor",
    "book.toml: outside the book",
    "none.svg: no such file",
    "e.png: loaded from another host",
    "<name>",
    "unlisted.md is not in SUMMARY.md",
]


def unnoticed_in_book(with_search: bool) -> list[str]:
    with tempfile.TemporaryDirectory() as scratch:
        root, output = Path(scratch), Path(scratch, "book")
        write_sources(root)
        found = "\n".join(book_problems(root, output))
        unnoticed = [text for text in EXPECTED if text not in found]
        if with_search and not unanswered(output, QUESTIONS):
            unnoticed.append("an answer behind the first hits")
    return [f"the checks of a wrong book have not reported: {text}" for text in unnoticed]


def write_sources(root: Path) -> None:
    tree = Tree()
    for path, text in FILES.items():
        tree.file(path, text)
    tree.write(root)
