"""Installs the parts of Kubernetes, while there is still a network."""

import os
import shutil
import tempfile
from pathlib import Path

from lib.commands import run
from lib.installers import put_on_path
from lib.package_tests.tools import install_from_conda
from lib.programs import CACHE

APT = ["apt-get", "-qq", "-o", "DPkg::Lock::Timeout=600"]
# Debian's packages, by a program of each.
INSTALLED = {"ip": "iproute2", "iptables": "iptables", "runc": "runc", "debootstrap": "debootstrap", "openssl": "openssl"}
# These packages are only unpacked, since installing containerd would start it as a service of the machine.
UNPACKED = ["containerd", "containernetworking-plugins", "catatonit"]
RUNTIME = CACHE / "container-runtime"


def install_tools() -> None:
    install_from_conda({"helm"})
    put_on_path("kubectl-coredns", ["kubernetes-client=1.34.3", "coredns=1.8.4"])
    missing = [package for program, package in INSTALLED.items() if not shutil.which(program)]
    if missing or not RUNTIME.exists():
        run(*APT, "update")
        run(*APT, "install", "--no-install-recommends", *missing, env={"DEBIAN_FRONTEND": "noninteractive"})
    if not RUNTIME.exists():
        unpack_runtime()
    os.environ["PATH"] = f"{RUNTIME}/usr/bin:{os.environ['PATH']}"


def unpack_runtime() -> None:
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        run(*APT, "download", *UNPACKED, cwd=Path(scratch))
        for package in Path(scratch).glob("*.deb"):
            run("dpkg-deb", "--extract", package, f"{scratch}/root")
        Path(scratch, "root").rename(RUNTIME)
