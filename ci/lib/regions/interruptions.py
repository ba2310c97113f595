"""Faults in the middle of a merge. The merges of `trial` are too short for its faults to hit them."""

import random
from collections.abc import Callable

from lib.cases import Setup
from lib.checks import expect
from lib.regions.clients import writing
from lib.regions.ledger import Ledger
from lib.regions.mesh import start_proxy
from lib.regions.servers import (
    SMALL_BACKLOG,
    TIMEOUT_S,
    add_peer,
    confirm,
    figure,
    fill,
    send,
    start_region,
    wait_for_state,
    wait_until_equal,
)
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

OLD_KEYS, NEW_KEYS = 2000, 10_000
# About a third of the merge.
STALL_AFTER_BYTES = 400_000
# A restarted server must show what its files have, so it does not wait to catch up.
SETTINGS = ("--appendonly", "yes", "--region-peer-timeout", "0")


class Merge:
    def __init__(self, setup: Setup) -> None:
        self.sender = start_region(setup, "eu", *SETTINGS, *SMALL_BACKLOG)
        self.proxy = start_proxy(setup, self.sender.port)
        self.reader = start_region(setup, "us", *SETTINGS, "--region-peer", "eu", f"127.0.0.1:{self.proxy.port}")
        add_peer(self.sender, self.reader)
        # For its restarts.
        self.sender.options += ["--region-peer", "us", f"127.0.0.1:{self.reader.port}"]

    def fall_behind(self) -> None:
        """The reader misses that the old keys are replaced by new ones."""
        fill(self.sender, OLD_KEYS, "old")
        confirm(self.sender)
        self.proxy.cut(back=False)
        wait_for_state(self.reader, "eu", "connecting")
        send(self.sender, (("DEL", key) for key in self.sender.call("KEYS", "old:*")))
        fill(self.sender, NEW_KEYS, "new")

    def stall_half_way(self) -> None:
        self.proxy.stall_at = self.proxy.passed + STALL_AFTER_BYTES
        self.proxy.mend()
        wait_for("a part of the merge is staged", lambda: self.proxy.stalled and figure(self.reader, "pending_keys"), TIMEOUT_S, POLL_S)

    def expect_keys(self, old: int, new: int) -> None:
        expect("the reader's old and new keys", [len(self.reader.call("KEYS", it)) for it in ("old:*", "new:*")], [old, new])


def restart(server: Server) -> None:
    server.kill()
    server.start()


def rewrite_aof(server: Server) -> None:
    server.call("BGREWRITEAOF")
    wait_for("the AOF is rewritten", lambda: server.number("aof_rewrites") and not server.number("aof_rewrite_in_progress"), pause=POLL_S)


INTERRUPTIONS: dict[str, Callable[[Merge], None]] = {
    "kill-reader": lambda merge: restart(merge.reader),
    "kill-sender": lambda merge: restart(merge.sender),
    "cut": lambda merge: merge.proxy.cut(),
    "rewrite": lambda merge: rewrite_aof(merge.reader),
}


def expect_merge_in_files(merge: Merge, ledger: Ledger) -> None:
    """The sender is down, so that it cannot repair what the reader's files lack."""
    merge.sender.kill()
    restart(merge.reader)
    merge.expect_keys(0, NEW_KEYS)
    expect("the findings at the reader", ledger.findings(merge.reader), {})


def run_interruption(setup: Setup, seed: int, interrupt: Callable[[Merge], None]) -> str:
    merge, ledger = Merge(setup), Ledger()
    with writing([merge.sender, merge.reader], ledger, random.Random(seed)):
        wait_for("writes are confirmed", lambda: len(ledger.deletions.confirmed) >= 10, TIMEOUT_S, POLL_S)
        merge.fall_behind()
        merge.stall_half_way()
        interrupt(merge)
        merge.expect_keys(OLD_KEYS, 0)
        merge.proxy.mend()
        confirm(merge.sender)
    wait_until_equal(merge.sender, merge.reader)
    expect_merge_in_files(merge, ledger)
    return f"seed {seed}, nothing showed before the commit, and all after it and after a restart"
