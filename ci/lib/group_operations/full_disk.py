"""Three members on disks of one size, which fill at the same time."""

import errno
import os
import time
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect
from lib.namespaces import mount_disks
from lib.resp import Refused
from lib.topologies.group import GROUP_TIMEOUT_S, Group, start_group, with_port
from lib.topologies.site import THREE, Launch
from lib.waiting import Failed, wait_for

DISK_MB = 40
VALUE_BYTES = 100_000
# Together they are larger than a disk.
WRITES = 420
RECOVERY_TIMEOUT_S = 30


def members_on_disks(setup: Setup, size_mb: int | None) -> list[Launch]:
    """The launches of three members. With a size, each has a disk of its own."""
    launches = [with_port(launch) for launch in THREE]
    if size_mb:
        mount_disks(setup.stack, [setup.home / f"member-{launch.port}" for launch in launches], size_mb)
    return launches


class Client:
    """Writes values that cannot be compressed, and remembers those that were acknowledged."""

    def __init__(self, group: Group) -> None:
        self.group = group
        self.values: dict[str, bytes] = {}

    def write(self, key: str) -> bool:
        """False after MISCONF. Any other error is a failure."""
        value = os.urandom(VALUE_BYTES)
        reply = self.group.request("SET", key, value)
        if not isinstance(reply, Refused):
            self.values[key] = value
        elif not str(reply).startswith("MISCONF"):
            raise Failed(f"a write is refused with another error than MISCONF: {reply}")
        return not isinstance(reply, Refused)

    def write_until_refused(self) -> int:
        """Writes new keys, and returns how many were accepted."""
        for count in range(WRITES):
            if not self.write(f"key:{len(self.values)}"):
                return count
        raise Failed(f"{WRITES} new keys were accepted, which do not fit on the disks")

    def wait_for_write(self, key: str) -> float:
        """Returns the seconds until a write is accepted."""
        began = time.monotonic()
        wait_for("a write is accepted again", lambda: self.write(key) or self.group.describe(), RECOVERY_TIMEOUT_S, 0.1)
        return time.monotonic() - began

    def check_reads(self) -> None:
        for key, value in self.values.items():
            if self.group.call("GET", key) != value:
                raise Failed(f"{key} lacks the value that was acknowledged")

    def fill(self) -> int:
        """Writes until the refusal outlasts rewrites and elections, and checks reads meanwhile. Returns the accepted writes."""
        accepted = self.write_until_refused()
        while accepted < WRITES:
            self.check_reads()
            time.sleep(2 * GROUP_TIMEOUT_S)
            self.check_reads()
            if not (more := self.write_until_refused()):
                return accepted
            accepted += more
        raise Failed(f"{accepted} new keys were accepted, which do not fit on the disks")

    def check_files(self) -> None:
        """A restart shows what is on the disks."""
        self.group.settle()
        self.group.restart_all()
        for name, values in self.group.read_at_each("MGET", *self.values).items():
            if values != list(self.values.values()):
                raise Failed(f"after a restart, {name} lacks a value that was acknowledged")


def start(setup: Setup) -> Client:
    return Client(start_group(setup, launches=members_on_disks(setup, DISK_MB)))


def overwrite_one_key(setup: Setup) -> str:
    client = start(setup)
    waits = [client.wait_for_write("key") for _ in range(WRITES) if not client.write("key")]
    client.check_reads()
    client.check_files()
    return f"{WRITES} writes, of which {len(waits)} got MISCONF at first and waited {sum(waits):.1f} s in all"


def fill_with_keys(setup: Setup) -> str:
    client = start(setup)
    accepted = client.fill()
    expect("the reply to DEL", client.group.call("DEL", "key:0"), 1)
    client.group.call("FLUSHALL")
    client.values.clear()
    seconds = client.wait_for_write("after")
    client.check_files()
    expect("the number of keys", client.group.call("DBSIZE"), 1)
    return f"MISCONF after {accepted * VALUE_BYTES / 1e6:.1f} MB, a write {seconds:.1f} s after FLUSHALL"


def take_free_space(path: Path) -> None:
    try:
        path.write_bytes(bytes((DISK_MB + 1) << 20))
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


def fill_with_other_file(setup: Setup) -> str:
    client = start(setup)
    files = [Path(member.home, "other-file") for member in client.group.servers]
    client.wait_for_write("before")
    for file in files:
        take_free_space(file)
    accepted = client.fill()
    for file in files:
        file.unlink()
    seconds = client.wait_for_write("after")
    client.check_files()
    return f"MISCONF after {accepted} more writes, a write {seconds:.1f} s after the files were removed"
