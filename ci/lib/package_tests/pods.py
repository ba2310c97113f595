"""The pods of each mode, through what happens to them in Kubernetes. After each step no acknowledged write may be missing.

Only strong mode promises that after a crash. In the other modes, the replicas have all writes before one.
"""

import itertools
import time
from collections import Counter
from collections.abc import Callable, Sequence

from lib.checks import expect, expect_in
from lib.package_tests.case import Case, eventually
from lib.package_tests.kubelet import Pod
from lib.package_tests.name_server import LONG_CACHE_S, SHORT_CACHE_S
from lib.package_tests.release import Release

# A pod that is late by this time has been taken for failed, in each mode.
LATE_S = 25

# ---- What happens in every mode.


def first_start(release: Release) -> None:
    with release.load:
        expect("the primaries", sum(release.ask(pod, "ROLE")[0] == b"master" for pod in release.pods()), 3 if release.has_shards else 1)


def primary_crashes(release: Release) -> None:
    """Its pod comes back only after the failover."""
    old = release.primary()
    release.kubelet.crash(old)
    with release.load:
        release.replace()
    expect(f"the role of {old.name}", release.ask(release.kubelet.pods[old.name], "ROLE")[0], b"slave")


def primary_is_deleted(release: Release) -> None:
    with release.load:
        old = release.primary()
        release.kubelet.delete(old)
        release.replace()
    expect("whether the role was handed over", release.primary().name != old.name, True)


def primary_loses_its_volume(release: Release) -> None:
    """Its pod is back, empty, before any other has noticed."""
    release.kubelet.lose_volumes(release.primary(), *release.pods("sentinel")[:1])
    release.kubelet.create_missing()
    with release.load:
        release.kubelet.wait_until_ready()


