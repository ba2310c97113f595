"""The platforms for which packages are made, and what each tool calls them."""

import platform
from dataclasses import dataclass

from lib.waiting import Failed


@dataclass(frozen=True)
class Platform:
    system: str
    # As `uname -m` prints it.
    machine: str
    # The name in Debian and in images.
    architecture: str
    node_os: str
    node_cpu: str
    rust_target: str

    def __str__(self) -> str:
        return f"{self.system}-{self.machine}"

    @property
    def is_linux(self) -> bool:
        return self.system == "linux"

    @property
    def node_name(self) -> str:
        return f"{self.node_os}-{self.node_cpu}"


LINUX_X86 = Platform("linux", "x86_64", "amd64", "linux", "x64", "x86_64-unknown-linux-gnu")
LINUX_ARM = Platform("linux", "aarch64", "arm64", "linux", "arm64", "aarch64-unknown-linux-gnu")
MACOS = Platform("macos", "arm64", "arm64", "darwin", "arm64", "aarch64-apple-darwin")
PLATFORMS = {str(each): each for each in [LINUX_X86, LINUX_ARM, MACOS]}


def this_platform() -> Platform:
    name = f"{platform.system().lower().replace('darwin', 'macos')}-{platform.machine()}"
    if name not in PLATFORMS:
        raise Failed(f"packages are made on {', '.join(PLATFORMS)}, not on {name}")
    return PLATFORMS[name]
