"""The licenses of the libraries in the program, which most of them want to see shipped with it."""

import json
import re
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import Any

from lib.packages.commands import run
from lib.programs import ROOT

LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)", re.IGNORECASE)
HEAD = "Seawall is built with these libraries. Each text follows the libraries that it belongs to.\n"


@cache
def third_party_licenses(machine: str, programs: tuple[str, ...]) -> str:
    users: dict[str, list[str]] = defaultdict(list)
    for crate in dependencies(machine, programs):
        for text in texts_of(crate):
            users[text].append(f"{crate['name']} {crate['version']} ({crate['license']})")
    return HEAD + "".join(f"\n{'=' * 78}\n" + "\n".join(names) + f"\n\n{text}\n" for text, names in users.items())


def dependencies(machine: str, programs: tuple[str, ...]) -> list[Any]:
    """Also those of build scripts, since C sources come that way."""
    script = f"source ci/common; cargo metadata --locked --format-version 1 --filter-platform {machine}-unknown-linux-gnu"
    metadata = json.loads(run("bash", "-c", script, cwd=ROOT))
    edges = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    found, waiting = set(), [crate["id"] for crate in metadata["packages"] if crate["name"] in programs]
    while waiting:
        if (crate := waiting.pop()) not in found:
            found.add(crate)
            waiting += [edge["pkg"] for edge in edges[crate] if any(it["kind"] != "dev" for it in edge["dep_kinds"])]
    return [crate for crate in metadata["packages"] if crate["id"] in found and crate["source"]]


def texts_of(crate: Any) -> list[str]:
    """A bundled C library has its license one folder down."""
    folder = Path(crate["manifest_path"]).parent
    files = sorted(file for file in [*folder.glob("*"), *folder.glob("*/*")] if LICENSE_FILE.match(file.name))
    texts = [file.read_text(errors="replace").strip() for file in files if file.is_file() and file.suffix != ".rs"]
    return list(dict.fromkeys(texts)) or ["These packages name their license, and have no file with its text."]
