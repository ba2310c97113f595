"""The program that is packaged: how it is stripped, and what it needs.

It is linked with glibc dynamically. A static program loads the modules that nsswitch.conf names all the same, and
crashes in a lookup if they belong to another glibc.
"""

import os
import platform
import re
from dataclasses import dataclass
from pathlib import Path

from lib.packages.commands import attempt, run
from lib.waiting import Failed

# The names of Debian and of images, by those of the kernel.
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass(frozen=True)
class Program:
    stripped: Path
    symbols: Path
    version: str
    machine: str
    # The oldest version of glibc with which it runs.
    glibc: str

    @property
    def architecture(self) -> str:
        return ARCHITECTURES[self.machine]


def prepare(file: Path, scratch: Path) -> Program:
    """Parts the program from its symbols. Debuggers find them in a file `seawall.debug` beside it."""
    if platform.machine() not in ARCHITECTURES:
        raise Failed(f"packages are made on {' and '.join(ARCHITECTURES)}, not on {platform.machine()}")
    version = version_of(file)
    stripped, symbols = scratch / "seawall", scratch / "seawall.debug"
    run("objcopy", "--only-keep-debug", file, symbols)
    run("objcopy", "--strip-all", "--remove-section=.comment", f"--add-gnu-debuglink={symbols}", file, stripped)
    return Program(stripped, symbols, version, platform.machine(), glibc_of(stripped))


def version_of(file: Path) -> str:
    if not (file.is_file() and os.access(file, os.X_OK)):
        raise Failed(f"{file} is not a program")
    found = re.match(r"Seawall server v=(\S+)", attempt(file, "--version").stdout)
    if not found:
        raise Failed(f"{file} is not Seawall")
    return found[1]


def glibc_of(file: Path) -> str:
    """Rust's library also uses newer functions if they exist. Those are marked as weak, with the flag 0x02."""
    versions = re.findall(r" 0x00 \d+ GLIBC_([\d.]+)$", run("objdump", "--private-headers", file), re.MULTILINE)
    if not versions:
        raise Failed("the program is not linked with glibc dynamically")
    return str(max(versions, key=lambda version: [int(part) for part in version.split(".")]))


def libraries_of(file: Path) -> list[Path]:
    """The shared libraries that it loads on this machine, and the loader."""
    return [Path(path) for path in re.findall(r"(/\S+) \(0x", run("ldd", file))]
