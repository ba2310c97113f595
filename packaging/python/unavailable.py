"""The commands of a wheel that lacks their programs. So the package installs on any platform, and says what is missing when it is used.

ci/package adds this file to such a wheel as `seawall_sim._unavailable`.
"""

import platform
import sys

# A shell's status for a command that is not found.
STATUS = 127


def server() -> int:
    return explain("seawall", "SEAWALL_SERVER")


def simulator() -> int:
    return explain("seawall-sim", "SEAWALL_SIM")


def explain(name: str, variable: str) -> int:
    print(name, reason(name, variable), file=sys.stderr)
    return STATUS


def reason(name: str, variable: str) -> str:
    system = platform.system()
    if system == "Windows":
        return "does not run on Windows. Use WSL, and install the package there."
    if system != "Linux" and name == "seawall-sim":
        return "runs only on Linux. Use its image in a container."
    if system == "Linux" and platform.libc_ver()[0] != "glibc":
        return "needs glibc. In place of a system with musl, such as Alpine, use one such as Debian."
    return (
        f"is not in this wheel, because the installer has found none with programs for {platform.platform()}. "
        "They are made for Linux with glibc 2.34 or newer on x86-64 and arm64, and for macOS on arm64. "
        f"The fixtures can also use a build of your own: put its path into {variable}."
    )
