"""The wheel: the simulator and its pytest plug-in.

maturin packs only what cargo has built, and all packages are to hold the same program. So it gets an empty crate, whose
linker copies our program. maturin then audits that program, and takes the platform tag from the symbols that it needs.
"""

import tempfile
import zipfile
from pathlib import Path

from lib.commands import run
from lib.installers import python_with
from lib.packages.build import WITH_CARGO
from lib.packages.release import Release
from lib.packages.tree import Tree
from lib.programs import CACHE, PACKAGING, ROOT
from lib.waiting import Failed

INPUTS = PACKAGING / "python"
MATURIN = "maturin==1.17.3"
LINKER = """#!/bin/sh -e
while [ "$1" != -o ]; do shift; done
cp "$BUILT_PROGRAM" "$2"
"""


def wheel(release: Release) -> dict[str, bytes]:
    with tempfile.TemporaryDirectory() as scratch:
        project(release).write(Path(scratch))
        file = build(release, Path(scratch, "project"))
        with zipfile.ZipFile(file) as packed:
            programs = [packed.read(name) for name in packed.namelist() if name.endswith("/scripts/seawall-sim")]
        if programs != [release.program.stripped.read_bytes()]:
            raise Failed("maturin has not packed the simulator unchanged")
        return {file.name: file.read_bytes()}


def project(release: Release) -> Tree:
    tree = Tree()
    for file in [INPUTS / "pyproject.toml", *filter(Path.is_file, INPUTS.glob("seawall_sim/*"))]:
        tree.file(f"project/{file.relative_to(INPUTS)}", file)
    release.add_licenses(tree, "project")
    manifest = f'[package]\nname = "seawall-sim"\nversion = "{release.program.version}"\nedition = "2024"\n[workspace]\n'
    tree.file("project/Cargo.toml", manifest)
    tree.file("project/src/main.rs", "fn main() {}\n")
    tree.file("project/linker", LINKER, 0o755)
    return tree


def build(release: Release, folder: Path) -> Path:
    env = {"BUILT_PROGRAM": str(release.program.stripped), "SOURCE_DATE_EPOCH": str(release.form.time)}
    paths = ["--manifest-path", folder / "Cargo.toml", "--target-dir", folder / "target", "--out", folder / "wheels"]
    options = ["--auditwheel", "check", "--compatibility", "pypi", "--compression-level", 1 if release.form.is_fast else 9]
    run(*WITH_CARGO, maturin(), "build", *paths, *options, "--", f"-Clinker={folder}/linker", cwd=ROOT, env=env)
    (file,) = folder.glob("wheels/*.whl")
    return file


def maturin() -> Path:
    return python_with(CACHE / "maturin", MATURIN).with_name("maturin")
