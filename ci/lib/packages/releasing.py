"""Makes every file of a release, and SHA256SUMS. It publishes nothing. CONTRIBUTING.md says how to publish them.

  ci/release [OPTION...]                  all packages of this machine, and the portable files
  ci/release --part [OPTION...]           only the packages of this machine
  ci/release --gather DIRECTORY... [--platforms NAME...]
                                          one release from the parts of several machines. It compiles nothing
  ci/release --check-version [--tag TAG]  fails if the chart or the manual names another version than Cargo.toml
  ci/release --write-version              corrects those copies

The portable files are the Helm chart, the book, a wheel for platforms without programs, one npm package with the programs
of all platforms, and the npm packages for a registry.

--gather fails if a file of a platform is missing, has another version or name, or does not have its checksum.
`ci/package --help` describes the packages, what they need, and how the programs are built.
"""

import argparse
import sys
import tempfile
from fnmatch import fnmatchcase
from pathlib import Path

from lib.arguments import tool_parser
from lib.checks import require
from lib.commands import run
from lib.packages.chart import chart_of
from lib.packages.checksums import verified_files, write_files
from lib.packages.main import (
    FAILURES,
    add_options,
    make,
    packages_for,
    platform_of,
    source_time,
)
from lib.packages.names import Names, read_names
from lib.packages.npm import (
    npm_file_name,
    npm_for_all,
    npm_for_registry,
    programs_in,
    registry_file_name,
)
from lib.packages.platforms import PLATFORMS, Platform
from lib.packages.tree import Format, Tree
from lib.packages.version import check_copies, source_version, write_copies
from lib.packages.wheel import portable_wheel, wheel_stem
from lib.programs import ROOT, TARGET
from lib.servers import exit_on_signals

LINUX_ENDINGS = ["-symbols.tar.gz", "-image.tar", "-image-slim.tar", "-image-sim.tar"]


def platform_patterns(platform: Platform, version: str, names: Names) -> list[str]:
    """Each must match one file. A wheel's name also has the oldest system on which its programs run."""
    stem, system = f"seawall-{version}-{platform}", "manylinux" if platform.is_linux else "macosx"
    wheel = f"{wheel_stem(names, version)}-py3-none-{system}_*_{platform.machine}.whl"
    of_linux = [f"seawall_{version}_{platform.architecture}.deb", *(stem + ending for ending in LINUX_ENDINGS)]
    return [f"{stem}.tar.gz", wheel, npm_file_name(version, platform), *(of_linux if platform.is_linux else [])]


def portable_names(version: str, names: Names) -> list[str]:
    wheel = f"{wheel_stem(names, version)}-py3-none-any.whl"
    return [f"seawall-{version}.tgz", f"seawall-{version}-manual.tar.gz", wheel, npm_file_name(version), registry_file_name(version)]


def check_complete(files: list[str], platforms: list[Platform], version: str, names: Names) -> None:
    required = [pattern for platform in platforms for pattern in platform_patterns(platform, version, names)]
    allowed = [*required, *(f"seawall-{version}-{platform}.profdata" for platform in platforms)]
    counts = {pattern: sum(fnmatchcase(file, pattern) for file in files) for pattern in required}
    problems = [f"{pattern} is there {count} times" if count else f"{pattern} is missing" for pattern, count in counts.items() if count != 1]
    problems += [f"{file} has another version, name or platform" for file in files if not any(fnmatchcase(file, it) for it in allowed)]
    require(not problems, "\n  ".join([f"these are not the files of {version} for {', '.join(map(str, platforms))}:", *problems]))


def gather(folders: list[Path], version: str, names: Names) -> list[Path]:
    """Leaves out the portable files of a part, since they know only its platform."""
    return [file for folder in folders for file in verified_files(folder) if file.name not in portable_names(version, names)]


def book(version: str, form: Format) -> dict[str, bytes]:
    tree, stem = Tree(), f"seawall-{version}-manual"
    with tempfile.TemporaryDirectory() as scratch:
        run(ROOT / "ci/manual", "--book", scratch)
        tree.folder(stem, Path(scratch))
    return {f"{stem}.tar.gz": tree.tar_gz(form)}


def for_installers(folder: Path, platforms: list[Platform], version: str, names: Names, form: Format) -> dict[str, bytes]:
    """The portable files for pip and npm, from the packages of the platforms in this folder."""
    programs = {platform: programs_in(folder / npm_file_name(version, platform), platform) for platform in platforms}
    return portable_wheel(version, names, form) | npm_for_all(programs, version, names, form) | npm_for_registry(programs, version, names, form)


def platform_files(arguments: argparse.Namespace, platforms: list[Platform], version: str, names: Names) -> dict[str, bytes]:
    if arguments.gather:
        found = gather(arguments.gather, version, names)
        check_complete([file.name for file in found], platforms, version, names)
        return {file.name: file.read_bytes() for file in found}
    files = make(arguments, [name for name in packages_for(platforms[0]) if name != "chart"])
    check_complete(list(files), platforms, version, names)
    return files


def release(arguments: argparse.Namespace) -> None:
    version, names, form, output = source_version(), read_names(arguments.names), Format(source_time(), arguments.fast), arguments.output
    require(not (output.exists() and any(output.iterdir())), f"{output} must be empty, so that no file of another release remains")
    platforms = [PLATFORMS[name] for name in dict.fromkeys(arguments.platforms or PLATFORMS)] if arguments.gather else [platform_of(arguments)]
    # These come first, so that a broken page does not end the command after the long builds.
    portable = {} if arguments.part else book(version, form) | chart_of(version, names, form)
    write_files(platform_files(arguments, platforms, version, names), output)
    if not arguments.part:
        write_files(portable | for_installers(output, platforms, version, names, form), output)


def check_version(tag: str | None) -> None:
    require(tag in (None, f"v{source_version()}"), f"the tag is {tag}, but Cargo.toml has the version {source_version()}")
    check_copies()


def read_arguments() -> argparse.Namespace:
    parser = tool_parser("ci/release", __doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--part", action="store_true", help="leaves the portable files to --gather")
    mode.add_argument("--gather", type=Path, nargs="+", metavar="DIRECTORY", help="the outputs of ci/release on each platform")
    mode.add_argument("--check-version", action="store_true", help="only checks the copies of the version, as the other modes do first")
    mode.add_argument("--write-version", action="store_true", help="writes the version of Cargo.toml into the chart and the manual")
    parser.add_argument("--platforms", nargs="+", choices=PLATFORMS, metavar="NAME", help=f"by default all: {', '.join(PLATFORMS)}")
    parser.add_argument("--tag", help="fails unless this is `v` and the version")
    add_options(parser, TARGET / "release-files")
    arguments = parser.parse_args()
    if arguments.platforms and not arguments.gather:
        parser.error("--platforms needs --gather")
    if arguments.gather and (arguments.program or arguments.simulator or arguments.profile or arguments.no_profile):
        parser.error("--gather takes its programs from the directories")
    return arguments


def main() -> None:
    arguments = read_arguments()
    exit_on_signals()
    try:
        if arguments.write_version:
            write_copies()
        check_version(arguments.tag)
        if not (arguments.check_version or arguments.write_version):
            release(arguments)
    except FAILURES as error:
        sys.exit(f"ci/release: {error}")
