"""The images: the default one, which replaces the images of Redis and Valkey, a slim one with only the server, and the simulator's."""

from pathlib import Path
from typing import Any

from lib.packages.debian import SUITE, USER_ID, base_layer
from lib.packages.oci import image_file
from lib.packages.program import libraries_of
from lib.packages.release import Release
from lib.packages.tree import Tree
from lib.programs import PACKAGING
from lib.waiting import Failed

INPUTS = PACKAGING / "images"
PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
LINKS = [f"{product}-{program}" for product in ["redis", "valkey"] for program in ["server", "sentinel", "check-rdb", "check-aof"]]
# Debian's programs, at the paths that they have in the images of Redis and Valkey.
DEBIAN_LINKS = {"redis-cli": "redis-cli", "redis-benchmark": "redis-benchmark", "valkey-benchmark": "redis-benchmark"}
DEBIAN_GLIBC = (2, 36)
SETTINGS: dict[str, Any] = {"WorkingDir": "/data", "Volumes": {"/data": {}}, "StopSignal": "SIGTERM"}


def image(release: Release) -> dict[str, bytes]:
    """Opens no HTTP port by itself: in a pod, redis_exporter may have 9121."""
    if tuple(map(int, release.program.oldest_system.split("."))) > DEBIAN_GLIBC:
        raise Failed(f"the program needs glibc {release.program.oldest_system}, which Debian {SUITE} lacks. Build it there")
    tree = own_files(release)
    tree.file("usr/local/bin/docker-entrypoint.sh", INPUTS / "docker-entrypoint.sh", 0o755)
    add_names_of_peers(tree)
    settings = {
        **SETTINGS,
        "Entrypoint": ["docker-entrypoint.sh"],
        "Cmd": ["redis-server"],
        "Env": [PATH, "SEAWALL_PROTECTED_MODE=no"],
        "ExposedPorts": {"6379/tcp": {}},
    }
    layers = [base_layer(may_be_old=release.form.is_fast).read_bytes(), tree.tar(release.form.time)]
    return {f"{release.stem}-image.tar": image_file(release, release.program.version, layers, settings)}


def add_names_of_peers(tree: Tree) -> None:
    for name in [*LINKS, "redis-stack-server"]:
        tree.link(f"usr/local/bin/{name}", "seawall")
    for name, target in DEBIAN_LINKS.items():
        tree.link(f"usr/local/bin/{name}", f"/usr/bin/{target}")
    tree.file("usr/local/bin/valkey-cli", INPUTS / "valkey-cli.sh", 0o755)
    tree.directory("run/valkey", owner=USER_ID)


def slim_image(release: Release) -> dict[str, bytes]:
    tree = own_files(release)
    tree.file("etc/seawall/seawall.conf", INPUTS / "slim.conf")
    for name in ["redis-cli", "valkey-cli"]:
        tree.link(f"usr/local/bin/{name}", "seawall")
    settings = {
        **SETTINGS,
        "Entrypoint": ["seawall"],
        "Cmd": ["/etc/seawall/seawall.conf"],
        "Env": [PATH],
        "User": f"{USER_ID}:{USER_ID}",
        "ExposedPorts": {"6379/tcp": {}, "9121/tcp": {}},
    }
    layers = [part.tar(release.form.time) for part in (system_files(release), tree)]
    return {f"{release.stem}-image-slim.tar": image_file(release, f"{release.program.version}-slim", layers, settings)}


def simulator_image(release: Release) -> dict[str, bytes]:
    tree = Tree()
    tree.file("usr/local/bin/seawall-sim", release.program.stripped, 0o755)
    tree.directory("data", owner=USER_ID)
    release.add_licenses(tree, "usr/share/doc/seawall")
    settings = {
        "Entrypoint": ["seawall-sim"],
        # Only the user knows the host that it must announce.
        "Cmd": ["--help"],
        "Env": [PATH],
        "User": f"{USER_ID}:{USER_ID}",
        "WorkingDir": "/data",
    }
    layers = [part.tar(release.form.time) for part in (system_files(release), tree)]
    return {f"{release.stem}-image-sim.tar": image_file(release, release.program.version, layers, settings)}


def own_files(release: Release) -> Tree:
    tree = Tree()
    tree.file("usr/local/bin/seawall", release.program.stripped, 0o755)
    tree.link("usr/local/bin/seawall-cli", "seawall")
    tree.directory("data", owner=USER_ID)
    release.add_licenses(tree, "usr/share/doc/seawall")
    return tree


def system_files(release: Release) -> Tree:
    """The libraries of this machine, with which the program was built, and what they need to look up names."""
    tree = Tree()
    for library in libraries_of(release.program.stripped):
        tree.file(str(library.relative_to("/")), library, 0o755)
    for package in ["libc6", "libgcc-s1"]:
        if (text := Path("/usr/share/doc", package, "copyright")).exists():
            tree.file(str(text.relative_to("/")), text)
    tree.file("etc/nsswitch.conf", "hosts: files dns\n")
    tree.file("etc/passwd", f"root:x:0:0::/:/sbin/nologin\nseawall:x:{USER_ID}:{USER_ID}::/data:/sbin/nologin\n")
    tree.file("etc/group", f"root:x:0:\nseawall:x:{USER_ID}:\n")
    tree.directory("tmp", 0o1777)
    return tree
