"""What the parts share: sizes, servers, and what the kernel tells about them."""

import os
import re
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from lib.checks import require
from lib.flex.load import PAIR_BYTES, VALUE_BYTES, Generator
from lib.servers import Server
from lib.usage import cpu_s
from lib.waiting import wait_for

# For steps that pass all data.
PATIENCE_S = 1800
AnyServer = TypeVar("AnyServer", bound=Server)


class Seawall(Server):
    START_TIMEOUT_S = PATIENCE_S

    def serves(self) -> bool:
        return super().serves() and self.fields("persistence")["loading"] == "0"

    def figure(self, name: str) -> int:
        """Unlike `number`, it fails if INFO lacks the field."""
        return int(self.info()[name])

    def wait_until(self, what: str, condition: Callable[[], object], patience: float = PATIENCE_S) -> None:
        def holds() -> object:
            self.expect_alive()
            return condition()

        wait_for(f"{self.name} {what}", holds, patience)

    def make_cold(self) -> int:
        """Moves every value to the file. Returns the memory that is used then."""
        threshold = self.call("CONFIG", "GET", "flex-hot-threshold")[1]
        self.set("flex-hot-threshold", 0)
        self.wait_until("has only cold values", lambda: self.hot_keys() == 0 or f"{self.hot_keys()} are hot", 120)
        used = self.figure("used_memory")
        self.set("flex-hot-threshold", threshold)
        return used

    def hot_keys(self) -> int:
        return int(self.call("DBSIZE")) - int(self.fields("flex")["flex_cold_keys"])

    def save(self) -> None:
        self.call("BGSAVE")
        self.wait_until("has saved", lambda: self.fields("persistence")["rdb_bgsave_in_progress"] == "0")
        require(self.info("rdb_last_bgsave_status") == "ok", f"the save has failed; {self.end_of_log()}")

    def copy_from(self, primary: "Seawall") -> None:
        primary.set("repl-diskless-sync-delay", 0)
        self.follow(primary.port)
        self.wait_until("has resynced", lambda: primary.figure("sync_full") > 1 or self.link_up())
        require(primary.figure("sync_full") == 1, f"the first resync has failed; {self.end_of_log()}")

    def expect_keys(self, keys: int) -> None:
        found = self.call("DBSIZE")
        require(found == keys, f"{self.name} has {found} keys instead of {keys}")

    @contextmanager
    def fetching(self, requests: int) -> Iterator[None]:
        """Fails unless nearly all of so many requests read the file."""
        before = self.figure("flex_reads")
        yield
        reads = self.figure("flex_reads") - before
        require(reads >= 0.95 * requests, f"{self.name} has fetched {reads} values for {requests} requests of cold keys")


@dataclass(frozen=True)
class Setup:
    program: str
    home: Path
    keys: int
    # The programs to compare with, by name.
    peers: dict[str, str]
    send: Generator

    @property
    def maxmemory(self) -> int:
        return self.keys * VALUE_BYTES // 10

    @property
    def data_bytes(self) -> int:
        return self.keys * PAIR_BYTES

    @property
    def sample(self) -> range:
        """The positions for a measurement that needs only some of the keys."""
        return range(min(self.keys // 5, 100_000))

    def plain(self, name: str, *options: str) -> Seawall:
        return Seawall(name, self.program, str(self.home / name), *options)

    def flex(self, name: str, *options: str) -> Seawall:
        # The default limit would depend on the machine's free space.
        limits = ("--maxmemory", str(self.maxmemory), "--flex-max-storage", str(max(3 * self.data_bytes, 1 << 30)))
        return self.plain(name, "--enable-flex", "yes", *limits, *options)


@contextmanager
def temporary(server: AnyServer) -> Iterator[AnyServer]:
    """Only its log remains."""
    try:
        yield server
    finally:
        server.kill()
        shutil.rmtree(server.home)


def seconds_of(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def cpu_us(server: Server) -> float:
    return cpu_s(server.process.pid) * 1e6


def kernel_figure(server: Server, file: str, name: str) -> int:
    found = re.findall(rf"^{name}:\s*(\d+)", Path(f"/proc/{server.process.pid}/{file}").read_text(), re.MULTILINE)
    require(found, f"{server.name} has ended; {server.end_of_log()}")
    return int(found[0])


def settle(server: Server) -> int:
    """Waits for a second without writes. Returns the bytes that the process has written since its start."""
    written = [-1]

    def rests() -> bool:
        written.append(kernel_figure(server, "io", "write_bytes"))
        return written[-1] == written[-2]

    wait_for(f"{server.name} stops writing", rests, 300, pause=1)
    return written[-1]


def drop_pages(server: Server) -> None:
    """Takes the server's files out of the page cache."""
    for path in filter(Path.is_file, Path(server.home).rglob("*")):
        with suppress(FileNotFoundError), path.open("rb") as file:
            os.fdatasync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
