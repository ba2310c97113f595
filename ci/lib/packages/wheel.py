"""The wheels: the pytest plug-in, with the programs of one platform or with none.

An installer takes the wheel without programs only where no other fits. The files are written here, because build back ends
either compile their programs themselves or tag a wheel for the machine that they run on.
"""

import base64
import hashlib
import re
import tomllib
from pathlib import Path
from typing import Any

from lib.packages.names import Names
from lib.packages.program import SERVER, SIMULATOR, Program, newest
from lib.packages.release import DESCRIPTION, Release, add_own_licenses
from lib.packages.tree import Format, Tree
from lib.programs import PACKAGING

INPUTS = PACKAGING / "python"
# The commands that take the place of programs which a wheel lacks.
EXPLANATIONS = {SERVER: "seawall_sim._unavailable:server", SIMULATOR: "seawall_sim._unavailable:simulator"}
PRERELEASES = {"alpha": "a", "beta": "b", "rc": "rc"}


def wheel(release: Release) -> dict[str, bytes]:
    tree, stem = Tree(), wheel_stem(release.names, release.program.version)
    for program in release.programs:
        tree.file(f"{stem}.data/scripts/{program.name}", program.stripped, 0o755)
    release.add_licenses(tree, f"{stem}.dist-info/licenses")
    return complete(tree, release.names, release.program.version, platform_tag(release.programs), release.form)


def portable_wheel(version: str, names: Names, form: Format) -> dict[str, bytes]:
    tree = Tree()
    add_own_licenses(tree, f"{wheel_stem(names, version)}.dist-info/licenses")
    return complete(tree, names, version, "any", form)


def wheel_stem(names: Names, version: str) -> str:
    return f"{re.sub(r'[-_.]+', '_', names.pypi).lower()}-{python_version(version)}"


def python_version(version: str) -> str:
    return re.sub(r"-(alpha|beta|rc)\.", lambda found: PRERELEASES[found[1]], version)


def platform_tag(programs: list[Program]) -> str:
    platform = programs[0].platform
    major, minor = map(int, newest(program.oldest_system for program in programs).split(".")[:2])
    if platform.is_linux:
        return f"manylinux_{major}_{minor}_{platform.machine}"
    # Since macOS 11, installers know only major versions.
    return f"macosx_{major + 1 if minor else major}_0_{platform.machine}"


def complete(tree: Tree, names: Names, version: str, tag: str, form: Format) -> dict[str, bytes]:
    """Adds the Python package and the metadata to a tree that has the programs and the licenses."""
    project, stem = tomllib.loads((INPUTS / "pyproject.toml").read_text())["project"], wheel_stem(names, version)
    info = f"{stem}.dist-info"
    lacking = {name: target for name, target in EXPLANATIONS.items() if f"{stem}.data/scripts/{name}" not in tree.entries}
    licenses = [Path(path).name for path in tree.files() if path.startswith(f"{info}/licenses/")]
    add_package(tree, is_lacking=bool(lacking))
    tree.file(f"{info}/METADATA", metadata(project | {"name": names.pypi, "version": python_version(version)}, licenses))
    tree.file(f"{info}/WHEEL", f"Wheel-Version: 1.0\nGenerator: seawall\nRoot-Is-Purelib: {str(tag == 'any').lower()}\nTag: py3-none-{tag}\n")
    tree.file(f"{info}/entry_points.txt", entry_points(project["entry-points"] | {"console_scripts": lacking}))
    tree.file(f"{info}/RECORD", record(tree) + f"{info}/RECORD,,\n")
    return {f"{stem}-py3-none-{tag}.whl": tree.zip(form)}


def add_package(tree: Tree, is_lacking: bool) -> None:
    for file in filter(Path.is_file, INPUTS.glob("seawall_sim/*")):
        tree.file(f"seawall_sim/{file.name}", file)
    if is_lacking:
        tree.file("seawall_sim/_unavailable.py", INPUTS / "unavailable.py")


def metadata(project: dict[str, Any], licenses: list[str]) -> str:
    fields = {
        "Metadata-Version": ["2.4"],
        "Name": [project["name"]],
        "Version": [project["version"]],
        "Summary": [project["description"]],
        "License-Expression": [project["license"]],
        "License-File": licenses,
        "Classifier": project["classifiers"],
        "Requires-Python": [project["requires-python"]],
        "Description-Content-Type": ["text/markdown"],
    }
    return "".join(f"{name}: {value}\n" for name, values in fields.items() for value in values) + f"\n{DESCRIPTION.read_text()}"


def entry_points(groups: dict[str, dict[str, str]]) -> str:
    lines = {group: "".join(f"{name} = {target}\n" for name, target in entries.items()) for group, entries in groups.items()}
    return "\n".join(f"[{group}]\n{text}" for group, text in lines.items() if text)


def record(tree: Tree) -> str:
    return "".join(f"{path},sha256={digest(data)},{len(data)}\n" for path, data in tree.files().items())


def digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
