"""The cases. `__main__` runs this module once for each, as process 1 of new namespaces."""

import os
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from lib.checks import expect
from lib.commands import attempt
from lib.kubernetes import events
from lib.kubernetes.cluster import Kubernetes
from lib.kubernetes.console import console_is_enabled, console_with_tls
from lib.kubernetes.release import Release
from lib.kubernetes.shared import rendered_under_a_quota, upgrade_under_a_quota
from lib.package_tests.case import Case

Event = Callable[[Release], None]


def under_load(mode: str, *steps: Event) -> Callable[[Kubernetes], None]:
    def run(api: Kubernetes) -> None:
        release = Release(api, mode)
        release.helm("install")
        with release.load:
            events.expect_loss_to_be_found(release)
        for event in steps:
            check_event(release, event)

    return run


def check_event(release: Release, event: Event) -> None:
    began, load = time.monotonic(), release.load
    with load:
        event(release)
    lost, name = load.lost(), event.__name__.replace("_", " ")
    print(f"  {name} ({time.monotonic() - began:.0f} s): {lost} of {load.acknowledged()} lost, longest pause {load.longest_gap_s():.1f} s")
    # With Sentinel replication is asynchronous, so a crash may lose the last writes.
    if event is not events.node_fails or release.values["mode"] != "sentinel":
        expect("the acknowledged writes that are lost", lost, 0)


DELETIONS = [events.primary_is_deleted, events.primary_is_deleted_by_force, events.all_pods_are_deleted_by_force]
CASES = {
    "group": under_load("group", *DELETIONS, events.primary_loses_its_volume, events.node_fails),
    "group-rollout": under_load("group", events.image_is_rolled_out, events.node_is_drained),
    "strong-cluster": under_load("strong-cluster", *DELETIONS, events.node_fails),
    "strong-cluster-rollout": under_load("strong-cluster", events.image_is_rolled_out),
    "sentinel": under_load("sentinel", console_is_enabled, events.primary_is_deleted, events.node_fails),
    # After this failover one node has two of the three primaries, and a Cluster does not survive the failure of that node.
    "cluster": under_load("cluster", console_is_enabled, events.primary_is_deleted),
    "console": console_with_tls,
    "upgrade": upgrade_under_a_quota,
    "rendered": rendered_under_a_quota,
}


def run_case(name: str, packages: str, home: str) -> None:
    expect("the process ID, which shows that the namespaces are new", os.getpid(), 1)
    api = Kubernetes(Case(Path(packages), Path(home), ExitStack()))
    try:
        CASES[name](api)
    finally:
        Path(home, "pods.log").write_text(attempt("kubectl", "get", "pods,events", "--output=wide").stdout)


if __name__ == "__main__":
    run_case(*sys.argv[1:])
