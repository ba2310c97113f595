"""The npm packages, as `npm pack` would make them. Each that users install does so on every platform, and runs no script.

A package that is installed from a file includes its programs and has no dependencies: npm would ask the registry for
those, where their names may belong to anybody. For a registry, each platform's programs are an optional dependency.
"""

import json
from pathlib import Path
from typing import Any

from lib.checks import require
from lib.packages.names import Names
from lib.packages.platforms import Platform
from lib.packages.release import DESCRIPTION, Release, add_own_licenses
from lib.packages.tree import Format, Tree
from lib.programs import PACKAGING

INPUTS = PACKAGING / "node"
SOURCES = ["*.js", "*.[cm]js", "*.d.ts", "*.d.[cm]ts", "bin/*"]
# For each platform, its folder `bin` and the licenses of these programs.
Programs = dict[Platform, Tree]


def npm(release: Release) -> dict[str, bytes]:
    """The file for one platform."""
    tree, version, platform = Tree(), release.program.version, release.program.platform
    for program in release.programs:
        tree.file(f"bin/{program.name}", program.stripped, 0o755)
    release.add_licenses(tree, ".")
    return {npm_file_name(version, platform): pack(self_contained({platform: tree}, version, release.names), release.form)}


def npm_file_name(version: str, platform: Platform | None = None) -> str:
    """Scripts find the chart by *.tgz, so this ends otherwise."""
    return f"seawall-sim-{version}-{platform}-npm.tar.gz" if platform else f"seawall-sim-{version}-npm.tar.gz"


def programs_in(file: Path, platform: Platform) -> Tree:
    """Takes them back out of the file for one platform, which may come from another machine."""
    tree = Tree.read(file, f"package/programs/{platform.node_name}/")
    require(tree.entries, f"{file} has no programs for {platform}")
    return tree


def npm_for_all(programs: Programs, version: str, names: Names, form: Format) -> dict[str, bytes]:
    return {npm_file_name(version): pack(self_contained(programs, version, names), form)}


def npm_for_registry(programs: Programs, version: str, names: Names, form: Format) -> dict[str, bytes]:
    """The packages are wrapped in an archive that npm refuses, so that no user installs the portable one from its file."""
    tree, dependencies = Tree(), {}
    for platform, files in programs.items():
        name = names.npm_platform_prefix + platform.node_name
        dependencies[name] = version
        tree.file(f"platforms/{platform.node_name}.tgz", pack(platform_package(files, platform, name, version), form))
    tree.file("portable.tgz", pack(portable({"name": names.npm, "version": version, "optionalDependencies": dependencies}), form))
    return {registry_file_name(version): tree.tar(form.time)}


def registry_file_name(version: str) -> str:
    return f"seawall-sim-{version}-for-npm-publish.tar"


def self_contained(programs: Programs, version: str, names: Names) -> Tree:
    tree = portable({"name": names.npm, "version": version})
    for platform, files in programs.items():
        for path, entry in files.entries.items():
            tree.add(f"programs/{platform.node_name}/{path}", entry)
    return tree


def portable(fields: dict[str, Any]) -> Tree:
    tree = Tree()
    for file in (file for pattern in SOURCES for file in INPUTS.glob(pattern)):
        tree.file(str(file.relative_to(INPUTS)), file, 0o755 if file.suffix == ".bin" else 0o644)
    tree.file("package.json", encode(source_manifest() | fields))
    tree.file("README.md", DESCRIPTION)
    add_own_licenses(tree, ".")
    return tree


def platform_package(files: Tree, platform: Platform, name: str, version: str) -> Tree:
    manifest = {
        "name": name,
        "version": version,
        "description": f"The programs of Seawall for {platform.node_name}",
        "license": source_manifest()["license"],
        "preferUnplugged": True,
        "os": [platform.node_os],
        "cpu": [platform.node_cpu],
        **({"libc": ["glibc"]} if platform.is_linux else {}),
    }
    tree = Tree(dict(files.entries))
    tree.file("package.json", encode(manifest))
    return tree


def source_manifest() -> dict[str, Any]:
    return dict(json.loads((INPUTS / "package.json").read_text()))


def encode(manifest: dict[str, Any]) -> str:
    return json.dumps(manifest, indent=2) + "\n"


def pack(tree: Tree, form: Format) -> bytes:
    return tree.without_directories().tar_gz(form, "package/")
