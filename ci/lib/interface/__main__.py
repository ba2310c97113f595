"""Fails if the working tree breaks a public Rust name of a release, or has a new visible name that the manual does not offer.

`ci/test interface` runs this. It needs no git history: the names of each release are committed, in
tests/released/data/COMMIT/interface.txt.
"""

import argparse
import gc
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from ..programs import ROOT
from .cargo import BUILD, HOME, document, document_release
from .check import PAGE, Check
from .listing import Listing, listing_of
from .releases import (
    ANNOTATED,
    KEPT,
    WITH_HIDDEN,
    file_of,
    listings_of,
    releases_before,
)
from .rustdoc import Workspace
from .stored import text_of
from .visibility import promised


def extract(commit: str, source: Path) -> None:
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        sys.exit(f"This needs the commit {commit}. In a shallow clone, run: git fetch --unshallow")
    subprocess.run(["tar", "--extract"], input=archive.stdout, cwd=source, check=True)


def listing_at(commit: str) -> Listing:
    # Below the working tree, cargo would add that tree's flags to the release's, and compile all dependencies again.
    with TemporaryDirectory() as source:
        extract(commit, Path(source))
        return listing_of(Workspace(document_release(Path(source), HOME / commit, BUILD)))


def store(commit: str) -> None:
    earlier = listings_of(releases_before(commit)).values()
    listing = listing_at(commit)
    file_of(commit).parent.mkdir(exist_ok=True)
    file_of(commit).write_text(text_of(listing if commit in WITH_HIDDEN else promised(listing, earlier)))
    print(f"Wrote {file_of(commit)}. A new release goes to the front of KEPT in ci/lib/interface/releases.py.")


def compare() -> None:
    kept, annotated = listings_of(KEPT), listings_of(ANNOTATED)
    present = listing_of(Workspace(document(ROOT, HOME / "present", BUILD)))
    if failures := Check((ROOT / PAGE).read_text(), present, kept, annotated).failures():
        sys.exit("\n\n".join("\n".join([*it.errors, it.advice]) for it in failures))
    print(f"The names of {', '.join(KEPT + ANNOTATED)} hold, and each new visible name is offered.")


def main() -> None:
    # Rustdoc's JSON becomes millions of objects that all stay alive. Searching them for garbage would take most of the time.
    gc.disable()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", metavar="COMMIT", help="compares nothing, and writes the listing of this commit")
    if commit := parser.parse_args().release:
        store(commit)
    else:
        compare()


if __name__ == "__main__":
    main()
