"""Makes the packages for this machine's platform, and a file SHA256SUMS. Their inputs are in packaging/.

  ci/package [PACKAGE...] [--profile FILE | --no-profile | --program FILE] [--simulator FILE] [--output DIRECTORY] [--fast]
  ci/package --build-only [--profile FILE | --no-profile]

  archive     server and simulator with units, completions and manual, and their symbols in a second archive
  deb         the same for Debian and Ubuntu. Needs dpkg-deb
  image       an image that replaces the redis image. Needs root and debootstrap
  slim        an image with only the server and its libraries
  chart       the Helm chart
  sim-image   an image with only the simulator, seawall-sim, and its libraries
  wheel       server and simulator, with the pytest plug-in
  npm         server and simulator, with the helpers for Node.js

By default it makes all, with profile-guided optimisation: it builds a server that counts its branches, trains that for a
minute or two on loopback, and builds again with the counts. Each build takes about ten minutes. It needs cargo, binutils, and
an llvm-profdata of rustc's LLVM: `rustup component add llvm-tools`, or name one in LLVM_PROFDATA.

The simulator takes one more build. Only programs that the packages hold are built. With --program nothing is built, so
the simulator is left out unless --simulator names one.

For macOS there are only the archive, the wheel and the npm package, with a server that is built without a profile, and no
simulator. With --program they can be made on Linux too.

No two trainings count the same, so the profile is written beside the packages. --profile repeats a build with it.
The files have the time of the last commit, or SOURCE_DATE_EPOCH. ci/test-packages tests the packages, and ci/release
makes the other files of a release too.
"""

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from lib.arguments import tool_parser
from lib.checks import require
from lib.commands import attempt
from lib.packages.archive import archive
from lib.packages.build import build_guided, build_plain, build_simulator, make_profile
from lib.packages.chart import chart
from lib.packages.checksums import write_files
from lib.packages.deb import deb
from lib.packages.images import image, simulator_image, slim_image
from lib.packages.licenses import third_party_licenses
from lib.packages.names import NAMES_FILE, Names, read_names
from lib.packages.npm import npm
from lib.packages.platforms import Platform, this_platform
from lib.packages.program import (
    SERVER,
    SIMULATOR,
    TITLES,
    Program,
    platform_of_program,
    prepare,
)
from lib.packages.release import Release
from lib.packages.training import train
from lib.packages.tree import Format
from lib.packages.wheel import wheel
from lib.programs import ROOT, TARGET
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

FAILURES = (Failed, Refused, OSError)


@dataclass(frozen=True)
class Package:
    # Returns the contents of its files, by their names.
    make: Callable[[Release], dict[str, bytes]]
    programs: list[str]
    # Whether it is left out on Linux if there is no simulator.
    needs_simulator: bool = False
    is_for_macos: bool = False


PACKAGES = {
    "archive": Package(archive, [SERVER, SIMULATOR], is_for_macos=True),
    "deb": Package(deb, [SERVER, SIMULATOR]),
    "image": Package(image, [SERVER]),
    "slim": Package(slim_image, [SERVER]),
    "chart": Package(chart, [SERVER]),
    "sim-image": Package(simulator_image, [SIMULATOR], needs_simulator=True),
    "wheel": Package(wheel, [SERVER, SIMULATOR], needs_simulator=True, is_for_macos=True),
    "npm": Package(npm, [SERVER, SIMULATOR], needs_simulator=True, is_for_macos=True),
}


def platform_of(arguments: argparse.Namespace) -> Platform:
    return platform_of_program(arguments.program) if arguments.program else this_platform()


def packages_for(platform: Platform) -> list[str]:
    return [name for name, package in PACKAGES.items() if platform.is_linux or package.is_for_macos]


def source_time() -> int:
    given = os.environ.get("SOURCE_DATE_EPOCH") or attempt("git", "log", "-1", "--format=%ct", cwd=ROOT).stdout.strip()
    return int(given) if given.isdecimal() else int(time.time())


def built_server(arguments: argparse.Namespace) -> tuple[Path, Path | None]:
    """The program, and the profile that has guided its build."""
    # The training starts deployments that have run only on Linux.
    if arguments.program or arguments.no_profile or not (arguments.profile or this_platform().is_linux):
        return (arguments.program or build_plain()).absolute(), None
    profile = arguments.profile or make_profile(train)
    return build_guided(profile), profile


