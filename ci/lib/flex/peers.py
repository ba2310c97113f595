"""memcached with extstore, Kvrocks and fio."""

import getpass
import json
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Any, NamedTuple

from lib.checks import require
from lib.flex.load import MB, VALUE_BYTES, Exchange, Workload
from lib.flex.setup import Setup, drop_pages
from lib.servers import Server
from lib.waiting import wait_for

DROP_PERIOD_S = 0.2


class Memcached(Server):
    SET = Exchange(f"set @ 0 0 {VALUE_BYTES}\r\n#\r\n", "STORED\r\n")
    GET = Exchange("get @\r\n", f"VALUE @ 0 {VALUE_BYTES}\r\n#\r\nEND\r\n")
    BURST_KEYS = 20_000

    def __init__(self, setup: Setup) -> None:
        self.setup = setup
        super().__init__("memcached", setup.peers["memcached"], str(setup.home / "memcached"))

    def words(self) -> list[str]:
        # Its keys alone would fill a tenth of the data's size.
        memory_mb, file_mb = max(128, 2 * self.setup.maxmemory // MB), max(1024, 3 * self.setup.data_bytes // MB)
        store = f"ext_path={self.home}/values:{file_mb}m,ext_threads=16,ext_item_age=0,ext_max_sleep=1000"
        place = ["-l", self.machine.address, "-p", str(self.port), "-U", "0", "-u", getpass.getuser()]
        return [*self.command, *place, "-t", "1", "-m", str(memory_mb), "-o", store]

    def serves(self) -> bool:
        require(self.alive(), f"memcached has ended at its start; {self.end_of_log()}")
        return bool(self.stats())

    def stats(self, group: str = "") -> dict[str, int]:
        with closing(self.connect()) as connection:
            connection.socket.sendall(f"stats {group}\r\nquit\r\n".encode())
            lines = [line.decode().split() for line in connection.file]
        return {words[1]: int(words[-1]) for words in lines if words[-1].isdigit()}

    def has_caught_up(self) -> bool | str:
        stats = self.stats()
        hot = stats["curr_items"] - stats["extstore_objects_used"]
        return hot < self.BURST_KEYS // 4 or f"{hot} are in memory"

    def fill(self) -> None:
        """In bursts, since it evicts when a writer outruns the disk."""
        keys = range(self.setup.keys)
        for first in keys[:: self.BURST_KEYS]:
            self.setup.send(self, Workload(self.SET, len(keys), keys[first : first + self.BURST_KEYS]))
            wait_for("memcached writes its values", self.has_caught_up, pause=0.05)
        require(self.stats()["curr_items"] == len(keys), "memcached has evicted keys")

    def cold_key_bytes(self) -> float:
        """A chunk of the class that most items are in, and a share of the hash table."""
        slabs = self.stats("slabs")
        fullest = max((name for name in slabs if name.endswith(":used_chunks")), key=slabs.__getitem__)
        return slabs[fullest.replace("used_chunks", "chunk_size")] + self.stats()["hash_bytes"] / self.setup.keys


class Kvrocks(Server):
    def __init__(self, setup: Setup) -> None:
        super().__init__("kvrocks", setup.peers["kvrocks"], str(setup.home / "kvrocks"))

    def words(self) -> list[str]:
        place = ["--bind", self.machine.address, "--port", str(self.port), "--dir", self.home, "--log-dir", "stdout"]
        return [*self.command, *place, "--workers", "8", "--rocksdb.block_cache_size", "64", "--rocksdb.write_buffer_size", "16"]


@contextmanager
def uncached(server: Server) -> Iterator[None]:
    """Keeps the server's files out of the page cache, as if the machine had no memory to spare."""
    done = threading.Event()

    def keep_dropping() -> None:
        while not done.wait(DROP_PERIOD_S):
            drop_pages(server)

    drop_pages(server)
    with ThreadPoolExecutor(1) as pool:
        dropping = pool.submit(keep_dropping)
        try:
            yield
        finally:
            done.set()
        dropping.result()


class Disk(NamedTuple):
    """The times to write and to read a file of the data's size in order, and the rate of random reads by 16 threads."""

    write_s: float
    read_s: float
    reads_per_second: float


def measure_disk(setup: Setup) -> Disk:
    def fio(*options: str) -> Any:
        words = [setup.peers["fio"], "--name=disk", "--filename=fio.data", f"--size={setup.data_bytes // MB}m", "--direct=1"]
        words += ["--ioengine=psync", "--thread", "--group_reporting", "--output-format=json", *options]
        return json.loads(subprocess.check_output(words, cwd=setup.home))["jobs"][0]

    try:
        write_s, read_s = (fio(f"--rw={way}", "--bs=1m")[way]["runtime"] / 1000 for way in ("write", "read"))
        scattered = fio("--rw=randread", "--bs=4k", "--numjobs=16", f"--number_ios={len(setup.sample) // 16}")
        return Disk(write_s, read_s, scattered["read"]["iops"])
    finally:
        (setup.home / "fio.data").unlink(missing_ok=True)
