"""The lowest layer of the default image: a small Debian with redis-cli. Making it needs root, and takes a minute or more."""

import os
import shutil
import tempfile
import time
import zlib
from pathlib import Path

from lib.commands import run
from lib.programs import CACHE
from lib.waiting import Failed

SUITE = "bookworm"
MIRROR = "http://deb.debian.org"
SOURCES = f"deb {MIRROR}/debian {SUITE} main\ndeb {MIRROR}/debian-security {SUITE}-security main\n"
# The user of the redis image. Volumes and charts depend on the number.
USER_ID = 999
# An image for users must have the latest security updates.
AGE_MAX_S = 24 * 3600
# Users mount FalkorDB's module into the image, and cannot add what it links to.
FALKORDB_LIBRARIES = "libgomp1 libssl3 libstdc++6"
# Backups to S3 need the authorities. Compose files may name the user of the valkey image.
SETUP = f"""apt-get update -qq --error-on=any
apt-get upgrade -qq -y -o Dpkg::Options::=--force-unsafe-io
apt-get install -qq -y -o Dpkg::Options::=--force-unsafe-io --no-install-recommends ca-certificates {FALKORDB_LIBRARIES}
groupmod --gid {USER_ID} redis
usermod --uid {USER_ID} --home /data redis
groupadd --non-unique --gid {USER_ID} valkey
useradd --system --non-unique --uid {USER_ID} --gid {USER_ID} --home-dir /data --shell /usr/sbin/nologin valkey"""
UNNEEDED = [
    "dev/*",
    "usr/bin/redis-check-*",
    "usr/share/info/*",
    "usr/share/locale/*",
    "usr/share/man/*/*.gz",
    "var/cache/apt/*.bin",
    "var/cache/apt/archives/*.deb",
    "var/lib/apt/lists/*",
    "var/log/*.log",
]


def base_layer(may_be_old: bool) -> Path:
    """A tar file, which is kept for later runs."""
    layer = CACHE / f"{SUITE}-{zlib.crc32(SETUP.encode()):08x}.tar"
    if not layer.exists() or (not may_be_old and time.time() - layer.stat().st_mtime > AGE_MAX_S):
        make(layer)
    return layer


def make(layer: Path) -> None:
    if os.geteuid() != 0:
        raise Failed("the default image needs root, for debootstrap. Name the other packages to leave it out")
    (downloads := CACHE / "debs").mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        root, tar = Path(scratch, "root"), Path(scratch, "root.tar")
        options = ["--variant=minbase", "--include=redis-tools", f"--cache-dir={downloads}"]
        run("debootstrap", *options, SUITE, root, f"{MIRROR}/debian")
        configure(root)
        trim(root)
        run("tar", "--create", "--sort=name", "--numeric-owner", "--file", tar, "--directory", root, ".")
        tar.replace(layer)


def configure(root: Path) -> None:
    (root / "etc/apt/sources.list").write_text(SOURCES)
    run("chroot", root, "sh", "-ec", SETUP, env={"DEBIAN_FRONTEND": "noninteractive", "TMPDIR": "/tmp"})


def trim(root: Path) -> None:
    """Removes what no container needs, and what tells of the machine that made it. Licenses stay."""
    documents = [file for file in root.glob("usr/share/doc/*/*") if file.name != "copyright"]
    for path in documents + [path for pattern in UNNEEDED for path in root.glob(pattern)]:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
    for name in ["hostname", "resolv.conf"]:
        (root / "etc" / name).unlink(missing_ok=True)
        (root / "etc" / name).touch()
