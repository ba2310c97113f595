"""Seconds for a start from an RDB file, and for a full resync. No process is pinned, so a server can load on all cores."""

import os
import tempfile
import time
from pathlib import Path

from lib.mixed_load.deployment import REPLICA_OPTIONS
from lib.performance.figures import Setup, Table, transposed
from lib.rounds import medians_in_turns
from lib.servers import Server
from lib.topologies.site import PROMPT_RESYNCS, temporary_site
from lib.waiting import wait_for

KEYS = 10_000_000
VALUE_BYTES = 32
TIMEOUT_S = 600


class Loading(Server):
    START_TIMEOUT_S = TIMEOUT_S


def measure(setup: Setup) -> list[Table]:
    keys = setup.scaled(KEYS)
    with tempfile.TemporaryDirectory() as folder:
        file = write_snapshot(setup.first_build, Path(folder, "data"), keys)
        figures = medians_in_turns(setup.commands, setup.rounds, lambda title, _: one_round(setup.commands[title], file, keys))
    return [setup.comparison(f"seconds with {keys:,} keys", transposed(figures))]


def write_snapshot(program: str, home: Path, keys: int) -> Path:
    """Returns the RDB file, which is in `home`."""
    with temporary_site(program) as site:
        home.mkdir(parents=True)
        connection = site.start("maker", "--dir", str(home), "--enable-debug-command", "yes").connect(TIMEOUT_S)
        connection.call("DEBUG", "POPULATE", keys, "key", VALUE_BYTES)
        connection.call("SAVE")
    return home / "dump.rdb"


def one_round(command: str, file: Path, keys: int) -> dict[str, float]:
    with temporary_site(command) as site:
        (site.home / "primary").mkdir()
        os.link(file, site.home / "primary" / file.name)
        start = time.monotonic()
        primary = site.start_as(Loading, "primary", *PROMPT_RESYNCS)
        return {
            "a start from an RDB file": time_of_serving(primary, keys) - start,
            "a full resync through the replica's disk": resync_s(primary, command, keys),
            "a full resync with `swapdb`": resync_s(primary, command, keys, *REPLICA_OPTIONS),
        }


def resync_s(primary: Server, command: str, keys: int, *options: str) -> float:
    with temporary_site(command) as site:
        replica = site.start("replica", *options)
        start = time.monotonic()
        replica.follow(primary.port)
        return time_of_serving(replica, keys) - start


def time_of_serving(server: Server, keys: int) -> float:
    wait_for(f"{server.name} has {keys} keys", lambda: server.serves() and server.call("DBSIZE") == keys, TIMEOUT_S)
    return time.monotonic()
