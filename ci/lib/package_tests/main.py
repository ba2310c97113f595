"""Installs and runs the packages that ci/package makes. Needs root. Each test has a network of its own, with no way out.

  ci/test-packages [TEST...] [--quick] [--ours PROGRAM] [--sim PROGRAM]
  ci/test-packages [TEST...] [--quick] --packages DIRECTORY

  archive    checksums and symbols; a failover in the playground, as nobody, in an empty directory
  units      systemd-analyze; their commands send READY and WATCHDOG, under their system call filter
  slim       the slim image under runc
  chart      helm installs each mode into a real API server, and refuses mistakes
  chart-aliases, chart-selectors
             deployments in one parent chart select only their own pods; immutable selectors stay
  chart-renderings
             the output of `helm template` is the same each time, and its hook refuses unsafe upgrades
  workflow   actionlint
  sim-archive, sim-image
             `seawall-sim test` from each package
  wheel      auditwheel, twine, uv and pip; `seawall-sim test`; the tests of the pytest plug-in
  npm        the commands' signals, terminal and status; `seawall-sim test`; the tests of the helpers for Node.js
  npm-registry, npm-files
             one lock file on pretended platforms, with a registry on loopback. An install from a file asks it nothing
  action     the scripts of the GitHub action
  new-wheel, new-npm
             in a new Debian without Rust, as nobody: the install, a failover in the playground, and the tutorial
  new-programs
             the same with the archive's programs, and packages that hold none. This is the second half of cargo-install
  release    ci/release gathers three platforms, two of them stand-ins, and refuses missing, damaged and stale files
  other-names
             a release under other names, with a scope on npm

--quick runs only those. These take most of an hour:

  chart-upgrades
             upgrades from the chart of an earlier commit, with real controllers. It needs the project's history
  lintian    no error in the deb
  deb        install, upgrade and purge in a fresh Debian
  sim-deb    `seawall-sim test` in a fresh Debian
  systemd    the deb in a Debian that boots: its units' sandbox, restarts, a failover, an upgrade, a reboot, purge
  docker, podman
             the images under that engine, with Docker Compose: single servers, sentinels, a cluster, a group
  docker-addresses
             two servers swap their addresses: in a group, and with sentinels
  arm64      a cross build of the sources starts under QEMU, with pages of 64 KB
  licenses   each package lists its libraries, and has their licenses
  image      the default image under runc, started as Docker and as charts do it
  image-graphs, systemd-graphs
             FalkorDB's module in that image, and under the deb's unit. Only on x86-64
  group, sentinel, cluster, strong-cluster
             the chart's pods under runc: first start, failovers, new addresses, lost volumes, deletion of all, an update, scaling
  cluster-shards, strong-cluster-shards
             more shards, a drain that fails, fewer shards, volumes that return, a rollback
  group-options, sentinel-options, cluster-options, strong-cluster-options
             an upgrade from an earlier chart, the proxy, TLS, backups to a volume and to S3
  group-region, sentinel-region
             a release with data becomes a region. After a loss of all its volumes, it is ready only with its peer's keys

Only if it is named, since it takes two optimised builds:

  cargo-install
             the manual's `cargo install --git` of HEAD, outside the checkout, and then as new-programs

`ci/install packages` installs the tools from Debian. Those of Kubernetes come by micromamba. A failed test keeps its folder.
"""

import argparse
import shutil
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from lib.cases import Runner, Setup, case_parser, exit_on_failure, require_root
from lib.commands import run
from lib.package_tests import (
    action,
    arm64,
    chart,
    dependencies,
    engines,
    graphs,
    images,
    installing,
    libraries,
    licenses,
    newcomer,
    npm_commands,
    npm_platforms,
    releases,
    renderings,
    simulator,
    systemd,
    units,
    wheels,
)
from lib.package_tests.case import Case
from lib.package_tests.machine import SYSTEMD, root_with
from lib.package_tests.options import options_of, options_of_strong_cluster
from lib.package_tests.pods import pods_of, shards_of
from lib.package_tests.regions import region_of
from lib.package_tests.tools import install_from_conda
from lib.packages.debian import base_layer
from lib.packages.main import PACKAGES
from lib.programs import ROOT, build, ours, path_of
from lib.waiting import Failed


