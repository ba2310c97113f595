"""Links of the built book. mdBook names files and anchors by rules of its own, so right Markdown can give wrong HTML."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


@dataclass(frozen=True)
class Link:
    target: str
    # The browser fetches it with the page, without a click.
    is_loaded: bool


class Page(HTMLParser):
    """The anchors and links of an HTML file."""

    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[Link] = []
        self.feed(file.read_text())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.append(Link(value, is_loaded=tag != "a"))


def broken_html_links(book: Path) -> Iterator[str]:
    book = book.resolve()
    pages = {file: Page(file) for file in sorted(book.rglob("*.html"))}
    links = {file: page.links for file, page in pages.items()} | {file: style_links(file) for file in book.rglob("*.css")}
    # The page for printing repeats all others, and would repeat their problems.
    links.pop(book / "print.html", None)
    for file, found in links.items():
        for link in dict.fromkeys(found):
            if problem := problem_of(link, file, book, pages):
                yield f"{file}: {link.target}: {problem}"


def style_links(file: Path) -> list[Link]:
    return [Link(target, is_loaded=True) for target in re.findall(r"""(?:url\(['"]?|@import ['"])([^'")]+)""", file.read_text())]


def problem_of(link: Link, source: Path, book: Path, pages: dict[Path, Page]) -> str | None:
    url = urlsplit(link.target)
    if url.scheme or url.netloc:
        return "loaded from another host" if link.is_loaded and url.scheme != "data" else None
    file = (source.parent / unquote(url.path)).resolve() if url.path else source
    if not file.is_relative_to(book):
        return "outside the book"
    if not file.is_file():
        return "no such file"
    if url.fragment and file in pages and unquote(url.fragment) not in pages[file].anchors:
        return "no such anchor"
    return None
