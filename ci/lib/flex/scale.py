"""Ten times the memory, through the life of a server."""

import time
from collections.abc import Iterator
from pathlib import Path

from lib.checks import require
from lib.flex.load import GET, MB, SET, Workload
from lib.flex.setup import Seawall, Setup, kernel_figure, temporary
from lib.performance.rows import Row
from lib.usage import resident_bytes


class Stages:
    def __init__(self, setup: Setup, empty: Seawall) -> None:
        self.setup = setup
        self.empty_bytes = resident_bytes(empty.process.pid)
        self.start = time.monotonic()

    def growth(self, stage: str, server: Seawall) -> Row:
        """The peak of resident memory since the last call for this process."""
        grown = kernel_figure(server, "status", "VmHWM") * 1024 - self.empty_bytes
        Path(f"/proc/{server.process.pid}/clear_refs").write_text("5")
        print(f"  {stage}: done at {time.monotonic() - self.start:.0f} s, grown by {grown / MB:.0f} MB", flush=True)
        return Row(f"MB of growth, less 32: {stage}", [grown / MB - 32, self.setup.maxmemory / MB], 1.15, "maxmemory")

    def verified(self, stage: str, server: Seawall, version: int) -> Iterator[Row]:
        yield self.growth(stage, server)
        server.expect_keys(self.setup.keys)
        self.setup.send(server, Workload(GET, self.setup.keys, version=version))
        require(server.figure("flex_errors") == 0, f"{server.name} counts errors of the file; {server.end_of_log()}")
        yield self.growth(f"reads after {stage}", server)


def scale(setup: Setup) -> Iterator[Row]:
    """fill, overwrite, save, kill -9, start, and resync a replica. Checks every value, and the peaks of memory"""
    with temporary(setup.flex("scale")) as server:
        stages = Stages(setup, server)
        setup.send(server, Workload(SET, setup.keys))
        yield from stages.verified("fill", server, 1)
        setup.send(server, Workload(SET, setup.keys, order="shuffled", version=2))
        yield from stages.verified("overwrite", server, 2)
        server.save()
        yield stages.growth("save", server)
        server.kill()
        server.start()
        yield from stages.verified("start", server, 2)
        Path(server.home, "dump.rdb").unlink()
        with temporary(setup.flex("scale-replica")) as replica:
            replica.copy_from(server)
            yield stages.growth("serving a resync", server)
            yield from stages.verified("resync", replica, 2)
