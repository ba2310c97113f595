"""Makes the packages for this machine's architecture, and a file SHA256SUMS. Their inputs are in packaging/.

  ci/package [PACKAGE...] [--profile FILE | --no-profile | --program FILE] [--simulator FILE] [--output DIRECTORY] [--fast]
  ci/package --build-only [--profile FILE | --no-profile]

  archive     server and simulator with units, completions and manual, and their symbols in a second archive
  deb         the same for Debian and Ubuntu. Needs dpkg-deb
  image       an image that replaces the redis image. Needs root and debootstrap
  slim        an image with only the server and its libraries
  chart       the Helm chart
  sim-image   an image with only the simulator, seawall-sim, and its libraries
  wheel       the simulator and its pytest plug-in. Needs Python's venv, into which it installs maturin
  npm         the simulator and its helper for Node.js

By default it makes all, with profile-guided optimisation: it builds a server that counts its branches, trains that for a
minute or two on loopback, and builds again with the counts. Each build takes about ten minutes. It needs cargo, binutils, and
an llvm-profdata of rustc's LLVM: `rustup component add llvm-tools`, or name one in LLVM_PROFDATA.

The simulator takes one more build. Only programs that the packages hold are built. With --program nothing is built, so
the simulator is left out unless --simulator names one.

No two trainings count the same, so the profile is written beside the packages. --profile repeats a build with it.
The files have the time of the last commit, or SOURCE_DATE_EPOCH. ci/test-packages tests the packages.
"""

import argparse
import hashlib
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from lib.arguments import tool_parser
from lib.commands import attempt
from lib.packages.archive import archive
from lib.packages.build import build_guided, build_plain, build_simulator, make_profile
from lib.packages.chart import chart
from lib.packages.deb import deb
from lib.packages.images import image, simulator_image, slim_image
from lib.packages.licenses import third_party_licenses
from lib.packages.npm import npm
from lib.packages.program import SERVER, SIMULATOR, TITLES, Program, prepare
from lib.packages.release import Release
from lib.packages.training import train
from lib.packages.tree import Format
from lib.packages.wheel import wheel
from lib.programs import ROOT, TARGET
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed


@dataclass(frozen=True)
class Package:
    # Returns the contents of its files, by their names.
    make: Callable[[Release], dict[str, bytes]]
    # It cannot be made without the first.
    programs: list[str]


PACKAGES = {
    "archive": Package(archive, [SERVER, SIMULATOR]),
    "deb": Package(deb, [SERVER, SIMULATOR]),
    "image": Package(image, [SERVER]),
    "slim": Package(slim_image, [SERVER]),
    "chart": Package(chart, [SERVER]),
    "sim-image": Package(simulator_image, [SIMULATOR]),
    "wheel": Package(wheel, [SIMULATOR]),
    "npm": Package(npm, [SIMULATOR]),
}


def source_time() -> int:
    given = os.environ.get("SOURCE_DATE_EPOCH") or attempt("git", "log", "-1", "--format=%ct", cwd=ROOT).stdout.strip()
    return int(given) if given.isdecimal() else int(time.time())


def built_server(arguments: argparse.Namespace) -> tuple[Path, Path | None]:
    """The program, and the profile that has guided its build."""
    if arguments.program or arguments.no_profile:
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
        print(f"{TITLES[name]} {program.version} for {program.machine}, which needs glibc {program.glibc}", flush=True)
    if len({program.version for program in programs.values()}) > 1:
        raise Failed("the server and the simulator must have the same version")
    return programs


def release_of(names: Iterable[str], programs: dict[str, Program], form: Format) -> Release:
    held = [programs[name] for name in names if name in programs]
    return Release(held, form, third_party_licenses(held[0].machine, tuple(program.name for program in held)))


def make(arguments: argparse.Namespace) -> dict[str, bytes]:
    packages = [PACKAGES[name] for name in arguments.packages or PACKAGES]
    needed = {name for package in packages for name in package.programs}
    server, profile = built_server(arguments) if SERVER in needed else (None, None)
    simulator = built_simulator(arguments) if SIMULATOR in needed else None
    form = Format(source_time(), arguments.fast)
    with tempfile.TemporaryDirectory() as scratch:
        programs = prepare_all({SERVER: server, SIMULATOR: simulator}, Path(scratch))
        files = {f"{release_of([SERVER], programs, form).stem}.profdata": profile.read_bytes()} if profile else {}
        for package in packages:
            if package.programs[0] in programs:
                files |= package.make(release_of(package.programs, programs, form))
        return files


def write(files: dict[str, bytes], output: Path) -> None:
    """The checksums also cover the packages that earlier runs have left there."""
    output.mkdir(parents=True, exist_ok=True)
    for name, data in files.items():
        (output / name).write_bytes(data)
        print(f"{len(data) / 1e6:6.1f} MB  {output / name}")
    packages = sorted(file for file in output.glob("seawall[-_]*") if file.is_file())
    sums = (f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in packages)
    (output / "SHA256SUMS").write_text("".join(sums))


def read_arguments() -> argparse.Namespace:
    parser = tool_parser("ci/package", __doc__)
    parser.add_argument("packages", nargs="*", metavar="PACKAGE")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--profile", type=Path, metavar="FILE", help="builds with this profile, and does not train")
    source.add_argument("--no-profile", action="store_true", help="builds with fat LTO alone, without a profile")
    source.add_argument("--program", type=Path, metavar="FILE", help="packages this server, and builds nothing")
    parser.add_argument("--simulator", type=Path, metavar="FILE", help="packages this seawall-sim, and builds none")
    parser.add_argument("--build-only", action="store_true", help="prints the path of the server, and makes no package")
    parser.add_argument("--output", type=Path, metavar="DIRECTORY", default=TARGET / "packages", help="by default target/packages")
    parser.add_argument("--fast", action="store_true", help="for tests: compresses little, and reuses a Debian of any age")
    arguments = parser.parse_args()
    check_arguments(parser, arguments)
    return arguments


def check_arguments(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    if unknown := [name for name in arguments.packages if name not in PACKAGES]:
        parser.error(f"there is no package {unknown[0]!r}. There are: {', '.join(PACKAGES)}")
    if arguments.build_only and (arguments.packages or arguments.program or arguments.simulator):
        parser.error("--build-only takes neither a package nor --program or --simulator")
    of_simulator = [name for name in arguments.packages if PACKAGES[name].programs[0] == SIMULATOR]
    if of_simulator and arguments.program and not arguments.simulator:
        parser.error(f"--program builds nothing, so {of_simulator[0]} needs --simulator")


def main() -> None:
    arguments = read_arguments()
    exit_on_signals()
    try:
        if arguments.build_only:
            print(built_server(arguments)[0])
        else:
            write(make(arguments), arguments.output)
    except (Failed, Refused, OSError) as error:
        sys.exit(f"ci/package: {error}")