@dataclass(frozen=True)
class Test:
    # Returns what it has shown.
    run: Callable[[Case], str]
    packages: list[str]
    tools: list[str]
    needs_simulator: bool = False
    # Runs before all tests, while there is a network.
    prepare: Callable[[], object] = lambda: None


def with_engine(engine: str, test: Callable[[Case], str]) -> Test:
    return Test(test, ["image", "slim"], [*DEBIAN, "docker-compose"], prepare=partial(root_with, engines.PACKAGES[engine]))


MODES = ["group", "sentinel", "cluster"]
RUNC = ["runc", "umoci"]
DEBIAN = ["runc", "debootstrap"]
CROSS = ["aarch64-linux-gnu-gcc", "qemu-aarch64"]
KUBERNETES = ["helm", "kube-apiserver", "etcd", "openssl"]
NODE = ["node", "npm"]
QUICK = {
    "archive": Test(installing.archive, ["archive"], ["setpriv"]),
    "units": Test(units.units, ["deb"], ["systemd-analyze"]),
    "slim": Test(images.slim, ["slim"], RUNC),
    "chart": Test(chart.chart, ["chart"], KUBERNETES),
    "chart-aliases": Test(dependencies.aliases, ["chart"], KUBERNETES),
    "chart-selectors": Test(dependencies.immutable_selectors, ["chart"], KUBERNETES),
    "chart-renderings": Test(renderings.renderings, ["chart"], KUBERNETES),
    "workflow": Test(chart.workflow, [], ["actionlint"]),
    "sim-archive": Test(simulator.archive, ["archive"], ["setpriv"], needs_simulator=True),
    "sim-image": Test(simulator.image, ["sim-image"], RUNC, needs_simulator=True),
    "wheel": Test(wheels.wheel, ["wheel"], [], needs_simulator=True, prepare=wheels.prepare),
    "npm": Test(npm_commands.npm, ["npm"], NODE, needs_simulator=True, prepare=libraries.node_project),
    "npm-registry": Test(npm_platforms.from_registry, ["npm"], NODE, needs_simulator=True, prepare=libraries.install_managers),
    "npm-files": Test(npm_platforms.from_files, ["npm"], NODE, needs_simulator=True, prepare=libraries.install_managers),
    "action": Test(action.action, ["archive", "wheel", "npm"], ["actionlint", "unzip"], needs_simulator=True),
    "new-wheel": Test(newcomer.with_wheel, ["wheel"], [*DEBIAN, *NODE], needs_simulator=True, prepare=newcomer.prepare),
    "new-npm": Test(newcomer.with_npm, ["npm"], [*DEBIAN, *NODE], needs_simulator=True, prepare=newcomer.prepare),
    "new-programs": Test(newcomer.with_archive, ["archive"], [*DEBIAN, *NODE], needs_simulator=True, prepare=newcomer.prepare),
    "release": Test(releases.release, list(PACKAGES), ["debootstrap"], needs_simulator=True, prepare=releases.prepare),
    "other-names": Test(releases.other_names, ["archive"], ["debootstrap", "helm", *NODE], needs_simulator=True, prepare=releases.prepare),
}
TESTS = {
    **QUICK,
    "chart-upgrades": Test(dependencies.upgrades, ["chart"], [*KUBERNETES, "kube-controller-manager"]),
    "cargo-install": Test(newcomer.with_cargo, [], [*DEBIAN, *NODE, "git"], prepare=newcomer.cargo_install),
    "lintian": Test(installing.lintian, ["deb"], ["lintian"]),
    "deb": Test(installing.deb, ["deb"], DEBIAN, prepare=partial(base_layer, may_be_old=True)),
    "sim-deb": Test(simulator.deb, ["deb"], DEBIAN, needs_simulator=True, prepare=partial(base_layer, may_be_old=True)),
    "systemd": Test(systemd.systemd, ["deb"], DEBIAN, prepare=partial(root_with, SYSTEMD)),
    **{engine: with_engine(engine, partial(engines.under, engine)) for engine in engines.PACKAGES},
    "docker-addresses": with_engine("docker", engines.addresses),
    "arm64": Test(arm64.starts, [], CROSS, prepare=arm64.build),
    "licenses": Test(licenses.licenses_of(list(licenses.PACKAGES)), list(licenses.PACKAGES), ["umoci", "unzip"], needs_simulator=True),
    "image": Test(images.default, ["image"], RUNC),
    "image-graphs": Test(graphs.in_image, ["image"], [*RUNC, "npm"], prepare=graphs.install_module),
    "systemd-graphs": Test(graphs.under_systemd, ["deb"], [*DEBIAN, "npm"], prepare=graphs.prepare_machine),
    **{mode: Test(pods_of(mode), ["image", "chart"], RUNC + KUBERNETES) for mode in [*MODES, "strong-cluster"]},
    **{f"{mode}-shards": Test(shards_of(mode), ["image", "chart"], RUNC + KUBERNETES) for mode in ["cluster", "strong-cluster"]},
    **{f"{mode}-region": Test(region_of(mode), ["image", "chart"], RUNC + KUBERNETES) for mode in ["group", "sentinel"]},
    "strong-cluster-options": Test(options_of_strong_cluster, ["image", "chart"], RUNC + KUBERNETES),
    **{f"{mode}-options": Test(options_of(mode), ["image", "chart"], [*RUNC, *KUBERNETES, "haproxy", "weed"]) for mode in MODES},
}


