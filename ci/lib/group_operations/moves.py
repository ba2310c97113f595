"""A slot moves between two shards of a strong cluster, and spends their disks or their time."""

import os
import time
from collections.abc import Callable

from lib.cases import Setup
from lib.checks import require
from lib.commands import attempt
from lib.group_operations.full_disk import VALUE_BYTES, members_on_disks
from lib.topologies.group import Group
from lib.topologies.strong_cluster import StrongCluster, seed_of, start_strong_cluster
from lib.waiting import Failed, wait_for

# The first shard gets the slots of the first two tags, and the second that of the last.
MOVING, STAYING, OF_TARGET = "{b}", "{c}", "{a}"
MOVING_SLOT = 3300
JOB_TIMEOUT_S = 180


def move(cluster: StrongCluster, meanwhile: Callable[[], object] = lambda: None) -> tuple[str, str]:
    """Moves the slot from the first shard to the second. Returns the state in which the job has ended, and its message."""
    source, target = cluster.primaries()
    source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", MOVING_SLOT, MOVING_SLOT, "NODE", target.call("CLUSTER", "MYID"))
    deadline = time.monotonic() + JOB_TIMEOUT_S
    while time.monotonic() < deadline:
        words = source.call("CLUSTER", "GETSLOTMIGRATIONS")[0]
        job = dict(zip(words[::2], words[1::2], strict=True))
        if job[b"state"] in (b"success", b"failed"):
            return job[b"state"].decode(), job[b"message"].decode()
        meanwhile()
        time.sleep(0.01)
    raise Failed(f"the move has not ended within {JOB_TIMEOUT_S} s")


def epochs_of(cluster: StrongCluster) -> list[int]:
    return [primary.figure("epoch") for primary in cluster.primaries()]


def start_shards(setup: Setup, source_disk_mb: int | None = None, target_disk_mb: int | None = None) -> tuple[StrongCluster, Group, Group]:
    """Returns the cluster, the source and the target."""
    cluster = start_strong_cluster(setup, shards=[members_on_disks(setup, source_disk_mb), members_on_disks(setup, target_disk_mb)])
    return cluster, cluster.shards[0], cluster.shards[1]


def fill(group: Group, tag: str, megabytes: int) -> None:
    """With values that cannot be compressed."""
    for number in range(megabytes * 1_000_000 // VALUE_BYTES):
        group.call("SET", f"{tag}{number}", os.urandom(VALUE_BYTES))


def small_target(setup: Setup, megabytes: int) -> str:
    cluster, source, target = start_shards(setup, target_disk_mb=60)
    fill(target, OF_TARGET, 15)
    fill(source, MOVING, megabytes)
    plan = attempt(setup.ours, "rebalance", seed_of(source), "--drain", seed_of(source))
    require(plan.returncode != 0 and "disks" in plan.stderr, f"rebalance does not refuse: {plan.stdout} {plan.stderr}")
    state, message = move(cluster)
    require(state == "failed" and "disks of the target" in message, f"the move ends as {state}: {message}")
    wait_for("the target has rewritten its AOF", lambda: all(it.number("aof_current_size") < 25e6 for it in target.servers))
    fill(target, OF_TARGET, 5)
    return message


def small_source(setup: Setup) -> str:
    cluster, source, _ = start_shards(setup, source_disk_mb=40)
    fill(source, MOVING, 4)
    source.call("CONFIG", "SET", "slot-migration-max-bytes-per-second", 150_000)
    epochs = epochs_of(cluster)

    def overwrite() -> None:
        source.call("SET", STAYING, os.urandom(VALUE_BYTES))
        time.sleep(0.04)

    state, message = move(cluster, overwrite)
    for _ in range(100):
        overwrite()
    require(epochs_of(cluster) == epochs, "a shard has failed over")
    require(state == "success" or "needs a rewrite" in message, f"the move ends as {state}: {message}")
    return f"no write was refused. {message}"


def costly_changes(setup: Setup) -> str:
    cluster, source, target = start_shards(setup)
    waits_s = [0.0]
    for name in "xy":
        source.call("ZADD", f"{MOVING}{name}", *(word for it in range(20_000) for word in (it, f"{name}{it}")))
    fill(source, MOVING, 2)
    source.call("CONFIG", "SET", "slot-migration-max-bytes-per-second", 150_000)
    epochs = epochs_of(cluster)

    def keep_busy() -> None:
        # After the handoff it gets MOVED.
        source.request("ZUNIONSTORE", f"{MOVING}sum", 2, f"{MOVING}x", f"{MOVING}y")
        began = time.monotonic()
        target.call("PING")
        waits_s.append(time.monotonic() - began)

    state, message = move(cluster, keep_busy)
    require(state == "success", f"the move ends as {state}: {message}")
    require(epochs_of(cluster) == epochs, "a shard has failed over")
    return f"{len(waits_s)} unions; a PING at the target has taken at most {max(waits_s) * 1000:.0f} ms"


def large_filter(setup: Setup) -> str:
    cluster, source, target = start_shards(setup)
    source.call("BF.RESERVE", MOVING, 0.01, 542_000_000, "NONSCALING")
    for first in range(0, 500_000, 5000):
        source.call("BF.MADD", MOVING, *range(first, first + 5000))
    epochs, size = epochs_of(cluster), source.call("MEMORY", "USAGE", MOVING)
    state, message = move(cluster)
    require(state == "success", f"the move ends as {state}: {message}")
    require(epochs_of(cluster) == epochs, "a shard has failed over")
    require(target.call("BF.EXISTS", MOVING, 7) == 1, "the target lacks an item")
    return f"{size / 1e6:.0f} MB have moved without a failover"
