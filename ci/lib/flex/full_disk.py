"""A disk that is full before the file has reached its limit."""

import ctypes
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lib.checks import require
from lib.flex.load import DEL, GET, MB, SET, VALUE_BYTES, Workload
from lib.flex.setup import Seawall, Setup, temporary
from lib.namespaces import CLONE_NEWNS
from lib.performance.rows import Row
from lib.waiting import Failed

DISK_BYTES = 256 * MB
BALLAST_BYTES = 170 * MB
MAXMEMORY = 24 * MB
DELETED_KEYS = 1000


@contextmanager
def small_disk(home: Path, size_bytes: int = DISK_BYTES) -> Iterator[Path]:
    """An ext4, for real direct I/O. Only this process and its children see it, so it ends with them."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        raise OSError(ctypes.get_errno(), "a small disk needs root, for a mount namespace")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    image, disk = home / "disk.image", home / "disk"
    disk.mkdir(exist_ok=True)
    with ExitStack() as stack:
        image.touch()
        stack.callback(image.unlink)
        os.truncate(image, size_bytes)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "64", image], check=True)
        subprocess.run(["mount", "-o", "loop", image, disk], check=True)
        stack.callback(subprocess.check_call, ["umount", "--lazy", disk])
        yield disk


def fill_until_refused(setup: Setup, server: Seawall) -> int:
    """Returns how many writes were acknowledged."""
    with setup.send.running(server, Workload(SET, DISK_BYTES // VALUE_BYTES, clients=1, depth=1)) as writer:
        output = writer.communicate()[0].strip()
    require(writer.returncode, "more writes were acknowledged than disk and memory can hold")
    refusal = re.search(r"key:(\d+) .*: -(OOM .*flex-storage-path.*No space left.*)", output)
    if not refusal:
        raise Failed(f"the error does not name the full disk: {output}")
    print(f"  after {int(refusal[1]):,} writes: {refusal[2]}", flush=True)
    return int(refusal[1])


def check_while_full(setup: Setup, server: Seawall, keys: int) -> None:
    server.wait_until("reports the disk in INFO", lambda: server.info("flex_status") in ("full", "failing"), 5)
    require(server.figure("flex_cold_keys") > DELETED_KEYS, "writes were refused before the disk was used")
    server.expect_keys(keys)
    setup.send(server, Workload(GET, keys))
    setup.send(server, Workload(DEL, DELETED_KEYS))
    print("  every value is right, and DEL works", flush=True)


def check_recovery(setup: Setup, server: Seawall, keys: int) -> None:
    server.wait_until("recovers", lambda: server.info("flex_status") == "ok", 30)
    total = keys + 2 * MAXMEMORY // VALUE_BYTES
    setup.send(server, Workload(SET, total, range(keys, total)))
    setup.send(server, Workload(GET, total, range(DELETED_KEYS, total)))
    server.expect_keys(total - DELETED_KEYS)
    print(f"  with room again, {total - keys:,} more writes succeed, and every value is right", flush=True)


def full_disk(setup: Setup) -> list[Row]:
    """a clear error, reads and DEL on a full disk, and recovery without a restart. Needs root"""
    with small_disk(setup.home) as disk:
        ballast = disk / "ballast"
        with ballast.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, BALLAST_BYTES)
        with temporary(setup.flex("full-disk", "--maxmemory", str(MAXMEMORY), "--flex-storage-path", str(disk))) as server:
            keys = fill_until_refused(setup, server)
            check_while_full(setup, server, keys)
            ballast.unlink()
            check_recovery(setup, server, keys)
    return []
