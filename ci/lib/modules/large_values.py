"""Two parts of costs.py: a small change of a large string, and the memory for saving one large value of a module's type."""

import random
import time
from contextlib import suppress
from pathlib import Path

from lib.checks import expect, require
from lib.modules.catalog import build
from lib.servers import Server
from lib.topologies.site import Site
from lib.usage import cpu_s

MB = 1 << 20
STRING_LENGTH = 16 * MB
CHANGES_TIME_S = 1
VALUE_MB = 256
# The lengths of the strings in which the module saves its value. 0 stands for the whole value.
PIECES = {"in pieces of 1 KB": 1024, "in one piece": 0}
SAMPLE_PERIOD_S = 0.002


def string_change(site: Site, scale: float) -> dict[str, float]:
    """One client sends one request at a time. The first change may copy the string, so it is left out."""
    server, changes = site.start("server", *build(site, "large").options()), 0
    server.call("SET", "k", random.randbytes(STRING_LENGTH))
    server.call("LARGE.BUMP", "k", 0, -1)
    before_s, end = cpu_s(server.process.pid), time.monotonic() + CHANGES_TIME_S * scale
    while changes < 10 or time.monotonic() < end:
        expect("the length", server.call("LARGE.BUMP", "k", 0, -1), STRING_LENGTH)
        changes += 1
    return {"CPU µs, StringDMA, two bytes of 16 MB": (cpu_s(server.process.pid) - before_s) / changes * 1e6}


def proportional_bytes(pid: int) -> int:
    """The PSS, in which a page that a child shares with its parent counts half for each. It is 0 once the process has ended."""
    with suppress(FileNotFoundError, ProcessLookupError):
        lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
        return sum(int(line.split()[1]) * 1024 for line in lines if line.startswith("Pss:"))
    return 0


def peak_of_save(server: Server) -> int:
    """The parent is read first, so that no page counts twice when the child ends."""
    pid, samples = server.process.pid, []
    server.call("BGSAVE")
    while server.is_saving():
        children = map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        samples.append(sum(map(proportional_bytes, [pid, *children])))
        time.sleep(SAMPLE_PERIOD_S)
    expect("the status of the save", server.info("rdb_last_bgsave_status"), "ok")
    require(samples, "the save has ended before its memory was read")
    return max(samples)


def value_save(site: Site, scale: float) -> dict[str, float]:
    module, size_mb, figures = build(site, "large").with_arguments("typed"), max(round(VALUE_MB * scale), 64), {}
    for shape, piece_length in PIECES.items():
        server = site.start(f"server-{piece_length}", *module.options())
        server.call("LARGE.CREATE", "k", size_mb * MB, piece_length or size_mb * MB)
        figures[f"memory MB, peak of a save, {size_mb} MB {shape}"] = peak_of_save(server) / 1e6
        server.kill()
    return figures
