"""The tests' own networks and disks.

Servers in such a network use their default ports and all addresses, and nothing outside can reach them.
"""

import ctypes
import os
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from lib.commands import run
from lib.servers import Machine
from lib.waiting import wait_for

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
# From the ranges that are reserved for examples.
OTHER_ADDRESS = "198.51.100.1"
SUBNET = "192.0.2"
BRIDGE_ADDRESS = f"{SUBNET}.1"


def enter_new_network() -> None:
    """Moves this thread, and all that it starts from now on, into a network that has only loopback."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "no network namespace can be made")
    run("ip", "link", "set", "lo", "up")


def mount_disks(stack: ExitStack, directories: Sequence[Path], size_mb: int) -> None:
    """Makes each directory a disk of this size, which only this process and its children see."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "no mount namespace can be made")
    run("mount", "--make-rprivate", "/")
    for directory in directories:
        directory.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={size_mb}m", "tmpfs", directory)
        stack.callback(run, "umount", "--lazy", directory)


def add_loopback_address() -> str:
    """An address that servers take for that of another machine."""
    run("ip", "address", "add", OTHER_ADDRESS, "dev", "lo")
    return OTHER_ADDRESS


def add_bridge() -> None:
    run("ip", "-batch", "-", stdin=f"link add pods type bridge\naddress add {BRIDGE_ADDRESS}/24 dev pods\nlink set pods up\n")


class Sandbox:
    """A network namespace with one address on the bridge. A process holds it, as in Kubernetes."""

    def __init__(self, stack: ExitStack, number: int) -> None:
        self.ip = f"{SUBNET}.{number}"
        self.holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        stack.callback(self.remove)
        self.path, self.link = f"/proc/{self.holder.pid}/ns/net", f"pod{self.holder.pid}"
        wait_for("a namespace is made", lambda: os.readlink(self.path) != str(Path("/proc/self/ns/net").readlink()))
        # The hardware address follows the IP address, so that no neighbour has an outdated one.
        peer = f"peer name eth0 address 02:00:00:00:00:{number:02x} netns {self.holder.pid}"
        run("ip", "-batch", "-", stdin=f"link add {self.link} type veth {peer}\nlink set {self.link} master pods up\n")
        inside = f"link set lo up\naddress add {self.ip}/24 dev eth0\nlink set eth0 up\n"
        run("nsenter", f"--net={self.path}", "ip", "-batch", "-", stdin=inside)

    def machine(self, address: str = "") -> Machine:
        return Machine(address or self.ip, ("nsenter", f"--net={self.path}"))

    def unplug(self) -> None:
        """From now on packets to it vanish, without an answer."""
        run("ip", "link", "set", self.link, "down")

    def remove(self) -> None:
        self.holder.kill()
        self.holder.wait()
