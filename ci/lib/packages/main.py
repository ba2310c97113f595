"""Makes the packages for this machine's architecture, and a file SHA256SUMS. Their inputs are in packaging/.

  ci/package [PACKAGE...] [--profile FILE | --no-profile | --program FILE] [--output DIRECTORY] [--fast]
  ci/package --build-only [--profile FILE | --no-profile]

  archive   the stripped program with units, completions and manual, and its symbols in a second archive
  deb       the same for Debian and Ubuntu. Needs dpkg-deb
  image     an image that replaces the redis image. Needs root and debootstrap
  slim      an image with only the program and its libraries
  chart     the Helm chart

By default it makes all, with profile-guided optimisation: it builds a server that counts its branches, trains that for a
minute or two on loopback, and builds again with the counts. Each build takes about ten minutes. It needs cargo, binutils, and
an llvm-profdata of rustc's LLVM: `rustup component add llvm-tools`, or name one in LLVM_PROFDATA.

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
from pathlib import Path

from lib.packages.archive import archive
from lib.packages.build import build_guided, build_plain, make_profile
from lib.packages.chart import chart
from lib.packages.commands import TARGET, attempt
from lib.packages.deb import deb
from lib.packages.images import image, slim_image
from lib.packages.licenses import third_party_licenses
from lib.packages.program import prepare
from lib.packages.release import Release
from lib.packages.training import train
from lib.packages.tree import Format
from lib.programs import ROOT
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

# Each returns the contents of its files, by their names.
PACKAGES: dict[str, Callable[[Release], dict[str, bytes]]] = {
    "archive": archive,
    "deb": deb,
    "image": image,
    "slim": slim_image,
    "chart": chart,
}


def source_time() -> int:
    given = os.environ.get("SOURCE_DATE_EPOCH") or attempt("git", "log", "-1", "--format=%ct", cwd=ROOT).stdout.strip()
    return int(given) if given.isdecimal() else int(time.time())


def built(arguments: argparse.Namespace) -> tuple[Path, Path | None]:
    """The program, and the profile that has guided its build."""
    if arguments.program or arguments.no_profile:
        return (arguments.program or build_plain()).absolute(), None
    profile = arguments.profile or make_profile(train)
    return build_guided(profile), profile


def make(names: Iterable[str], file: Path, profile: Path | None, is_fast: bool) -> dict[str, bytes]:
    with tempfile.TemporaryDirectory() as scratch:
        program = prepare(file, Path(scratch))
        print(f"Seawall {program.version} for {program.machine}, which needs glibc {program.glibc}", flush=True)
        release = Release(program, Format(source_time(), is_fast), third_party_licenses(program.machine))
        files = {path: data for name in names for path, data in PACKAGES[name](release).items()}
        return files | ({f"{release.stem}.profdata": profile.read_bytes()} if profile else {})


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
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("packages", nargs="*", metavar="PACKAGE")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--profile", type=Path, metavar="FILE", help="builds with this profile, and does not train")
    source.add_argument("--no-profile", action="store_true", help="builds as `cargo build --release` does")
    source.add_argument("--program", type=Path, metavar="FILE", help="packages this program, and builds none")
    parser.add_argument("--build-only", action="store_true", help="prints the path of the program, and makes no package")
    parser.add_argument("--output", type=Path, metavar="DIRECTORY", default=TARGET / "packages", help="by default target/packages")
    parser.add_argument("--fast", action="store_true", help="for tests: compresses little, and reuses a Debian of any age")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.packages if name not in PACKAGES]:
        parser.error(f"there is no package {unknown[0]!r}. There are: {', '.join(PACKAGES)}")
    if arguments.build_only and (arguments.packages or arguments.program):
        parser.error("--build-only takes neither a package nor --program")
    return arguments


def main() -> None:
    arguments = read_arguments()
    exit_on_signals()
    try:
        file, profile = built(arguments)
        if arguments.build_only:
            print(file)
        else:
            write(make(arguments.packages or PACKAGES, file, profile, arguments.fast), arguments.output)
    except (Failed, Refused, OSError) as error:
        sys.exit(f"ci/package: {error}")
