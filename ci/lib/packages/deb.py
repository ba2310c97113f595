"""The package for Debian and Ubuntu."""

import email.utils
import gzip
import hashlib
import re
import tempfile
from pathlib import Path
from string import Template

from lib.commands import run
from lib.packages.program import newest
from lib.packages.release import (
    COMPLETIONS,
    CONFIGS,
    UNITS,
    Release,
    add_manual_and_monitoring,
    unit,
)
from lib.packages.tree import Tree
from lib.programs import PACKAGING, ROOT

INPUTS = PACKAGING / "deb"
DOCS = "usr/share/doc/seawall"


def deb(release: Release) -> dict[str, bytes]:
    # For dpkg, only a tilde makes 1.0.0-rc.1 older than 1.0.0.
    version = release.program.version.replace("-", "~")
    tree = contents(release, version)
    add_control(tree, release, version)
    return {f"seawall_{release.program.version}_{release.program.architecture}.deb": build(tree, release)}


def contents(release: Release, version: str) -> Tree:
    tree = Tree()
    for program in release.programs:
        tree.file(f"usr/bin/{program.name}", program.stripped, 0o755)
    tree.directory("var/lib/seawall")
    for name, path in COMPLETIONS.items():
        tree.file(f"usr/share/{path.replace('site-functions', 'vendor-completions')}", PACKAGING / "completions" / name)
    for name in UNITS:
        tree.file(f"lib/systemd/system/{name}", unit(name, Path("/usr/bin/seawall")))
    for name in CONFIGS:
        tree.file(f"etc/seawall/{name}", PACKAGING / "config" / name)
    add_documents(tree, release, version)
    return tree


def add_documents(tree: Tree, release: Release, version: str) -> None:
    add_manual_and_monitoring(tree, "usr/share")
    tree.file(f"{DOCS}/copyright", (INPUTS / "copyright").read_text() + (ROOT / "LICENSE-MIT").read_text())
    compressed = {
        "usr/share/man/man1/seawall.1": (PACKAGING / "seawall.1").read_text(),
        f"{DOCS}/THIRD-PARTY-LICENSES": release.third_party_licenses,
        f"{DOCS}/changelog": changelog(version, release.form.time),
    }
    for path, text in compressed.items():
        tree.file(f"{path}.gz", gzip.compress(text.encode(), 9, mtime=0))


def changelog(version: str, time: int) -> str:
    maintainer = re.findall(r"^Maintainer: (.*)", (INPUTS / "control").read_text(), re.MULTILINE)[0]
    date = email.utils.formatdate(time).replace("-0000", "+0000")
    return f"seawall ({version}) unstable; urgency=medium\n\n  * Seawall {version}.\n\n -- {maintainer}  {date}\n"


def add_control(tree: Tree, release: Release, version: str) -> None:
    files, program = tree.files(), release.program
    size_kb = sum(len(entry.content) // 1024 + 1 for entry in tree.entries.values())
    glibc = newest(each.oldest_system for each in release.programs)
    values = {"version": version, "architecture": program.architecture, "glibc": glibc, "size_kb": size_kb}
    sums = (f"{hashlib.md5(data).hexdigest()}  {path}\n" for path, data in files.items() if not path.startswith("etc/"))
    tree.file("DEBIAN/control", Template((INPUTS / "control").read_text()).substitute(values))
    tree.file("DEBIAN/md5sums", "".join(sums))
    tree.file("DEBIAN/conffiles", "".join(f"/{path}\n" for path in files if path.startswith("etc/")))
    for script in ["postinst", "prerm", "postrm"]:
        tree.file(f"DEBIAN/{script}", INPUTS / script, 0o755)


def build(tree: Tree, release: Release) -> bytes:
    compression = ["-Zgzip", "-z1"] if release.form.is_fast else ["-Zxz"]
    with tempfile.TemporaryDirectory() as scratch:
        root, file = Path(scratch, "root"), Path(scratch, "seawall.deb")
        tree.write(root, release.form.time)
        root.chmod(0o755)
        time = {"SOURCE_DATE_EPOCH": str(release.form.time)}
        run("dpkg-deb", "--root-owner-group", *compression, "--build", root, file, env=time)
        return file.read_bytes()
