"""A release becomes the active-active region eu. Its peer us is a single server, in a pod that the chart does not make.

No Service runs here, so the peer dials the pods' host names.
"""

import copy
from collections.abc import Callable
from contextlib import closing
from typing import Any

from lib.checks import expect, expect_in
from lib.namespaces import SUBNET
from lib.package_tests.api_server import APPS
from lib.package_tests.case import Case, eventually
from lib.package_tests.kubelet import Pod
from lib.package_tests.pods import (
    first_start,
    primary_crashes,
    primary_is_deleted,
    run_steps,
)
from lib.package_tests.release import Release

# The last part of the peer's address. The release's pods count up from 2.
PEER_NUMBER = 250
PEER_IP = f"{SUBNET}.{PEER_NUMBER}"
# With this timeout, a primary waits for a stopped peer for longer than the test does.
VALUES = {"region": {"name": "eu", "peers": {"us": [f"{PEER_IP}:6379"]}}, "config": "region-peer-timeout 600"}


class Peer:
    """Its methods with a release are steps."""

    pod: Pod

    def start(self, release: Release) -> None:
        template = copy.deepcopy(release.pods()[0].template)
        addresses = " ".join(f"{pod.host}:6379" for pod in release.pods())
        options = f'--dir /data --region us --region-peer eu {addresses} --requirepass "$REDISCLI_AUTH" --masterauth "$REDISCLI_AUTH"'
        template["spec"]["containers"] = [template["spec"]["containers"][0] | {"command": ["bash", "-c", f"exec seawall {options}"]}]
        self.pod = Pod(release.kubelet, "us", template, PEER_NUMBER)
        self.pod.start(release.kubelet.image)

    def peer_joins(self, release: Release) -> None:
        self.start(release)
        writes_cross(release)

    def all_volumes_are_lost(self, release: Release) -> None:
        """While the new primary waits for its peer, it must pass the probes that would restart it, and fail the other."""
        before = ask_peer(release, "GET", "from-us")
        self.pod.signal("STOP")
        release.kubelet.lose_volumes(*release.kubelet.pods.values())
        release.kubelet.create_missing()
        waiting = eventually("a primary catches up", lambda: [pod for pod in release.pods() if is_catching_up(release, pod)])
        expect_in("the first probe that fails", str(waiting[0].readiness()), "readinessProbe")
        self.pod.signal("CONT")
        release.kubelet.wait_until_ready()
        expect("the first read", release.ask(release.primary(), "GET", "from-us"), before)


def is_catching_up(release: Release, pod: Pod) -> bool:
    return b"region_catching_up:1" in release.ask(pod, "INFO", "regions")


def ask_peer(release: Release, *words: object) -> Any:
    with closing(release.log_in(PEER_IP, ("us", 6379), release.password)) as connection:
        return connection.call(*words)


def writes_cross(release: Release) -> None:
    eventually("the peer has the release's writes", lambda: release.ask(release.primary(), "REGION", "WAIT", 1, 1000) == 1)
    count = eventually("the peer takes a write", lambda: ask_peer(release, "INCR", "from-us"))
    eventually("the release has the peer's write", lambda: release.ask(release.primary(), "GET", "from-us") == b"%d" % count)
    for writer in release.load.writers:
        stored = set(map(int, ask_peer(release, "SMEMBERS", writer.key)))
        expect("the acknowledged writes that the peer lacks", set(writer.acknowledged) - stored, set())


def region_is_turned_on(release: Release) -> None:
    if release.is_strong:
        with release.load:
            release.upgrade(**VALUES)
    else:
        release.api.send("DELETE", f"{APPS}/statefulsets")
        release.kubelet.reconcile()
        release.upgrade(**VALUES)


def region_of(mode: str) -> Callable[[Case], str]:
    peer = Peer()
    steps = [first_start, region_is_turned_on, peer.peer_joins, primary_is_deleted, primary_crashes, writes_cross, peer.all_volumes_are_lost, writes_cross]
    return lambda case: run_steps(Release(case, mode), steps)
