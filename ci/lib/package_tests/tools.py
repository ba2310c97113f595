"""The programs that the tests need from conda-forge. They are installed once."""

import os
import shutil

from lib.commands import run
from lib.programs import CACHE

CONDA = ["kubernetes-helm=4.2.0", "kubernetes-server=1.34.3", "etcd=3.4.16", "actionlint=1.7.12"]
CONDA_PROGRAMS = {"helm", "kube-apiserver", "etcd", "actionlint"}
S3_SERVER = "seaweedfs=4.18"
COMPOSE = "docker-compose=2.40.1"


def install_from_conda(programs: set[str]) -> None:
    if programs & CONDA_PROGRAMS:
        install("conda", CONDA)
    if "docker-compose" in programs:
        install("compose", [COMPOSE])
    if "weed" in programs:
        install("seaweedfs", [S3_SERVER])


def install(folder: str, packages: list[str]) -> None:
    """Puts them first on the PATH. Without micromamba, those that are on it already are used."""
    home = CACHE / folder
    marker, wanted = home / "packages", " ".join(packages)
    if shutil.which("micromamba") and not (marker.exists() and marker.read_text() == wanted):
        shutil.rmtree(home, ignore_errors=True)
        run("micromamba", "create", "--quiet", "--yes", "--prefix", home, "--channel", "conda-forge", *packages)
        marker.write_text(wanted)
    os.environ["PATH"] = f"{home / 'bin'}:{os.environ['PATH']}"