def built_simulator(arguments: argparse.Namespace) -> Path | None:
    if arguments.program and not arguments.simulator:
        print("The simulator is left out: --program builds nothing, and --simulator names none", file=sys.stderr)
        return None
    return Path(arguments.simulator or build_simulator()).absolute()


def prepare_all(files: dict[str, Path | None], scratch: Path) -> dict[str, Program]:
    programs = {name: prepare(name, file, scratch) for name, file in files.items() if file}
    for name, program in programs.items():
        system = "glibc" if program.platform.is_linux else "macOS"
        print(f"{TITLES[name]} {program.version} for {program.platform}, which needs {system} {program.oldest_system}", flush=True)
    require(len({program.version for program in programs.values()}) <= 1, "the server and the simulator must have the same version")
    return programs


def release_of(wanted: Iterable[str], programs: dict[str, Program], form: Format, names: Names) -> Release:
    held = [programs[name] for name in wanted if name in programs]
    return Release(held, form, third_party_licenses(held[0].platform.rust_target, tuple(program.name for program in held)), names)


def make(arguments: argparse.Namespace, chosen: list[str]) -> dict[str, bytes]:
    platform, names, form = platform_of(arguments), read_names(arguments.names), Format(source_time(), arguments.fast)
    require(platform.is_linux or not arguments.simulator, f"there is no simulator for {platform}")
    needed = {program for name in chosen for program in PACKAGES[name].programs}
    server, profile = built_server(arguments) if SERVER in needed else (None, None)
    simulator = built_simulator(arguments) if SIMULATOR in needed and platform.is_linux else None
    with tempfile.TemporaryDirectory() as scratch:
        programs = prepare_all({SERVER: server, SIMULATOR: simulator}, Path(scratch))
        files = {f"{release_of([SERVER], programs, form, names).stem}.profdata": profile.read_bytes()} if profile else {}
        for package in (PACKAGES[name] for name in chosen):
            if simulator or not (package.needs_simulator and platform.is_linux):
                files |= package.make(release_of(package.programs, programs, form, names))
        return files


def add_options(parser: argparse.ArgumentParser, output: Path) -> None:
    """Those that ci/release has too."""
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--profile", type=Path, metavar="FILE", help="builds with this profile, and does not train")
    source.add_argument("--no-profile", action="store_true", help="builds with fat LTO alone, without a profile")
    source.add_argument("--program", type=Path, metavar="FILE", help="packages this server, and builds nothing")
    parser.add_argument("--simulator", type=Path, metavar="FILE", help="packages this seawall-sim, and builds none")
    parser.add_argument("--names", type=Path, metavar="FILE", default=NAMES_FILE, help="by default packaging/names.toml")
    parser.add_argument("--output", type=Path, metavar="DIRECTORY", default=output, help=f"by default target/{output.name}")
    parser.add_argument("--fast", action="store_true", help="for tests: compresses little, and reuses a Debian of any age")


def read_arguments() -> argparse.Namespace:
    parser = tool_parser("ci/package", __doc__)
    parser.add_argument("packages", nargs="*", metavar="PACKAGE")
    parser.add_argument("--build-only", action="store_true", help="prints the path of the server, and makes no package")
    add_options(parser, TARGET / "packages")
    arguments = parser.parse_args()
    check_arguments(parser, arguments)
    return arguments


def check_arguments(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    if unknown := [name for name in arguments.packages if name not in PACKAGES]:
        parser.error(f"there is no package {unknown[0]!r}. There are: {', '.join(PACKAGES)}")
    if arguments.build_only and (arguments.packages or arguments.program or arguments.simulator):
        parser.error("--build-only takes neither a package nor --program or --simulator")
    platform = platform_of(arguments)
    if foreign := [name for name in arguments.packages if name not in packages_for(platform)]:
        parser.error(f"there is no {foreign[0]} for {platform}")
    of_simulator = [name for name in arguments.packages if PACKAGES[name].needs_simulator and platform.is_linux]
    if of_simulator and arguments.program and not arguments.simulator:
        parser.error(f"--program builds nothing, so {of_simulator[0]} needs --simulator")


def main() -> None:
    exit_on_signals()
    try:
        arguments = read_arguments()
        if arguments.build_only:
            print(built_server(arguments)[0])
        else:
            write_files(make(arguments, arguments.packages or packages_for(platform_of(arguments))), arguments.output)
    except FAILURES as error:
        sys.exit(f"ci/package: {error}")
