"""Where the programs `seawall` and `seawall-sim` are."""

from __future__ import annotations

import os
import sys
from functools import cache
from importlib import metadata
from pathlib import Path

from ._errors import SeawallError

SERVER = "seawall"
SIMULATOR = "seawall-sim"
VARIABLES = {SERVER: "SEAWALL_SERVER", SIMULATOR: "SEAWALL_SIM"}


def find_program(name: str) -> str:
    """The wheel's programs are not on the PATH unless its virtual environment is activated."""
    if named := os.environ.get(VARIABLES[name]):
        return named
    if name == SIMULATOR and sys.platform != "linux":
        raise SeawallError(f"{SIMULATOR} needs Linux. Here you can use the fixture seawall_server, which has no faults")
    return next((path for path in installed_files() if os.path.basename(path) == name and os.path.isfile(path)), name)


def start_failure(name: str, program: str, error: OSError) -> SeawallError:
    return SeawallError(f"{program} cannot be started: {error.strerror}. Install it, or name it in {VARIABLES[name]}")


@cache
def installed_files() -> list[str]:
    """The files of the distribution that holds this module. Its name is chosen when it is packed, so its entry point tells it."""
    for entry_points in Path(__file__).parent.parent.glob("*.dist-info/entry_points.txt"):
        if f"{__package__}.plugin".encode() in entry_points.read_bytes():
            return [os.path.normpath(file.locate()) for file in metadata.Distribution.at(entry_points.parent).files or []]
    return []
