"""Seconds for a start from an RDB file, and for a full resync. No process is pinned, so a server can load on all cores."""

import os
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from lib.group_scale.group import write_snapshot
from lib.mixed_load.deployment import REPLICA_OPTIONS
from lib.performance.figures import Setup, Table, transposed
from lib.rounds import medians_in_turns
from lib.servers import Server
from lib.waiting import wait_for

KEYS = 10_000_000
TIMEOUT_S = 600


class Loading(Server):
    START_TIMEOUT_S = TIMEOUT_S


def measure(setup: Setup) -> list[Table]:
    keys = setup.scaled(KEYS)
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "data", "dump.rdb")
        write_snapshot(setup.first_build, file.parent, keys)
        figures = medians_in_turns(setup.commands, setup.rounds, lambda title, _: one_round(title, setup.commands[title], file, keys))
    return [setup.comparison(f"seconds with {keys:,} keys", transposed(figures))]


def one_round(title: str, command: str, file: Path, keys: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        os.mkdir(home := f"{folder}/primary")
        os.link(file, Path(home, file.name))
        start = time.monotonic()
        primary = Loading(title, command, home, "--repl-diskless-sync-delay", "0")
        stack.callback(primary.kill)
        return {
            "a start from an RDB file": time_of_serving(primary, keys) - start,
            "a full resync through the replica's disk": resync_s(primary, command, keys),
            "a full resync with `swapdb`": resync_s(primary, command, keys, *REPLICA_OPTIONS),
        }


def resync_s(primary: Server, command: str, keys: int, *options: str) -> float:
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        replica = Server(f"the replica of {primary.name}", command, f"{folder}/replica", *options)
        stack.callback(replica.kill)
        start = time.monotonic()
        replica.follow(primary.port)
        return time_of_serving(replica, keys) - start


def time_of_serving(server: Server, keys: int) -> float:
    wait_for(f"{server.name} has {keys} keys", lambda: server.serves() and server.call("DBSIZE") == keys, TIMEOUT_S)
    return time.monotonic()
