"""Where the server programs are, and how ours is built.

CARGO_TARGET_DIR is respected. SEAWALL_PROFILE replaces the cargo profile that a tool uses by default.

`python3 -m lib.programs` prints the result of `ours`.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGING = ROOT / "packaging"
TARGET = ROOT / (os.environ.get("CARGO_TARGET_DIR") or "target")
# What takes long to fetch, and does not depend on our code.
CACHE = TARGET / "package-cache"
# The other servers, by the names that the tools' options and output use.
PROGRAMS = {
    "redis7": "redis-server",
    "redis8": "redis8-server",
    "redis86": "redis86-server",
    "redis88": "redis88-server",
    "valkey9": "valkey9-server",
}


def installed() -> dict[str, str]:
    """The paths of the other servers, by name. Prints which are missing."""
    path = os.environ["PATH"] + ":" + os.path.expanduser("~/.cache/seawall-peers/bin")
    found = {}
    for name, program in PROGRAMS.items():
        if location := shutil.which(program, path=path):
            found[name] = location
        else:
            print(f"{name}: left out, {program} is not installed", flush=True)
    return found


def profile(default: str) -> str:
    return os.environ.get("SEAWALL_PROFILE") or default


def path_of(program: str = "seawall", default_profile: str = "dev") -> str:
    """Where cargo puts one of our programs. It may not be built yet."""
    name = profile(default_profile)
    folder = "debug" if name == "dev" else name
    return str(TARGET / folder / program)


def build(*packages: str, default_profile: str = "dev") -> None:
    """Builds the programs of these packages. Raises CalledProcessError if that fails."""
    words = ["cargo", "build", "--quiet", "--locked", "--bins", f"--profile={profile(default_profile)}"]
    words += [f"--package={package}" for package in packages]
    # ci/common sets up the environment, so that cargo reuses what the other commands have built.
    subprocess.run(["bash", "-c", 'source ci/common; "$@"', "bash", *words], cwd=ROOT, stdout=sys.stderr, check=True)


def ours() -> str:
    """The program that SERVER names, or else Seawall, which is built first."""
    if named := os.environ.get("SERVER"):
        return named
    build("seawall")
    return path_of()


if __name__ == "__main__":
    print(ours())
