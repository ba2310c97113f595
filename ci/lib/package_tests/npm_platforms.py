"""A team that shares a project and its lock file across platforms, with the npm package from a registry or from a file.

Other platforms are pretended: to npm by its options, and to Node.js by a preloaded module. Their programs are stand-ins.
"""

import json
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from subprocess import CompletedProcess

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.package_tests.case import NPM_PACKAGE, Case
from lib.package_tests.libraries import MANAGERS, manager_command
from lib.package_tests.registry import Registry
from lib.package_tests.simulator import expect_status
from lib.packages.names import Names, read_names
from lib.packages.npm import Programs, npm_for_all, npm_for_registry, programs_in
from lib.packages.platforms import PLATFORMS, this_platform
from lib.packages.tree import Format, Tree
from lib.packages.version import source_version

FORM = Format(time=0, is_fast=True)
PRETEND = """const [platform, arch, libc] = process.env.PRETENDED.split(" ");
Object.defineProperties(process, { platform: { value: platform }, arch: { value: arch } });
const fs = require("node:fs"), { existsSync } = fs;
fs.existsSync = (file) => (String(file).includes("/ld-linux") ? libc === "glibc" : existsSync(file));"""
# Platforms without programs, and what their users must be told.
UNSUPPORTED = {"win32 x64 none": "Use WSL", "linux x64 musl": "musl", "darwin x64 none": "no build for darwin-x64"}
MAC = "darwin arm64 none"


@dataclass(frozen=True)
class Project:
    folder: Path
    env: dict[str, str]
    # The operating system, the CPU and the C library, if it is not this machine.
    pretended: str = ""

    def npm(self, *words: object) -> None:
        options = [f"--{name}={value}" for name, value in zip(["os", "cpu", "libc"], self.pretended.split(), strict=False)]
        run("npm", *words, *options, "--ignore-scripts", cwd=self.folder, env=self.env)

    def command(self, name: str) -> CompletedProcess[str]:
        env = {"NODE_OPTIONS": f"--require={self.folder.parent}/pretend.js", "PRETENDED": self.pretended} if self.pretended else {}
        return attempt(self.folder / "node_modules/.bin" / name, "--version", env=env)

    def colleague(self, pretended: str, *options: str) -> "Project":
        """Another checkout of this project, after `npm ci`."""
        folder = self.folder.with_name("-".join([self.folder.name, *(pretended or "here").split(), *options]))
        other = replace(self, folder=shutil.copytree(self.folder, folder, ignore=shutil.ignore_patterns("node_modules")), pretended=pretended)
        other.npm("ci", *options)
        return other

    def programs(self) -> list[str]:
        return sorted(file.parents[1].name for file in self.folder.glob("node_modules/**/bin/seawall"))


def new_project(case: Case, registry: Registry, name: str, pretended: str = "") -> Project:
    """It has no settings of the machine's user, so it knows only this registry."""
    home, folder = case.folder("home"), case.folder(name)
    (home / ".npmrc").write_text(f"registry={registry.url}\n{registry.url.removeprefix('http:')}:_authToken=test\naudit=false\nupdate-notifier=false\n")
    (case.home / "pretend.js").write_text(PRETEND)
    (folder / "package.json").write_text('{"private": true}')
    env = {"HOME": str(home), "npm_config_userconfig": str(home / ".npmrc"), "npm_config_registry": registry.url}
    yarn = {"YARN_NPM_REGISTRY_SERVER": registry.url, "YARN_UNSAFE_HTTP_WHITELIST": "127.0.0.1", "YARN_ENABLE_TELEMETRY": "0", "YARN_NPM_MINIMAL_AGE_GATE": "0"}
    return Project(folder, env | yarn, pretended)


def all_programs(case: Case) -> Programs:
    programs = {platform: Tree() for platform in PLATFORMS.values()}
    for platform, tree in programs.items():
        tree.file("bin/seawall", f"#!/bin/sh\necho {platform.node_name}\n", 0o755)
    return programs | {this_platform(): programs_in(case.package(NPM_PACKAGE), this_platform())}


def saved(case: Case, files: dict[str, bytes]) -> Path:
    ((name, data),) = files.items()
    (case.home / name).write_bytes(data)
    return case.home / name