def all_pods_crash(release: Release) -> None:
    """Half of them come back with the address that another one had."""
    pods = list(release.kubelet.pods.values())
    numbers = [release.kubelet.pods[name].number for name in release.kubelet.wanted()]
    release.kubelet.crash(*pods)
    release.kubelet.create_missing(numbers[1 : len(pods) // 2 + 1])
    with release.load:
        release.kubelet.wait_until_ready()


def all_pods_are_deleted(release: Release) -> None:
    release.kubelet.names.cache_s = LONG_CACHE_S
    with release.load:
        release.kubelet.replace_all()
        release.kubelet.wait_until_ready()


def password_is_changed(release: Release) -> None:
    release.password += " 2"
    release.api.set_secret("own", {"password": release.password})
    all_pods_are_deleted(release)


def leave_primaries_alone(release: Release) -> list[Pod]:
    """Deletes the other pods. Except in strong mode, the primaries then get writes that no replica has."""
    primaries = [pod for pod in release.pods() if release.ask(pod, "ROLE")[0] == b"master"]
    release.kubelet.delete(*(pod for pod in release.kubelet.pods.values() if pod not in primaries))
    if not release.is_strong:
        release.load.advance()
    return primaries


def primary_crashes_last(release: Release) -> None:
    """Its AOF has all writes, since its machine goes on running."""
    with release.load:
        release.kubelet.crash(*leave_primaries_alone(release))
        release.replace()


def primary_stops_last_and_is_found_last(release: Release) -> None:
    """All pods are deleted, but their nodes do not act at the same moment."""
    kubelet, primary = release.kubelet, release.primary()
    with release.load:
        kubelet.delete(*leave_primaries_alone(release))
        kubelet.create_missing(but=primary.name)
        time.sleep(LATE_S)
        kubelet.names.cache_s = LONG_CACHE_S
        kubelet.names.cache.clear()
        expect("the primary's address, which stays in the cache", kubelet.names.look_up(primary.host), None)
        release.replace()


def primary_returns_unseen(release: Release) -> None:
    """Its new pod runs at once, but the others look for it at its old address, and fail over. Clients find it meanwhile."""
    kubelet, primary = release.kubelet, release.primary()
    kubelet.names.cache_s = LONG_CACHE_S
    kubelet.names.cache.clear()
    kubelet.names.look_up(primary.host)
    kubelet.crash(primary)
    kubelet.create_missing()
    with release.load:
        kubelet.wait_until_ready()


def rolling_update(release: Release) -> None:
    release.kubelet.names.cache_s = LONG_CACHE_S
    with release.load:
        release.upgrade(config="maxclients 1234", resources={"limits": {"memory": "1Gi"}}, podAnnotations={"restart": "1"})
    for pod in release.pods():
        expect("maxclients", release.ask(pod, "CONFIG", "GET", "maxclients")[1], b"1234")
        expect("maxmemory", int(release.ask(pod, "CONFIG", "GET", "maxmemory")[1]), (60 << 30) // 100)


def follower_and_primary_miss_each_other(release: Release) -> None:
    """As in an update that has just replaced both. If the follower were ready, the third member would be stopped."""
    names, primary = release.kubelet.names, release.primary()
    follower = next(pod for pod in release.pods() if pod is not primary)
    names.cache = {pod.host: (None, time.monotonic() + LONG_CACHE_S) for pod in (primary, follower)}
    release.kubelet.delete(follower)
    release.replace()
    expect_in("INFO of the ready pod", release.ask(follower, "INFO").decode(), "group_state:follower")


# ---- Scaling, as the manual says.


def scale_group(release: Release) -> None:
    with release.load:
        release.upgrade(group={"members": 5})
        wait_for_voters(release, 5)
        for pod in release.pods()[:2:-1]:
            voters = count_voters(release)
            release.ask(pod, "GROUP", "LEAVE")
            wait_for_voters(release, voters - 1)
        release.upgrade(group={"members": 3}, allowScaleDown=True)


def count_voters(release: Release) -> int:
    return int(release.ask(release.primary(), "GROUP", "INFO").count(b"voter=yes"))


def wait_for_voters(release: Release, count: int) -> None:
    eventually(f"the group has {count} voters", lambda: count_voters(release) == count)


def scale_sentinel(release: Release) -> None:
    with release.load:
        release.upgrade(sentinel={"servers": 4, "sentinels": 5})
    for pod in release.pods("sentinel"):
        fields = release.ask(pod, "SENTINEL", "MASTER", "main", port=26379)
        expect(f"the quorum of {pod.name}", fields[fields.index(b"quorum") + 1], b"3")
    release.wait_for_replicas()
    gone = release.pods("sentinel")[3:]
    with release.load:
        release.upgrade(sentinel={"servers": 4, "sentinels": 3}, allowScaleDown=True)
        for pod, other in itertools.product(release.pods("sentinel"), gone):
            release.ask(pod, "SENTINEL", "FORGET", "main", other.host, 26379, port=26379)


def shard_is_added(release: Release) -> None:
    before = release.pods()
    with release.load:
        release.upgrade(cluster={"shards": 4})
    expect("whether the other pods were left alone", release.pods()[: len(before)] == before, True)
    expect_shards(release, 4)


def drain_fails(release: Release) -> None:
    """The targets have no room. The pods must stay."""
    before = release.pods()
    set_maxmemory(release, 1)
    expect_in("the error of helm", release.api.refusal("seawall", {**release.values, "cluster": {"shards": 3}}), "pre-upgrade")
    set_maxmemory(release, 0)
    release.kubelet.reconcile()
    expect("whether the pods were left alone", release.pods() == before, True)


def set_maxmemory(release: Release, size_bytes: int) -> None:
    for pod in release.pods():
        release.ask(pod, "CONFIG", "SET", "maxmemory", size_bytes)


def shards_are_removed(release: Release) -> None:
    fewest = 1 if release.is_strong else 3
    with release.load:
        release.upgrade(cluster={"shards": fewest})
    expect_shards(release, fewest)


def old_volumes_return_during_an_update(release: Release) -> None:
    with release.load:
        release.upgrade(cluster={"shards": 4}, podAnnotations={"restart": "2"})
    expect_shards(release, 4)


def growth_is_rolled_back(release: Release) -> None:
    with release.load:
        done = release.api.helm("rollback", "seawall", "--timeout=20m")
        expect(f"the status of helm rollback ({done.stderr})", done.returncode, 0)
    expect_shards(release, 1 if release.is_strong else 3)


def expect_shards(release: Release, count: int) -> None:
    def are_even() -> bool | str:
        slots = Counter[bytes]()
        for first, last, (host, *_), *_ in release.ask(release.pods()[0], "CLUSTER", "SLOTS"):
            slots[host] += last - first + 1
        return (len(slots) == count and min(slots.values()) > 16000 / count) or str(slots)

    expect("the number of StatefulSets", len(release.api.stateful_sets("seawall")), count)
    eventually(f"{count} shards have equal shares of the slots", are_even)
    wait_for_nodes(release)


def wait_for_nodes(release: Release) -> None:
    """Also shows that the nodes of lost volumes are forgotten."""
    pods = release.pods()

    def are_known() -> bool | str:
        counts = [release.ask(pod, "CLUSTER", "NODES").count(b"\n") for pod in pods]
        return set(counts) == {len(pods)} or str(counts)

    eventually(f"each pod knows {len(pods)} nodes", are_known)


STEPS = [
    first_start,
    primary_crashes,
    primary_is_deleted,
    primary_returns_unseen,
    primary_loses_its_volume,
    all_pods_crash,
    all_pods_are_deleted,
    password_is_changed,
    primary_stops_last_and_is_found_last,
    primary_crashes_last,
    rolling_update,
]
# The clients write from the beginning of these to their end.
TIMED = [primary_is_deleted, all_pods_are_deleted, password_is_changed, primary_stops_last_and_is_found_last, rolling_update]
TIMED += [shard_is_added, shards_are_removed]
RESHARDING = [first_start, shard_is_added, drain_fails, shards_are_removed, old_volumes_return_during_an_update, growth_is_rolled_back]
STEPS_OF_MODE = {"group": [follower_and_primary_miss_each_other, scale_group], "sentinel": [scale_sentinel]}


def run_steps(release: Release, steps: Sequence[Callable[[Release], None]]) -> str:
    for step in steps:
        release.kubelet.names.cache_s = SHORT_CACHE_S
        step(release)
        # A second primary loses its writes only when it has become a replica.
        release.wait_for_replicas()
        expect(f"acknowledged writes that are lost after {step.__name__}", release.load.lost(), 0)
        pause = f": at most {release.load.longest_gap_s():.1f} s between two writes" if step in TIMED else ""
        print(f"    {step.__name__.replace('_', ' ')}{pause}", flush=True)
    return f"{release.load.acknowledged()} acknowledged writes, none lost"


def pods_of(mode: str) -> Callable[[Case], str]:
    return lambda case: run_steps(Release(case, mode), [*STEPS, *STEPS_OF_MODE.get(mode, [shard_is_added])])


def shards_of(mode: str) -> Callable[[Case], str]:
    return lambda case: run_steps(Release(case, mode), RESHARDING)
