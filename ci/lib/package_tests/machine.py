"""A Debian that boots with systemd, under runc. It has the test's network, and mounts, processes and cgroups of its own."""

import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from lib.commands import run
from lib.package_tests.case import Case, eventually
from lib.package_tests.containers import ROOT_CAPABILITIES, Container, Image, Options
from lib.packages.debian import base_layer
from lib.programs import CACHE

SYSTEMD = ["systemd", "dbus"]
# For the sandboxes of units, and for containers. None lets it set the clock or load a module.
MORE_CAPABILITIES = ["AUDIT_WRITE", "MKNOD", "NET_ADMIN", "NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETPCAP"]
MORE_CAPABILITIES += ["SYS_ADMIN", "SYS_CHROOT", "SYS_PTRACE"]
# The kernel's settings are shared with the host, except for those of the network.
BOOT = """mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
mount --make-rshared /
exec /lib/systemd/systemd"""
INSTALL = """(umask 0; mknod /dev/null c 1 3)
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get update -qq --error-on=any
apt-get install -qq -y -o Dpkg::Options::=--force-unsafe-io --no-install-recommends "$@"
apt-get clean
! command -v systemctl || systemctl mask timers.target
rm /usr/sbin/policy-rc.d
echo 'nameserver 127.0.0.1' >/etc/resolv.conf"""


def root_with(packages: Sequence[str]) -> Path:
    """A root directory, which is kept for later runs. Making it needs the network."""
    root = CACHE / "-".join(["machine", *packages])
    if not root.exists():
        layer = base_layer(may_be_old=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            (new := Path(scratch, "root")).mkdir()
            run("tar", "--extract", "--numeric-owner", "--file", layer, "--directory", new)
            run("cp", "/etc/resolv.conf", new / "etc")
            run("chroot", new, "sh", "-ec", INSTALL, "sh", *packages, env={"DEBIAN_FRONTEND": "noninteractive", "TMPDIR": "/tmp"})
            new.rename(root)
    return root


def boot(case: Case, packages: Sequence[str], mounts: Mapping[str, Path]) -> Container:
    """Its root is the folder `root` of the test, so a second boot finds what the first has left."""
    if not (root := case.home / "root").exists():
        run("cp", "--archive", root_with(packages), root)
    capabilities = ROOT_CAPABILITIES + [f"CAP_{name}" for name in MORE_CAPABILITIES]
    options = Options(env={"container": "runc"}, mounts=mounts, is_read_only=False, root_capabilities=capabilities, has_cgroups=True)
    machine = Container(case, "machine", Image(root), ["sh", "-ec", BOOT], options)
    eventually("systemd has booted", lambda: machine.attempt("systemctl", "is-active", "multi-user.target").returncode == 0)
    return machine
