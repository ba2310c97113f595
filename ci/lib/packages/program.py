"""A program that is packaged: how it is stripped, and what it needs.

On Linux it is linked with glibc dynamically. A static program loads the modules that nsswitch.conf names all the same, and
crashes in a lookup if they belong to another glibc. The simulator replaces libc's clocks and randomness, and finds the
real ones with dlsym, which a static program cannot do.
"""

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from lib.checks import require
from lib.commands import attempt, run
from lib.packages import macho
from lib.packages.platforms import MACOS, Platform, this_platform
from lib.waiting import Failed

# The names of the programs, and of their crates.
SERVER, SIMULATOR = "seawall", "seawall-sim"
VERSION_LINES = {SERVER: r"Seawall server v=(\S+)", SIMULATOR: r"seawall-sim (\S+)"}
TITLES = {SERVER: "Seawall", SIMULATOR: "Seawall's simulator"}
# Every Linux with glibc has these. The deb and the wheel's tag promise that a program needs no others.
SYSTEM_LIBRARY = re.compile(r"lib(c|m|dl|rt|pthread|gcc_s)\.so\.\d|ld-linux-.*")


@dataclass(frozen=True)
class Program:
    name: str
    stripped: Path
    # None if they stay in the program.
    symbols: Path | None
    version: str
    platform: Platform
    # The oldest version of glibc or macOS with which it runs.
    oldest_system: str

    @property
    def architecture(self) -> str:
        return self.platform.architecture


def platform_of_program(file: Path) -> Platform:
    """Only a program for macOS can be packed on another platform."""
    require(file.is_file() and os.access(file, os.X_OK), f"{file} is not a program")
    return MACOS if macho.is_macho(file) else this_platform()


def prepare(name: str, file: Path, scratch: Path) -> Program:
    platform = platform_of_program(file)
    return prepare_for_linux(name, file, platform, scratch) if platform.is_linux else prepare_for_macos(name, file)


def prepare_for_linux(name: str, file: Path, platform: Platform, scratch: Path) -> Program:
    """Parts the program from its symbols. Debuggers find them in a file `NAME.debug` beside it."""
    version = version_in(attempt(file, "--version").stdout, name, file)
    stripped, symbols = scratch / name, scratch / f"{name}.debug"
    run("objcopy", "--only-keep-debug", file, symbols)
    run("objcopy", "--strip-all", "--remove-section=.comment", "--remove-section=.gnu_debuglink", file, stripped)
    run("objcopy", f"--add-gnu-debuglink={symbols}", stripped)
    glibc = glibc_of(stripped)
    check_libraries(stripped)
    return Program(name, stripped, symbols, version, platform, glibc)


def prepare_for_macos(name: str, file: Path) -> Program:
    """It is packed as it is, since its signature covers its symbols. It may not run here, so its version is read from its text."""
    require(name == SERVER, f"{TITLES[name]} runs only on Linux")
    oldest_macos = macho.inspect(file)
    line = re.search(rb"Seawall server v=\d[!-~]* ", file.read_bytes())
    return Program(name, file, None, version_in(line[0].decode() if line else "", name, file), MACOS, oldest_macos)


def version_in(line: str, name: str, file: Path) -> str:
    if not (found := re.match(VERSION_LINES[name], line)):
        raise Failed(f"{file} is not {TITLES[name]}")
    return found[1]


def check_libraries(file: Path) -> None:
    needed = re.findall(r"^ +NEEDED +(\S+)$", run("objdump", "--private-headers", file), re.MULTILINE)
    others = [library for library in needed if not SYSTEM_LIBRARY.fullmatch(library)]
    require(not others, f"{file.name} needs {', '.join(others)}, which a user's system may lack")


def glibc_of(file: Path) -> str:
    """Rust's library also uses newer functions if they exist. Those are marked as weak, with the flag 0x02."""
    versions = re.findall(r" 0x00 \d+ GLIBC_([\d.]+)$", run("objdump", "--private-headers", file), re.MULTILINE)
    if not versions:
        raise Failed(f"{file.name} is not linked with glibc dynamically")
    return newest(versions)


def newest(versions: Iterable[str]) -> str:
    return max(versions, key=lambda version: [int(part) for part in version.split(".")])


def libraries_of(file: Path) -> list[Path]:
    """The shared libraries that it loads on this machine, and the loader."""
    return [Path(path) for path in re.findall(r"(/\S+) \(0x", run("ldd", file))]