def with_tools(names: list[str]) -> list[str]:
    install_from_conda({tool for name in names for tool in TESTS[name].tools})
    lacks = {name: [tool for tool in ["ip", *TESTS[name].tools] if not shutil.which(tool)] for name in names}
    for name, tools in lacks.items():
        if tools:
            raise Failed(f"the test {name} needs {', '.join(tools)}")
    return names


def simulator_for(server: str | None) -> str:
    if server and (beside := Path(server).with_name("seawall-sim")).exists():
        return str(beside)
    build("seawall-sim")
    return path_of("seawall-sim")


def make_packages(names: list[str], arguments: argparse.Namespace, output: Path) -> None:
    if needed := sorted({package for name in names for package in TESTS[name].packages}):
        programs = ["--program", arguments.ours or ours()]
        if arguments.sim or any(TESTS[name].needs_simulator for name in names):
            programs += ["--simulator", arguments.sim or simulator_for(arguments.ours)]
        run(ROOT / "ci/package", *needed, "--fast", *programs, "--output", output)


def run_test(setup: Setup, test: Test, packages: Path) -> str:
    # Some tests run their programs as other users.
    setup.home.chmod(0o755)
    return test.run(Case(packages, setup.home, setup.stack))


def make_parser() -> argparse.ArgumentParser:
    parser = case_parser("ci/test-packages", __doc__, has_ours=False)
    parser.add_argument("--quick", action="store_true", help="the tests that ci/test all runs")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--ours", metavar="PROGRAM", help="what is packaged: by default $SERVER, or else Seawall is built")
    source.add_argument("--packages", type=Path, metavar="DIRECTORY", help="packages that ci/package has made")
    parser.add_argument("--sim", metavar="PROGRAM", help="the simulator: by default the one beside --ours, or else it is built")
    return parser


def prepare(names: list[str], arguments: argparse.Namespace, packages: Path) -> None:
    for name in with_tools(names):
        TESTS[name].prepare()
    if not arguments.packages:
        make_packages(names, arguments, packages)


def main() -> None:
    parser = make_parser()
    arguments = parser.parse_args()
    if arguments.sim and arguments.packages:
        parser.error("--packages takes no --sim")
    with tempfile.TemporaryDirectory() as scratch:
        packages = (arguments.packages or Path(scratch)).absolute()
        cases = {name: partial(run_test, test=test, packages=packages) for name, test in TESTS.items()}
        runner = Runner(parser, cases, only_by_name=TESTS.keys() - QUICK.keys() if arguments.quick else ["cargo-install"])
        require_root(runner.tool)
        with exit_on_failure(runner.tool, 1):
            prepare([name for name, _ in runner.cases], arguments, packages)
        runner.run(needs_ours=False)
