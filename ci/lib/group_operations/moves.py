"""A slot moves between two shards of a strong cluster, and spends their disks or their time."""

import os
import shlex
import time
from collections.abc import Callable
from dataclasses import dataclass

from lib.checks import require
from lib.commands import attempt, run
from lib.group_operations.full_disk import VALUE_BYTES, mount_disks
from lib.group_operations.group import PORTS, Group, Member, Setup
from lib.waiting import Failed, wait_for

# The first shard gets the slots of the first two tags, and the second that of the last.
MOVING, STAYING, OF_TARGET = "{b}", "{c}", "{a}"
MOVING_SLOT = 3300
JOB_TIMEOUT_S = 180


@dataclass(frozen=True)
class Shards:
    source: Group
    target: Group

    def move(self, meanwhile: Callable[[], object] = lambda: None) -> tuple[str, str]:
        """Returns the state in which the job has ended, and its message."""
        primary, deadline = self.source.primary(), time.monotonic() + JOB_TIMEOUT_S
        target_id = self.target.primary().call("CLUSTER", "MYID")
        primary.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", MOVING_SLOT, MOVING_SLOT, "NODE", target_id)
        while time.monotonic() < deadline:
            words = primary.call("CLUSTER", "GETSLOTMIGRATIONS")[0]
            job = dict(zip(words[::2], words[1::2], strict=True))
            if job[b"state"] in (b"success", b"failed"):
                return job[b"state"].decode(), job[b"message"].decode()
            meanwhile()
            time.sleep(0.01)
        raise Failed(f"the move has not ended within {JOB_TIMEOUT_S} s")

    def epochs(self) -> list[int]:
        return [group.primary().figure("epoch") for group in (self.source, self.target)]


def start_shard(setup: Setup, name: str, ports: list[int], disk_mb: int | None, *more: str) -> Group:
    homes = [setup.home / f"member-{port}" for port in ports]
    if disk_mb:
        mount_disks(setup, homes, disk_mb)
    options = ["--appendonly", "yes", "--cluster-enabled", "yes", "--group", name, *(f"127.0.0.1:{port}" for port in ports)]
    members = []
    for port, home in zip(ports, homes, strict=True):
        members.append(Member(f"member {port}", shlex.quote(setup.ours), str(home), *options, *more, port=port))
        setup.stack.callback(members[-1].kill)
    return Group(members)


def start_shards(setup: Setup, source_disk_mb: int | None = None, target_disk_mb: int | None = None) -> Shards:
    other_ports = [port + len(PORTS) for port in PORTS]
    shards = Shards(start_shard(setup, "one", PORTS, source_disk_mb), start_shard(setup, "two", other_ports, target_disk_mb))
    shards.source.wait_until_caught_up()
    shards.target.wait_until_caught_up()
    run(setup.ours, "cluster", "create", f"127.0.0.1:{PORTS[0]}", f"127.0.0.1:{other_ports[0]}")
    return shards


def fill(group: Group, tag: str, megabytes: int) -> None:
    """With values that cannot be compressed."""
    for number in range(megabytes * 1_000_000 // VALUE_BYTES):
        group.call("SET", f"{tag}{number}", os.urandom(VALUE_BYTES))


def small_target(setup: Setup, megabytes: int) -> str:
    shards = start_shards(setup, target_disk_mb=60)
    fill(shards.target, OF_TARGET, 15)
    fill(shards.source, MOVING, megabytes)
    plan = attempt(setup.ours, "rebalance", f"127.0.0.1:{PORTS[0]}", "--drain", f"127.0.0.1:{PORTS[0]}")
    require(plan.returncode != 0 and "disks" in plan.stderr, f"rebalance does not refuse: {plan.stdout} {plan.stderr}")
    state, message = shards.move()
    require(state == "failed" and "disks of the target" in message, f"the move ends as {state}: {message}")
    wait_for("the target has rewritten its AOF", lambda: all(it.number("aof_current_size") < 25e6 for it in shards.target.members))
    fill(shards.target, OF_TARGET, 5)
    return message


def small_source(setup: Setup) -> str:
    shards = start_shards(setup, source_disk_mb=40)
    fill(shards.source, MOVING, 4)
    shards.source.call("CONFIG", "SET", "slot-migration-max-bytes-per-second", 150_000)
    epochs = shards.epochs()

    def overwrite() -> None:
        shards.source.call("SET", STAYING, os.urandom(VALUE_BYTES))
        time.sleep(0.04)

    state, message = shards.move(overwrite)
    for _ in range(100):
        overwrite()
    require(shards.epochs() == epochs, "a shard has failed over")
    require(state == "success" or "needs a rewrite" in message, f"the move ends as {state}: {message}")
    return f"no write was refused. {message}"


def costly_changes(setup: Setup) -> str:
    shards, waits_s = start_shards(setup), [0.0]
    for name in "xy":
        shards.source.call("ZADD", f"{MOVING}{name}", *(word for it in range(20_000) for word in (it, f"{name}{it}")))
    fill(shards.source, MOVING, 2)
    shards.source.call("CONFIG", "SET", "slot-migration-max-bytes-per-second", 150_000)
    epochs = shards.epochs()

    def keep_busy() -> None:
        # After the handoff it gets MOVED.
        shards.source.request("ZUNIONSTORE", f"{MOVING}sum", 2, f"{MOVING}x", f"{MOVING}y")
        began = time.monotonic()
        shards.target.call("PING")
        waits_s.append(time.monotonic() - began)

    state, message = shards.move(keep_busy)
    require(state == "success", f"the move ends as {state}: {message}")
    require(shards.epochs() == epochs, "a shard has failed over")
    return f"{len(waits_s)} unions; a PING at the target has taken at most {max(waits_s) * 1000:.0f} ms"


def large_filter(setup: Setup) -> str:
    shards = start_shards(setup)
    shards.source.call("BF.RESERVE", MOVING, 0.01, 542_000_000, "NONSCALING")
    for first in range(0, 500_000, 5000):
        shards.source.call("BF.MADD", MOVING, *range(first, first + 5000))
    epochs, size = shards.epochs(), shards.source.call("MEMORY", "USAGE", MOVING)
    state, message = shards.move()
    require(state == "success", f"the move ends as {state}: {message}")
    require(shards.epochs() == epochs, "a shard has failed over")
    require(shards.target.call("BF.EXISTS", MOVING, 7) == 1, "the target lacks an item")
    return f"{size / 1e6:.0f} MB have moved without a failover"
