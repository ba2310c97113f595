"""The archive, which runs where it is unpacked, and its symbols. Its folders are those of /usr/local."""

from pathlib import Path

from lib.packages.release import (
    COMPLETIONS,
    CONFIGS,
    UNITS,
    Release,
    add_manual_and_monitoring,
    unit,
)
from lib.packages.tree import Tree
from lib.programs import PACKAGING


def archive(release: Release) -> dict[str, bytes]:
    stem, symbols = release.stem, Tree()
    for file in filter(None, (program.symbols for program in release.programs)):
        symbols.file(f"{stem}/bin/{file.name}", file)
    trees = {f"{stem}.tar.gz": contents(release), f"{stem}-symbols.tar.gz": symbols}
    return {name: tree.tar_gz(release.form) for name, tree in trees.items() if tree.entries}


def contents(release: Release) -> Tree:
    tree, top = Tree(), release.stem
    for program in release.programs:
        tree.file(f"{top}/bin/{program.name}", program.stripped, 0o755)
    tree.file(f"{top}/share/man/man1/seawall.1", PACKAGING / "seawall.1")
    for name, path in COMPLETIONS.items():
        tree.file(f"{top}/share/{path}", PACKAGING / "completions" / name)
    if release.program.platform.is_linux:
        add_services(tree, top)
    release.add_licenses(tree, f"{top}/share/doc/seawall")
    add_manual_and_monitoring(tree, f"{top}/share")
    return tree


def add_services(tree: Tree, top: str) -> None:
    for name in UNITS:
        tree.file(f"{top}/lib/systemd/system/{name}", unit(name, Path("/usr/local/bin/seawall")))
    for name in CONFIGS:
        tree.file(f"{top}/share/seawall/{name}", PACKAGING / "config" / name)
