"""Fails if the working tree breaks a public Rust name of a release, unless the manual lists that change.

The page names the releases too. `ci/test interface` runs this. It needs no git history: the names of each release are
committed, in tests/released/data/COMMIT/interface.txt.
"""

import argparse
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from ..programs import ROOT
from .accepted import is_listed, sections_of, spellings
from .comparison import Comparison
from .listing import Listing, listing_of
from .rustdoc import Workspace, document
from .stored import parsed, text_of

PAGE = "docs/reference/rust.md"
HOME = ROOT / (os.environ.get("CARGO_TARGET_DIR") or "target") / "interface"
# Only these releases have also promised their names with #[doc(hidden)].
WITH_HIDDEN = {"1a4ce6a6", "82515957"}


def file_of(commit: str) -> Path:
    return ROOT / "tests/released/data" / commit / "interface.txt"


def extract(commit: str, source: Path) -> None:
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        sys.exit(f"This needs the commit {commit}. In a shallow clone, run: git fetch --unshallow")
    subprocess.run(["tar", "--extract"], input=archive.stdout, cwd=source, check=True)


def store(commit: str) -> None:
    # Below the working tree, cargo would add that tree's flags to the release's, and compile all dependencies again.
    with TemporaryDirectory() as source:
        extract(commit, Path(source))
        workspace = Workspace(document(Path(source), HOME / commit, HOME / "build"), commit in WITH_HIDDEN)
    file_of(commit).parent.mkdir(exist_ok=True)
    file_of(commit).write_text(text_of(listing_of(workspace)))
    print(f"Wrote {file_of(commit)}. {PAGE} needs a section `## Since {commit}`.")


def released(commit: str) -> Listing:
    if not file_of(commit).exists():
        sys.exit(f"{file_of(commit)} is missing. Run: PYTHONPATH=ci python3 -m lib.interface --release {commit}")
    return parsed(file_of(commit).read_text())


def compare() -> None:
    sections = sections_of((ROOT / PAGE).read_text())
    if not sections:
        sys.exit(f"{PAGE} names no release")
    releases = {commit: released(commit) for commit in sections}
    present = listing_of(Workspace(document(ROOT, HOME / "present", HOME / "build")))
    accepted: set[str] = set()
    errors = []
    for commit, listed in sections.items():
        accepted |= listed
        comparison = Comparison(releases[commit], present)
        breaks = sorted(set(comparison.breaks()))
        errors += [f"{commit}: {it.path} {it.what}" for it in breaks if not is_listed(it.path, accepted)]
        unused = listed.difference(*(spellings(it.path) for it in breaks))
        errors += [f"{commit}: {it} is listed, but has not changed" for it in sorted(unused)]
        print(f"{commit}: {len(comparison.pairs)} items compared with their members, {len(breaks)} changes", flush=True)
    if errors:
        sys.exit("\n".join([*errors, f"Keep each name as a deprecated alias. If that cannot be done, list it in {PAGE}."]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", metavar="COMMIT", help="compares nothing, and writes the listing of this commit")
    if commit := parser.parse_args().release:
        store(commit)
    else:
        compare()


if __name__ == "__main__":
    main()
