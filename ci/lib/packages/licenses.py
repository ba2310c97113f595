"""The file THIRD-PARTY-LICENSES: a list of the libraries in a package's programs, and the texts of their licenses."""

import html
import json
import re
from collections import defaultdict
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from lib.commands import run
from lib.packages.build import WITH_CARGO, about_rustc
from lib.programs import ROOT
from lib.waiting import Failed

LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)", re.IGNORECASE)
# LLVM's license has lines of equals signs within its text.
SEPARATOR = f"\n{'#' * 78}\n"
HEAD = """Seawall is built with these libraries. Some serve only the build, and are not in the programs.
The texts of their licenses follow the list, each below the libraries that it belongs to.

"""


@dataclass(frozen=True)
class Library:
    name: str
    version: str
    license: str
    texts: list[str]

    def __str__(self) -> str:
        return f"{self.name} {self.version} ({self.license})"


@cache
def third_party_licenses(target: str, programs: tuple[str, ...]) -> str:
    libraries = [standard_library(), *(library for crate in dependencies(target, programs) for library in libraries_in(crate))]
    libraries.sort(key=lambda library: library.name.lower())
    users: dict[str, list[Library]] = defaultdict(list)
    for library in libraries:
        for text in library.texts:
            users[text].append(library)
    return HEAD + lines_of(libraries) + "".join(f"{SEPARATOR}{lines_of(some)}\n{text}\n" for text, some in users.items())


def lines_of(libraries: list[Library]) -> str:
    return "".join(f"{library}\n" for library in libraries)


def dependencies(target: str, programs: tuple[str, ...]) -> list[Any]:
    """Also those of build scripts, since C sources come that way."""
    script = f"source ci/common; cargo metadata --locked --format-version 1 --filter-platform {target}"
    metadata = json.loads(run("bash", "-c", script, cwd=ROOT))
    edges = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    found, waiting = set(), [crate["id"] for crate in metadata["packages"] if crate["name"] in programs]
    while waiting:
        if (crate := waiting.pop()) not in found:
            found.add(crate)
            waiting += [edge["pkg"] for edge in edges[crate] if any(it["kind"] != "dev" for it in edge["dep_kinds"])]
    return [crate for crate in metadata["packages"] if crate["id"] in found and crate["source"]]


def libraries_in(crate: Any) -> list[Library]:
    """The crate, and the C library that it bundles. The license that a crate declares covers only its own code."""
    folder = Path(crate["manifest_path"]).parent
    texts = texts_in(folder) or [standard_text(crate["name"], crate["license"], crate["authors"])]
    own = Library(crate["name"], crate["version"], crate["license"], texts)
    if own.name == "lua-src":
        return [own, lua(folder)]
    if own.name == "tikv-jemalloc-sys":
        return [own, jemalloc(folder, own.version)]
    return [own]


def texts_in(folder: Path) -> list[str]:
    """Code that a crate has taken from elsewhere has its license beside it, at any depth."""
    files = sorted(file for file in folder.rglob("*") if LICENSE_FILE.match(file.name))
    texts = [file.read_text(errors="replace").strip() for file in files if file.is_file() and file.suffix != ".rs"]
    return list(dict.fromkeys(texts))


def standard_text(name: str, expression: str | None, authors: list[str]) -> str:
    """The text for a library that names its license, and has no file with it."""
    choices = re.split(r" OR | ?/ ?", expression) if expression and " AND " not in expression else []
    note = f"Published without a license file, by {', '.join(authors) or 'its authors'}. The standard text follows.\n\n"
    if "Apache-2.0" in choices:
        return note + (ROOT / "LICENSE-APACHE").read_text().partition("APPENDIX")[0].strip()
    if "MIT" in choices:
        # The first paragraph is Seawall's own copyright.
        return note + (ROOT / "LICENSE-MIT").read_text().partition("\n\n")[2].strip()
    raise Failed(f"{name} has no license file, and there is no standard text for {expression}")


def lua(folder: Path) -> Library:
    """Lua's license is a comment at the end of its header."""
    for header in folder.glob("lua-5.1.*/lua.h"):
        if notice := re.search(r"^\* Copyright .*?(?=^\*\*)", header.read_text(), re.MULTILINE | re.DOTALL):
            text = re.sub(r"^\* ?", "", notice[0], flags=re.MULTILINE).strip()
            return Library("Lua", header.parent.name.removeprefix("lua-"), "MIT", [text])
    raise Failed(f"the license of Lua 5.1 is not in {folder}")


def jemalloc(folder: Path, crate_version: str) -> Library:
    """The crate's version ends with jemalloc's, as in 0.7.1+5.3.1-0-g81034ce."""
    version = crate_version.partition("+")[2].partition("-")[0]
    return Library("jemalloc", version, "BSD-2-Clause", [(folder / "jemalloc/COPYING").read_text().strip()])


def standard_library() -> Library:
    """rustup installs the notices of the library and of its own dependencies. Other builds of Rust may lack them."""
    name, expression = "Rust standard library", "Apache-2.0 OR MIT"
    notices = Path(run(*WITH_CARGO, "rustc", "--print", "sysroot", cwd=ROOT).strip(), "share/doc/rust/COPYRIGHT-library.html")
    text = plain_text(notices) if notices.exists() else standard_text(name, expression, ["The Rust Project Developers"])
    return Library(name, about_rustc("release"), expression, [text])


def plain_text(page: Path) -> str:
    text = html.unescape(re.sub(r"<[^>]*>", "", page.read_text()))
    return re.sub(r"\n\s*\n", "\n\n", text).strip()
