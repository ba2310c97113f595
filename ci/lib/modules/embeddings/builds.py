"""Builds the examples, and downloads what they need. Results are cached, because a case has no network."""

import os
import re
from functools import cache
from pathlib import Path

from lib.cases import Setup
from lib.commands import run
from lib.programs import ROOT
from lib.search import environments

HOME = Path.home() / ".cache/seawall-modules"
EXAMPLES = ROOT / "examples"
LIBRARIES = {"embed": "libembed.so", "stock-rust": "libstock.so"}


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```$", (ROOT / "docs" / page).read_text(), re.DOTALL | re.MULTILINE)


def cargo(crate: str, *words: str, **variables: str) -> None:
    run("cargo", *words, cwd=EXAMPLES / crate, env={"CARGO_TARGET_DIR": str(HOME / "examples"), **variables})


@cache
def library(crate: str) -> Path:
    cargo(crate, "build", "--quiet", "--locked", "--release")
    return HOME / "examples/release" / LIBRARIES[crate]


@cache
def headers() -> Path:
    run(ROOT / "ci/lib/modules/install", "sources")
    return HOME / "sources/redis/src"


@cache
def python() -> Path:
    """Has redis-py, redisvl and Hugging Face's client."""
    return environments.python("model")


@cache
def model() -> Path:
    """Downloads the model with the command of the manual."""
    path = f"{python().parent}:{os.environ['PATH']}"
    run("bash", "-ec", blocks("modules/embeddings.md", "sh")[0], cwd=HOME, env={"PATH": path})
    return HOME / "minilm"


def lint(_: Setup) -> str:
    for crate in LIBRARIES:
        cargo(crate, "fmt", "--check")
        # `cargo clippy` would compile all dependencies once more.
        cargo(crate, "rustc", "--quiet", "--frozen", "--release", "--", "--deny=warnings", RUSTC_WORKSPACE_WRAPPER="clippy-driver")
    return f"rustfmt and clippy accept {' and '.join(LIBRARIES)}"
