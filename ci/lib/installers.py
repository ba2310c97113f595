"""Installs what the tools need from PyPI, npm and conda-forge. Each set of packages is fetched only once."""

import os
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path

from lib.commands import run
from lib.programs import CACHE, ROOT


def python_with(home: Path, *packages: str) -> Path:
    """Returns the Python of a virtual environment in `home` that has these packages."""
    call_peers("python_with", home, *packages)
    return home / "bin/python"


def node_with(home: Path, *packages: str) -> Path:
    """Returns `home`, whose node_modules has these packages."""
    call_peers("node_with", home, *packages)
    return home


def call_peers(function: str, *words: object) -> None:
    """The shell scripts of ci/ install with the same functions."""
    run("bash", "-ec", 'source ci/peers; "$@"', "bash", function, *words, cwd=ROOT)


def cached(home: Path, packages: Sequence[str], fetch: Callable[[Path], None]) -> Path:
    """Calls `fetch` to make the folder, unless it has these packages already."""
    marker, wanted = home / "packages", " ".join(packages)
    if not (marker.exists() and marker.read_text() == wanted):
        shutil.rmtree(home, ignore_errors=True)
        home.parent.mkdir(parents=True, exist_ok=True)
        fetch(home)
        marker.write_text(wanted)
    return home


def from_conda(home: Path, *words: str) -> None:
    run("micromamba", "create", "--quiet", "--yes", "--prefix", home, "--channel", "conda-forge", *words)


def put_on_path(folder: str, packages: Sequence[str]) -> None:
    """Puts programs of conda-forge first on the PATH. Without micromamba, those that are on it already are used."""
    if shutil.which("micromamba"):
        cached(CACHE / folder, packages, lambda home: from_conda(home, *packages))
    os.environ["PATH"] = f"{CACHE / folder / 'bin'}:{os.environ['PATH']}"