def publish(case: Case, archive: Path) -> Registry:
    """With the commands of the manual."""
    registry = Registry(case.stack)
    owner = new_project(case, registry, "owner")
    run("tar", "xf", archive, cwd=owner.folder)
    for file in [*owner.folder.glob("platforms/*.tgz"), owner.folder / "portable.tgz"]:
        owner.npm("publish", "--access", "public", f"./{file.relative_to(owner.folder)}")
    registry.requested.clear()
    return registry


def registry_with_ours(case: Case, names: Names) -> Registry:
    return publish(case, saved(case, npm_for_registry(all_programs(case), source_version(), names, FORM)))


def expect_both_programs(project: Project) -> None:
    expect_in("the server's version", project.command("seawall").stdout, "Seawall server v=")
    expect_in("the simulator's version", project.command("seawall-sim").stdout, "seawall-sim ")


def expect_explanation(project: Project, name: str, advice: str) -> None:
    done = project.command(name)
    expect_status(done, 127)
    expect_in(f"the explanation on {project.pretended}", done.stderr, advice)


def check_colleagues(project: Project) -> Project:
    """Returns the colleague with a Mac."""
    for pretended, advice in UNSUPPORTED.items():
        expect_explanation(project.colleague(pretended), "seawall", advice)
    mac = project.colleague(MAC)
    expect_explanation(mac, "seawall-sim", "only on Linux")
    return mac


def from_registry(case: Case) -> str:
    names = read_names()
    registry = registry_with_ours(case, names)
    # The lock file is made where no optional dependency fits.
    first = new_project(case, registry, "project", "win32 x64 none")
    first.npm("install", "--save-dev", names.npm)
    expect("the programs on Windows", first.programs(), [])
    expect_both_programs(here := first.colleague(""))
    expect("the number of platforms that are installed here", len(here.programs()), 1)
    expect("the program on a Mac", check_colleagues(first).command("seawall").stdout, "darwin-arm64\n")
    for cpu in ["x64", "arm64"]:
        expect_in(f"the programs on {cpu}", " ".join(first.colleague(f"linux {cpu} glibc").programs()), f"linux-{cpu}")
    expect_explanation(first.colleague("", "--omit=optional"), "seawall", "--omit=optional")
    check_managers(case, registry, "by-name", names.npm)
    return f"npm publish, and one lock file on six platforms; {', '.join(MANAGERS)} on this one"


def check_managers(case: Case, registry: Registry, label: str, source: str) -> None:
    for manager in MANAGERS:
        project, command = new_project(case, registry, f"{manager}-{label}"), manager_command(manager)
        # Yarn 1 would ask its own registry, and later versions refuse this variable.
        env = project.env | ({"YARN_REGISTRY": registry.url} if manager == "yarn-1" else {})
        run(command, "add", source, cwd=project.folder, env=env)
        expect_in(f"the server's version by {manager}", run(command, "seawall", "--version", cwd=project.folder, env=env), "Seawall server v=")


def from_files(case: Case) -> str:
    """The registry has packages with all our names, as it would if strangers had taken them."""
    names = read_names()
    registry = registry_with_ours(case, names)
    for_all = saved(case, npm_for_all(all_programs(case), source_version(), names, FORM))
    expect("the program on a Mac", mac_of_team(case, registry, "all", for_all).command("seawall").stdout, "darwin-arm64\n")
    expect_explanation(mac_of_team(case, registry, "one", case.package(NPM_PACKAGE)), "seawall", "made for darwin-arm64 too")
    check_managers(case, registry, "by-file", f"{names.npm}@file:{for_all}")
    mistaken = new_project(case, registry, "mistaken")
    done = attempt("npm", "install", next(case.home.glob("*-for-npm-publish.tar")), cwd=mistaken.folder, env=mistaken.env)
    expect("whether npm refuses the archive for publishing", bool(done.returncode), True)
    expect("the requests for our names", [path for path in registry.requested if names.npm in path or names.npm_platform_prefix in path], [])
    return f"one lock file on five platforms; {', '.join(MANAGERS)} on this one; no request to the registry"


def mac_of_team(case: Case, registry: Registry, name: str, file: Path) -> Project:
    project = new_project(case, registry, name)
    shutil.copy(file, project.folder)
    project.npm("install", "--save-dev", f"./{file.name}")
    expect("the packages in the lock file", len(json.loads((project.folder / "package-lock.json").read_text())["packages"]), 2)
    expect_both_programs(project)
    return check_colleagues(project)
