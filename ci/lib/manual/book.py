"""Builds the manual with mdBook, and checks that the book is complete and within its length."""

import re
import shutil
from pathlib import Path

from lib.commands import attempt, run
from lib.installers import put_on_path
from lib.manual.html_links import broken_html_links
from lib.programs import ROOT, TARGET
from lib.waiting import Failed

MDBOOK_VERSION = "0.5.2"
DEFAULT_OUTPUT = TARGET / "book"
GENERATED = {"reference/commands.md", "reference/info.md", "reference/module-api.md", "reference/parameters.md"}


def check_book(output: Path) -> list[str]:
    problems = book_problems(ROOT, output)
    print(f"{output / 'index.html'}: {word_count(ROOT / 'docs'):,} words, {len(problems)} problems", flush=True)
    return problems


def book_problems(root: Path, output: Path) -> list[str]:
    """Builds the book whose book.toml is in `root`."""
    return [*build_book(root, output), *unlisted_pages(root / "docs"), *broken_html_links(output)]


def build_book(root: Path, output: Path) -> list[str]:
    """Returns mdBook's warnings. They matter: text such as <name> is taken for HTML, and vanishes from the page."""
    require_replaceable(output)
    install_mdbook()
    done = attempt("mdbook", "build", root, "--dest-dir", output, env={"MDBOOK_LOG": "warn"})
    if done.returncode:
        raise Failed(f"mdBook has failed:\n{done.stderr.strip()}")
    return [line.strip() for line in done.stderr.splitlines() if line.strip()]


def require_replaceable(output: Path) -> None:
    is_empty = not output.exists() or (output.is_dir() and not any(output.iterdir()))
    if not (is_empty or output == DEFAULT_OUTPUT or any(output.glob("searchindex-*.js"))):
        raise Failed(f"{output} is neither an empty directory nor a book, and mdBook would delete what it holds")


def install_mdbook() -> None:
    if not has_mdbook():
        put_on_path("mdbook", [f"mdbook={MDBOOK_VERSION}"])
    if not has_mdbook():
        raise Failed(f"install micromamba, which fetches mdBook, or run: cargo install --locked mdbook@{MDBOOK_VERSION}")


def has_mdbook() -> bool:
    return bool(shutil.which("mdbook")) and run("mdbook", "--version").split()[-1] == f"v{MDBOOK_VERSION}"


def pages_of(docs: Path) -> set[str]:
    return {str(page.relative_to(docs)) for page in docs.rglob("*.md")}


def unlisted_pages(docs: Path) -> list[str]:
    listed = re.findall(r"\]\(([^)]+)\)", (docs / "SUMMARY.md").read_text())
    return [f"{docs / page} is not in SUMMARY.md" for page in sorted(pages_of(docs) - {"SUMMARY.md", *listed})]


def word_count(docs: Path) -> int:
    return int(run("wc", "-w", stdin="\n".join((docs / page).read_text() for page in pages_of(docs) - GENERATED)))
