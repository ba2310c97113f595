"""Modules' values go between Seawall and Redis in files, payloads and replication, and survive kill -9."""

import shutil
from collections.abc import Callable
from dataclasses import dataclass

from lib.cases import Setup
from lib.checks import expect, require
from lib.commands import run
from lib.modules.catalog import peer_program, start
from lib.modules.datasets import Dataset
from lib.servers import Server, in_step
from lib.waiting import POLL_S, wait_for

AOF = ("--appendonly", "yes", "--appendfsync", "always")
STATUS_FIELDS = {"BGSAVE": "rdb_last_bgsave_status", "BGREWRITEAOF": "aof_last_bgrewrite_status"}


def wait_for_snapshots(server: Server) -> None:
    wait_for(f"{server.name} has no snapshot under way", lambda: not server.is_saving(), 120, POLL_S)


def snapshot(server: Server, command: str = "BGSAVE") -> None:
    wait_for_snapshots(server)
    server.call(command)
    wait_for_snapshots(server)
    expect(f"the status of {command} at {server.name}", server.info(STATUS_FIELDS[command]), "ok")


def keys_of(server: Server) -> list[bytes]:
    """FalkorDB writes its streams of statistics at each node, and at times of its own."""
    return sorted(key for key in server.call("KEYS", "*") if not key.startswith(b"telemetry{"))


@dataclass
class Transfer:
    """Data that go from one program to another."""

    setup: Setup
    data: Dataset
    name: str
    source_program: str
    target_program: str
    parts: int = 0

    def source(self, *options: str) -> Server:
        server = start(self.setup, f"{self.name}-source", self.data.module, *options, program=self.source_program)
        self.write(server)
        return server

    def target(self, *options: str, files_of: Server | None = None) -> Server:
        name = f"{self.name}-target-{self.parts}"
        if files_of:
            shutil.copytree(files_of.home, self.setup.home / name)
        return start(self.setup, name, self.data.module, *options, program=self.target_program)

    def write(self, server: Server) -> None:
        self.data.write(server, self.parts)
        self.parts += 1

    def contents(self, server: Server) -> object:
        require(keys := keys_of(server), f"{server.name} has no key")
        return keys, self.data.read(server)

    def expect_same(self, source: Server, target: Server, after: str) -> None:
        expect(f"the data of {target.name} after {after}", self.contents(target), self.contents(source))


def rdb(transfer: Transfer) -> str:
    source = transfer.source()
    for save in (snapshot, lambda server: server.call("SAVE")):
        transfer.write(source)
        save(source)
        transfer.expect_same(source, transfer.target(files_of=source), "a load")
    transfer.write(source)
    expected = transfer.contents(source)
    source.shut_down("SAVE")
    expect(f"{transfer.name}: the data after SHUTDOWN", transfer.contents(transfer.target(files_of=source)), expected)
    return "the files of BGSAVE, SAVE and SHUTDOWN"


def aof(transfer: Transfer) -> str:
    source = transfer.source(*AOF)
    transfer.write(source)
    snapshot(source, "BGREWRITEAOF")
    transfer.write(source)
    expected = transfer.contents(source)
    source.kill()
    target = transfer.target(*AOF, files_of=source)
    source.start()
    for server in (source, target):
        expect(f"the data of {server.name} after kill -9", transfer.contents(server), expected)
    return "a base and later commands, after kill -9"


def payloads(transfer: Transfer) -> str:
    source, target = transfer.source(), transfer.target()
    for key in keys_of(source):
        target.call("RESTORE", key, 0, source.call("DUMP", key))
    transfer.expect_same(source, target, "RESTORE")
    target.call("FLUSHALL")
    source.call("MIGRATE", "127.0.0.1", target.port, "", 0, 60_000, "COPY", "KEYS", *keys_of(source))
    transfer.expect_same(source, target, "MIGRATE")
    return "DUMP with RESTORE, and MIGRATE"


def replication(transfer: Transfer) -> str:
    """The replica has older values under the same names, which a module may confuse with the new ones."""
    primary, replica = transfer.source(), transfer.target()
    transfer.data.write(replica, 0)
    transfer.write(primary)
    replica.follow(primary.port)
    for stage in ("a full resync", "more writes", "a partial resync"):
        in_step(primary, replica)
        transfer.expect_same(primary, replica, stage)
        if stage == "more writes":
            primary.call("CLIENT", "KILL", "TYPE", "replica")
        transfer.write(primary)
    expect(f"full and partial resyncs at {primary.name}", [primary.number("sync_full"), primary.number("sync_partial_ok")], [1, 1])
    return "a full resync, commands and a partial resync"


WAYS = {"rdb": rdb, "aof": aof, "dump": payloads, "replication": replication}


def both_directions(setup: Setup, way: Callable[[Transfer], str], data: Dataset) -> str:
    way(Transfer(setup, data, "to-redis", setup.ours, peer_program()))
    return way(Transfer(setup, data, "from-redis", peer_program(), setup.ours)) + ", in both directions"


def backup_and_restore(setup: Setup, data: Dataset) -> str:
    transfer = Transfer(setup, data, "backup", setup.ours, setup.ours)
    source = transfer.source()
    transfer.write(source)
    run(setup.ours, "backup", f"127.0.0.1:{source.port}", setup.home / "backup")
    run(setup.ours, "restore", setup.home / "backup", "--to", setup.home / "restored")
    run(setup.ours, "--check-rdb", setup.home / "restored/dump.rdb")
    transfer.expect_same(source, start(setup, "restored", data.module), "a restore")
    return "backup, restore --to and --check-rdb carry the values"


def copy(setup: Setup, data: Dataset) -> str:
    transfer = Transfer(setup, data, "copy", peer_program(), setup.ours)
    source, target = transfer.source(), transfer.target()
    run(setup.ours, "copy", f"127.0.0.1:{source.port}", f"127.0.0.1:{target.port}")
    transfer.expect_same(source, target, "a copy")
    return "seawall copy carries the values from Redis"
