"""Each package lists the libraries of its programs, and has the texts of their licenses."""

import gzip
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from lib.checks import expect, expect_in
from lib.commands import run
from lib.package_tests.case import NPM_PACKAGE, WHEEL, Case
from lib.package_tests.containers import unpack
from lib.packages.build import WITH_CARGO
from lib.packages.licenses import SEPARATOR
from lib.packages.program import SERVER, SIMULATOR
from lib.programs import ROOT

# The file of each package, and the programs in it.
PACKAGES = {
    "archive": ("seawall-*-linux-*64.tar.gz", [SERVER, SIMULATOR]),
    "deb": ("*.deb", [SERVER, SIMULATOR]),
    "image": ("*-image.tar", [SERVER]),
    "slim": ("*-image-slim.tar", [SERVER]),
    "sim-image": ("*-image-sim.tar", [SIMULATOR]),
    "wheel": (WHEEL, [SERVER, SIMULATOR]),
    "npm": (NPM_PACKAGE, [SERVER, SIMULATOR]),
}
# Code that cargo does not list: the library that has it, and words of its notice.
BUNDLED = {"Lua": "Lua.org, PUC-Rio", "jemalloc": "Jason Evans", "ring": "fiat-crypto", "Rust standard library": "Rust Project"}
# Every license that deny.toml allows has such words, and a mere pointer to a license has none.
GRANT = re.compile(r"Permission is (hereby )?granted|Permission to use|Redistribution and use|Grant of Copyright License")


def licenses_of(names: list[str]) -> Callable[[Case], str]:
    def test(case: Case) -> str:
        counts = {name: check_package(replace(case, home=case.folder(name)), name) for name in names}
        return "libraries with their licenses: " + ", ".join(f"{count} in {name}" for name, count in counts.items())

    return test


def check_package(case: Case, name: str) -> int:
    pattern, programs = PACKAGES[name]
    texts = texts_by_library(license_file(extract(case, pattern)))
    expect(f"crates that {name} does not list", crates_of(programs) - set(texts), set())
    expect(f"libraries without a text in {name}", [library for library, text in texts.items() if not GRANT.search(text)], [])
    by_name = {library.rpartition(" ")[0]: text for library, text in texts.items()}
    for library, words in BUNDLED.items():
        expect_in(f"the license of {library} in {name}", by_name.get(library, ""), words)
    return len(texts)


def extract(case: Case, pattern: str) -> Path:
    file = case.package(pattern)
    if file.suffix == ".tar":
        return unpack(case, pattern).root / "usr/share/doc"
    commands = {".deb": ["dpkg-deb", "--extract", str(file), "."], ".whl": ["unzip", str(file)], ".gz": ["tar", "-xf", str(file)]}
    run(*commands[file.suffix], cwd=case.home)
    return case.home


def license_file(root: Path) -> str:
    files = list(root.rglob("THIRD-PARTY-LICENSES*"))
    expect(f"the number of files THIRD-PARTY-LICENSES in {root}", len(files), 1)
    data = files[0].read_bytes()
    return (gzip.decompress(data) if files[0].suffix == ".gz" else data).decode()


def texts_by_library(file: str) -> dict[str, str]:
    """The keys are `NAME VERSION`, from the list with which the file begins."""
    head, *sections = (part.partition("\n\n") for part in file.split(SEPARATOR))
    return {
        line.partition(" (")[0]: "".join(text for users, _, text in sections if line in users.splitlines()) for line in head[2].splitlines()
    }


def crates_of(programs: list[str]) -> set[str]:
    """Asks `cargo tree`, as a second opinion: ci/package walks `cargo metadata`. Our own crates have a path, and are left out."""
    options = ["--frozen", "--edges=normal,build", "--prefix=none", *(f"--package={program}" for program in programs)]
    lines = run(*WITH_CARGO, "cargo", "tree", *options, cwd=ROOT).splitlines()
    return {" ".join(line.replace(" v", " ", 1).split()[:2]) for line in lines if line and " (/" not in line}
