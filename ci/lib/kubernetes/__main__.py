"""Runs the chart in a Kubernetes of three nodes, which are namespaces of this machine with no route out. Needs root.

  PYTHONPATH=ci python3 -m lib.kubernetes [--ours PROGRAM | --packages DIRECTORY] [CASE...]

It installs what it lacks, from Debian and by micromamba. A failed case keeps its folder: pods log to node-*/var/log/pods.
"""

import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

from lib.cases import Runner, Setup, case_parser, exit_on_failure, require_root
from lib.cgroups import delegate_in_container
from lib.checks import expect
from lib.kubernetes.cases import CASES
from lib.kubernetes.cluster import UNSHARE
from lib.kubernetes.images import add_images, copy_packages, make_packages
from lib.kubernetes.tools import install_tools
from lib.programs import ROOT, TARGET, ours
from lib.waiting import wait_for


def run_in_namespaces(setup: Setup, name: str, packages: Path) -> str:
    """The case gets none of the user's variables, such as a proxy or the access to another Kubernetes."""
    env = {"PATH": os.environ["PATH"], "HOME": str(setup.home), "PYTHONPATH": str(ROOT / "ci"), "CARGO_TARGET_DIR": str(TARGET)}
    words = [*UNSHARE, "--net", sys.executable, "-u", "-m", "lib.kubernetes.cases", name, str(packages), str(setup.home)]
    try:
        expect("the status of the case", subprocess.call(words, env=env, stdin=subprocess.DEVNULL), 0)
    finally:
        wait_for("the cgroups of the containers are removed", lambda: remove_cgroups(setup.home), pause=0.5)
    return "all its steps have passed"


def remove_cgroups(home: Path) -> bool:
    """Only cgroups outlast the namespaces. runc names them by the IDs of their containers."""
    containers = {folder.name for folder in home.glob("node-*/run/containerd/runc/k8s.io/*")}
    for parent, folders, _ in os.walk("/sys/fs/cgroup"):
        for name in containers.intersection(folders):
            Path(parent, name).rmdir()
    return True


def main() -> None:
    parser = case_parser("python3 -m lib.kubernetes", f"{__doc__}\nThe cases are: {', '.join(CASES)}.")
    parser.add_argument("--packages", type=Path, metavar="DIRECTORY", help="an image and a chart that ci/package has made")
    with tempfile.TemporaryDirectory() as packages:
        runner = Runner(parser, {name: partial(run_in_namespaces, name=name, packages=Path(packages)) for name in CASES})
        require_root(runner.tool)
        with exit_on_failure(runner.tool, 1):
            delegate_in_container()
            install_tools()
            if runner.options.packages:
                copy_packages(runner.options.packages, Path(packages))
            else:
                make_packages(runner.options.ours or ours(), Path(packages))
            add_images(Path(packages))
        runner.run(needs_ours=False, own_networks=False)


main()
