"""Runs `cargo doc`. The JSON of all trees and the HTML share one build directory, so each crate is checked once."""

import json
import os
import subprocess
from pathlib import Path

from ..programs import ROOT

HOME = ROOT / (os.environ.get("CARGO_TARGET_DIR") or "target") / "interface"
BUILD = HOME / "build"
JSON_FLAGS = "--cfg madsim -Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
# Rustdoc links nothing, so it needs none of these C libraries. The names are their `links` keys.
UNBUILT_LIBRARIES = ["jemalloc", "lua"]


def output_of(source: Path, *words: str) -> str:
    return subprocess.run(words, cwd=source, stdout=subprocess.PIPE, text=True, check=True).stdout


def cargo_doc(source: Path, home: Path, build: Path, options: list[str], variables: dict[str, str]) -> None:
    """Writes the documentation to `home/doc`, and all else to `build`."""
    host = output_of(source, "rustc", "--print", "host-tuple").strip()
    # Cargo skips the build script of a library for which its configuration has a table.
    skips = [f"--config=target.{host}.{name}.rustc-link-lib=[]" for name in UNBUILT_LIBRARIES]
    folders = {"CARGO_TARGET_DIR": str(home), "CARGO_BUILD_BUILD_DIR": str(build)}
    words = ["cargo", "doc", "--quiet", "--locked", "--workspace", "--no-deps", *skips, *options]
    subprocess.run(words, cwd=source, env=os.environ | folders | variables, check=True)


def document(source: Path, home: Path, build: Path, variables: dict[str, str] | None = None) -> Path:
    """Returns the folder with the JSON of all libraries. That of an unchanged crate is kept from the last run."""
    rustdoc = {"RUSTDOC": str(Path(__file__).with_name("rustdoc-json")), "RUSTDOCFLAGS": JSON_FLAGS}
    cargo_doc(source, home, build, ["--lib"], rustdoc | (variables or {}))
    remove_former_crates(source, home / "doc")
    return home / "doc"


def document_release(source: Path, home: Path, build: Path) -> Path:
    """Cargo would take the crates of a release for those of the working tree. It keeps them apart by the path of a wrapper."""
    wrapper = home / "wrapper"
    home.mkdir(parents=True, exist_ok=True)
    wrapper.write_text('#!/bin/sh\nexec "$@"\n')
    wrapper.chmod(0o755)
    return document(source, home, build, {"RUSTC_WORKSPACE_WRAPPER": str(wrapper)})


def remove_former_crates(source: Path, folder: Path) -> None:
    """The JSON of a crate that has been removed or renamed would hide that break."""
    packages = json.loads(output_of(source, "cargo", "metadata", "--no-deps", "--format-version=1"))["packages"]
    targets = [it for package in packages for it in package["targets"]]
    libraries = {it["name"] for it in targets if not {"bin", "test", "bench", "example"} & set(it["kind"])}
    for file in folder.glob("*.json"):
        if file.stem not in libraries:
            file.unlink()
