"""What happens to a release while its clients write."""

import socket
from contextlib import closing

from lib.checks import expect
from lib.kubernetes.cluster import TIMEOUT_S, eventually, kubectl
from lib.kubernetes.images import NEXT
from lib.kubernetes.release import SERVERS, Release
from lib.package_tests.api_server import NAMESPACE

# Kubernetes then starts the new pod without waiting for the old one to stop, on the same volume.
FORCE = ["--force", "--grace-period=0"]


def delete(release: Release, *words: str) -> None:
    kubectl("delete", *words, f"--timeout={TIMEOUT_S}s")
    release.wait_until_ready()


def expect_failover(release: Release, old: str) -> None:
    expect(f"whether {old} is still the primary", release.primary() == old, False)


def primary_is_deleted(release: Release) -> None:
    delete(release, "pod", old := release.primary())
    expect_failover(release, old)
    # A ready pod may be the next primary, so clients must find it. With Sentinel no container `join` waits for that.
    if release.values["mode"] != "sentinel":
        address = socket.gethostbyname(f"{old}.seawall-pods.{NAMESPACE}.svc.cluster.local")
        expect(f"the address of {old} in the DNS", address, release.pods()[old]["status"]["podIP"])


def primary_is_deleted_by_force(release: Release) -> None:
    delete(release, "pod", release.primary(), *FORCE)


def all_pods_are_deleted_by_force(release: Release) -> None:
    delete(release, "pods", f"--selector={SERVERS}", *FORCE)


def primary_loses_its_volume(release: Release) -> None:
    old = release.primary()
    delete(release, f"pvc/data-{old}", f"pod/{old}")


def image_is_rolled_out(release: Release) -> None:
    release.helm("upgrade", image={**release.values["image"], "tag": NEXT})
    for pod in release.pods():
        kubectl("exec", pod, "--", "test", "-e", f"/{NEXT}")


def node_is_drained(release: Release) -> None:
    old = release.primary()
    node = release.pods()[old]["spec"]["nodeName"]
    kubectl("drain", node, "--delete-emptydir-data", f"--timeout={TIMEOUT_S}s")
    expect_failover(release, old)
    kubectl("uncordon", node)
    release.wait_until_ready()


def node_fails(release: Release) -> None:
    """The primary's node does not return, so this event is the last of its case."""
    old = release.primary()
    release.api.kill_node(release.pods()[old]["spec"]["nodeName"])
    expect_failover(release, old)


def expect_loss_to_be_found(release: Release) -> None:
    """Shows that the check can fail, by taking one acknowledged write away for a moment."""
    writer = release.load.writers[0]
    with closing(eventually("there is a primary", lambda: release.find(writer.key))) as primary:
        primary.socket.settimeout(TIMEOUT_S)
        primary.call("SREM", writer.key, writer.acknowledged[0])
        expect("the lost writes after one was removed", release.load.lost(), 1)
        primary.call("SADD", writer.key, writer.acknowledged[0])
