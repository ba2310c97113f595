"""Fails if the working tree breaks a public Rust name of a release, unless the manual lists that change.

The page names the releases too. `ci/test interface` runs this.
"""

import hashlib
import json
import os
import subprocess
import sys
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from ..programs import ROOT
from .accepted import is_listed, sections_of, spellings
from .comparison import Comparison
from .listing import Entry, Listing, listing_of
from .rustdoc import document

PAGE = "docs/reference/rust.md"
HOME = ROOT / (os.environ.get("CARGO_TARGET_DIR") or "target") / "interface"


def fingerprint() -> str:
    """Covers all that a listing depends on besides its commit."""
    code = b"".join(Path(__file__).with_name(f"{name}.py").read_bytes() for name in ("listing", "rustdoc", "signatures"))
    return hashlib.sha256(code + subprocess.check_output(["rustdoc", "--version"], cwd=ROOT)).hexdigest()[:16]


def extract(commit: str, source: Path) -> None:
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        sys.exit(f"This needs the commit {commit}. In a shallow clone, run: git fetch --unshallow")
    subprocess.run(["tar", "--extract"], input=archive.stdout, cwd=source, check=True)


def released(commit: str) -> Listing:
    home = HOME / commit
    cache = home / f"{fingerprint()}.json"
    if not cache.exists():
        # Below the working tree, cargo would add that tree's flags to the release's, and compile all dependencies again.
        with TemporaryDirectory() as source:
            extract(commit, Path(source))
            listing = listing_of(document(Path(source), home, HOME / "build"))
        partial = cache.with_suffix(".partial")
        partial.write_text(json.dumps(listing, default=asdict))
        partial.replace(cache)
    return {key: Entry(**entry) for key, entry in json.loads(cache.read_text()).items()}


def main() -> None:
    sections = sections_of((ROOT / PAGE).read_text())
    if not sections:
        sys.exit(f"{PAGE} names no release")
    present = listing_of(document(ROOT, HOME / "present", HOME / "build"))
    accepted: set[str] = set()
    errors = []
    for commit, listed in sections.items():
        accepted |= listed
        comparison = Comparison(released(commit), present)
        breaks = sorted(set(comparison.breaks()))
        errors += [f"{commit}: {it.path} {it.what}" for it in breaks if not is_listed(it.path, accepted)]
        unused = listed.difference(*(spellings(it.path) for it in breaks))
        errors += [f"{commit}: {it} is listed, but has not changed" for it in sorted(unused)]
        print(f"{commit}: {len(comparison.pairs)} items compared with their members, {len(breaks)} changes", flush=True)
    if errors:
        sys.exit("\n".join([*errors, f"Keep each name as a deprecated alias. If that cannot be done, list it in {PAGE}."]))


if __name__ == "__main__":
    main()
