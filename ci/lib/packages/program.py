"""A program that is packaged: how it is stripped, and what it needs.

It is linked with glibc dynamically. A static program loads the modules that nsswitch.conf names all the same, and
crashes in a lookup if they belong to another glibc. The simulator replaces libc's clocks and randomness, and finds the
real ones with dlsym, which a static program cannot do.
"""

import os
import platform
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from lib.commands import attempt, run
from lib.waiting import Failed

# The names of Debian and of images, by those of the kernel.
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# The names of the programs, and of their crates.
SERVER, SIMULATOR = "seawall", "seawall-sim"
VERSION_LINES = {SERVER: r"Seawall server v=(\S+)", SIMULATOR: r"seawall-sim (\S+)"}
TITLES = {SERVER: "Seawall", SIMULATOR: "Seawall's simulator"}


@dataclass(frozen=True)
class Program:
    name: str
    stripped: Path
    symbols: Path
    version: str
    machine: str
    # The oldest version of glibc with which it runs.
    glibc: str

    @property
    def architecture(self) -> str:
        return ARCHITECTURES[self.machine]


def prepare(name: str, file: Path, scratch: Path) -> Program:
    """Parts the program from its symbols. Debuggers find them in a file `NAME.debug` beside it."""
    if platform.machine() not in ARCHITECTURES:
        raise Failed(f"packages are made on {' and '.join(ARCHITECTURES)}, not on {platform.machine()}")
    version = version_of(name, file)
    stripped, symbols = scratch / name, scratch / f"{name}.debug"
    run("objcopy", "--only-keep-debug", file, symbols)
    run("objcopy", "--strip-all", "--remove-section=.comment", f"--add-gnu-debuglink={symbols}", file, stripped)
    return Program(name, stripped, symbols, version, platform.machine(), glibc_of(stripped))


def version_of(name: str, file: Path) -> str:
    if not (file.is_file() and os.access(file, os.X_OK)):
        raise Failed(f"{file} is not a program")
    found = re.match(VERSION_LINES[name], attempt(file, "--version").stdout)
    if not found:
        raise Failed(f"{file} is not {TITLES[name]}")
    return found[1]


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
