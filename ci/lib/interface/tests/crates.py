"""Makes small workspaces, and their listings."""

import functools
import re
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

from ..cargo import document
from ..check import Check
from ..listing import Listing, listing_of
from ..rustdoc import Workspace
from ..stored import parsed, text_of
from ..visibility import promised


def write_workspace(root: Path, crates: dict[str, str]) -> None:
    """Each crate has its code in one file, and depends on all crates before it."""
    names = list(crates)
    (root / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = {names}\n')
    for at, name in enumerate(names):
        dependencies = "".join(f'{it}.path = "../{it}"\n' for it in names[:at])
        manifest = f'[package]\nname = "{name}"\nedition = "2024"\n[dependencies]\n{dependencies}'
        write_if_changed(root / name / "Cargo.toml", manifest)
        write_if_changed(root / name / "src/lib.rs", f"#![allow(dead_code, deprecated)]{crates[name]}")
    subprocess.run(["cargo", "generate-lockfile", "--quiet", "--offline"], cwd=root, check=True)


def write_if_changed(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    if not file.exists() or file.read_text() != text:
        file.write_text(text)


def listing_in(root: Path, crates: dict[str, str]) -> Listing:
    write_workspace(root, crates)
    return listing_of(Workspace(document(root, root / "target/json", root / "target/build")))


@functools.cache
def listing(**crates: str) -> Listing:
    with TemporaryDirectory() as root:
        return listing_in(Path(root), crates)


def released(whole: Listing, *earlier: Listing) -> Listing:
    """The listing as a release would commit it."""
    return parsed(text_of(promised(whole, earlier)))


def check(before: Listing, now: Listing, page: str = "") -> Check:
    """The check of a project that has one release, which it keeps."""
    return Check(page, now, {"kept": released(before)}, {})


def broken_paths(of: Check) -> set[str]:
    """The path of a trait impl has a blank, as in `Key::impl Clone`."""
    return set(re.findall(r"^\w+: (\S+::impl \S+|\S+)", "\n".join(of.breaks()), re.MULTILINE))
