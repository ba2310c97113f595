"""The child process that makes snapshots for a typed module is killed, or loses its parent."""

import os
import signal
from pathlib import Path
from typing import Any

from lib.cases import Setup
from lib.checks import expect, require
from lib.modules.catalog import build_fixture, start
from lib.modules.persistence import AOF, STATUS_FIELDS, snapshot, wait_for_snapshots
from lib.servers import in_step
from lib.waiting import wait_for

PLAIN_KEYS = 2000


class HeldSaves:
    """A server with a saved RDB file. Its further snapshots stop at the module's value until they are released."""

    def __init__(self, setup: Setup, *options: str) -> None:
        self.hold = setup.home / "hold"
        self.module = build_fixture(setup, f'-DHOLD="{self.hold}"').with_arguments("typed")
        self.server = start(setup, "server", self.module, *options)
        self.server.call("MSET", *(word for key in range(PLAIN_KEYS) for word in (key, os.urandom(1000))))
        snapshot(self.server)
        self.server.call("FIXTURE.CREATE", "held")
        self.hold.touch()
        setup.stack.callback(self.hold.unlink, missing_ok=True)

    def child(self) -> int:
        pid: Any = wait_for("a snapshot reaches the module's value", lambda: int(self.hold.read_text() or 0))
        require(pid != self.server.process.pid, "the server itself makes the snapshot")
        return int(pid)

    def kill_child(self) -> None:
        os.kill(self.child(), signal.SIGKILL)
        self.hold.unlink()

    def keys_after_restart(self) -> int:
        self.server.kill()
        self.server.start()
        return int(self.server.call("DBSIZE"))


def fail_snapshot(saves: HeldSaves, command: str) -> None:
    saves.server.call(command)
    saves.kill_child()
    wait_for_snapshots(saves.server)
    expect(f"the status of {command}", saves.server.info(STATUS_FIELDS[command]), "err")


def killed_save(setup: Setup) -> str:
    saves = HeldSaves(setup)
    file = Path(saves.server.home, "dump.rdb")
    before = file.read_bytes()
    fail_snapshot(saves, "BGSAVE")
    require(file.read_bytes() == before, "the failed save has changed dump.rdb")
    require(saves.server.number("rdb_changes_since_last_save"), "the last write counts as saved")
    wait_for("the unfinished file is removed", lambda: not list(file.parent.glob("temp*")))
    snapshot(saves.server)
    expect("the keys after the next save", saves.keys_after_restart(), PLAIN_KEYS + 1)
    return "the save fails, the old file stays, and the next save works"


def killed_rewrite(setup: Setup) -> str:
    saves = HeldSaves(setup, *AOF)
    fail_snapshot(saves, "BGREWRITEAOF")
    saves.server.call("FIXTURE.CREATE", "later")
    expect("the keys after a restart", saves.keys_after_restart(), PLAIN_KEYS + 2)
    return "the rewrite fails, and the AOF keeps all writes"


def killed_resync(setup: Setup) -> str:
    saves = HeldSaves(setup)
    replica = start(setup, "replica", saves.module)
    replica.follow(saves.server.port)
    saves.kill_child()
    in_step(saves.server, replica)
    expect("the replica's keys, and the full resyncs", [replica.call("DBSIZE"), saves.server.number("sync_full")], [PLAIN_KEYS + 1, 2])
    return "the replica gets a second snapshot"


def has_ended(pid: int) -> bool:
    try:
        return "\nState:\tZ" in Path(f"/proc/{pid}/status").read_text()
    except FileNotFoundError:
        return True


def killed_parent(setup: Setup) -> str:
    saves = HeldSaves(setup)
    saves.server.call("BGSAVE")
    child = saves.child()
    saves.server.process.kill()
    wait_for("the child ends with its parent", lambda: has_ended(child))
    expect("the keys of the last complete save", saves.keys_after_restart(), PLAIN_KEYS)
    return "the child ends too, and the old file loads"
