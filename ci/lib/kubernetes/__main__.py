"""Runs the chart in a Kubernetes of three nodes, which are namespaces of this machine with no route out. Needs root.

  PYTHONPATH=ci python3 -m lib.kubernetes [--ours PROGRAM] [CASE...]

It installs what it lacks, from Debian and by micromamba. A failed case keeps its folder: pods log to node-*/var/log/pods.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lib.cgroups import delegate_in_container
from lib.kubernetes.cases import CASES
from lib.kubernetes.cluster import UNSHARE
from lib.kubernetes.images import make_packages
from lib.kubernetes.tools import install_tools
from lib.programs import ROOT, ours
from lib.servers import exit_on_signals
from lib.waiting import Failed, wait_for


def passes(name: str, packages: Path) -> bool:
    home, began = Path(tempfile.mkdtemp(prefix=f"kubernetes-{name}-")), time.monotonic()
    if run_in_namespaces(name, packages, home):
        print(f"{name}: FAIL\n    logs: {home}", flush=True)
        return False
    print(f"{name}: ok ({time.monotonic() - began:.0f} s)", flush=True)
    shutil.rmtree(home)
    return True


def run_in_namespaces(name: str, packages: Path, home: Path) -> int:
    """The case gets none of the user's variables, such as a proxy or the access to another Kubernetes."""
    env = {"PATH": os.environ["PATH"], "HOME": str(home), "PYTHONPATH": str(ROOT / "ci")}
    words = [*UNSHARE, "--net", sys.executable, "-u", "-m", "lib.kubernetes.cases", name, str(packages), str(home)]
    try:
        return subprocess.call(words, env=env, stdin=subprocess.DEVNULL)
    finally:
        wait_for("the cgroups of the containers are removed", lambda: remove_cgroups(home), pause=0.5)


def remove_cgroups(home: Path) -> bool:
    """Only cgroups outlast the namespaces. runc names them by the IDs of their containers."""
    containers = {folder.name for folder in home.glob("node-*/run/containerd/runc/k8s.io/*")}
    for parent, folders, _ in os.walk("/sys/fs/cgroup"):
        for name in containers.intersection(folders):
            Path(parent, name).rmdir()
    return True


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"by default all: {', '.join(CASES)}")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    arguments = parser.parse_args()
    if not set(arguments.cases) <= set(CASES):
        parser.error(f"the cases are: {', '.join(CASES)}")
    if os.geteuid() != 0:
        parser.error("it needs root")
    return arguments


def main() -> bool:
    arguments = read_arguments()
    exit_on_signals()
    delegate_in_container()
    install_tools()
    with tempfile.TemporaryDirectory() as packages:
        make_packages(arguments.ours or ours(), Path(packages))
        return not [name for name in arguments.cases or CASES if not passes(name, Path(packages))]


try:
    sys.exit(0 if main() else 1)
except Failed as error:
    sys.exit(f"lib.kubernetes: {error}")
