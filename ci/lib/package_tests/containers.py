"""Images that umoci unpacks, and containers that runc runs, with the defaults of Docker where they matter."""

import itertools
import json
import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lib.cgroups import delegate_in_container
from lib.commands import attempt, run
from lib.package_tests.case import PATIENCE_S, Case, eventually
from lib.packages.images import PATH
from lib.packages.program import libraries_of
from lib.waiting import Failed

# The part of Docker's capabilities that root needs here.
ROOT_CAPABILITIES = [f"CAP_{name}" for name in ["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID"]]
CGROUP_MOUNTS = [
    {"destination": "/sys", "type": "sysfs", "source": "sysfs", "options": ["ro"]},
    {"destination": "/sys/fs/cgroup", "type": "cgroup", "source": "cgroup"},
]
# Docker gives this rule to each container, and a cgroup can allow only what its parent allows.
CONSOLE_RULE = {"allow": True, "type": "c", "major": 5, "minor": 1, "access": "rwm"}
NUMBERS = itertools.count()


@dataclass(frozen=True)
class Image:
    root: Path
    # The part `config` of its configuration.
    settings: Mapping[str, Any] = field(default_factory=lambda: {"Env": [PATH]})

    def command(self, *arguments: str) -> list[str]:
        """What `docker run IMAGE ARGUMENTS` runs."""
        return [*self.settings["Entrypoint"], *(arguments or self.settings["Cmd"])]


def unpack(case: Case, pattern: str) -> Image:
    """umoci checks the digests. Docker's manifest must name the same files."""
    layout, root = case.folder("layout"), case.home / "root"
    run("tar", "--extract", "--file", case.package(pattern), "--directory", layout)
    (docker,) = json.loads((layout / "manifest.json").read_text())
    run("umoci", "raw", "unpack", "--image", f"{layout}:{docker['RepoTags'][0]}", root)
    if not all((layout / path).is_file() for path in docker["Layers"]):
        raise Failed("manifest.json names a layer that is missing")
    return Image(root, json.loads((layout / docker["Config"]).read_text())["config"])


def image_of_program(case: Case, name: str) -> Image:
    """A program of this machine and its libraries, in place of an image from a registry."""
    root, program = case.home / f"root-{name}", Path(shutil.which(name) or name)
    if not root.exists():
        run("cp", "--parents", "--dereference", program, *libraries_of(program), case.folder(root.name))
    return Image(root)


@dataclass(frozen=True)
class Options:
    user: int = 0
    env: Mapping[str, str] = field(default_factory=dict)
    # Folders or files of this machine, by their paths in the container. A path may end in `:ro`.
    mounts: Mapping[str, Path] = field(default_factory=dict)
    is_read_only: bool = True
    # The file of a network namespace. By default it is that of the test.
    network: str | None = None
    hostname: str = "container"
    root_capabilities: Sequence[str] = tuple(ROOT_CAPABILITIES)
    # Whether it may make cgroups below its own, as systemd does.
    has_cgroups: bool = False


class Container:
    """It runs when the constructor returns, and is removed at the end of the test."""

    def __init__(self, case: Case, name: str, image: Image, command: Sequence[str], options: Options) -> None:
        delegate_in_container()
        self.id = f"seawall-test-{os.getpid()}-{next(NUMBERS)}"
        self.runc = ["runc", "--root", str(case.home / "runc")]
        self.log = case.home / f"{name}.log"
        bundle = case.folder(f"bundles/{self.id}")
        (bundle / "config.json").write_text(json.dumps(specification(image, command, options)))
        with self.log.open("ab") as log:
            words = [*self.runc, "run", "--bundle", str(bundle), self.id]
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        case.stack.callback(self.kill)
        eventually(f"{name} starts", lambda: self.process.poll() is not None or self.state().get("status") == "running")

    def state(self) -> dict[str, Any]:
        return dict(json.loads(attempt(*self.runc, "state", self.id).stdout or "{}"))

    def attempt(self, *words: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return attempt(*self.runc, "exec", self.id, *words, stdin=stdin)

    def shell(self, script: str) -> str:
        """The output of a script that must succeed."""
        return run(*self.runc, "exec", self.id, "sh", "-ec", script).strip()

    def user(self) -> int:
        """The user of its first process."""
        status = Path(f"/proc/{self.state()['pid']}/status").read_text()
        return int(status.partition("\nUid:")[2].split()[0])

    def signal(self, name: str) -> None:
        if self.process.poll() is None:
            attempt(*self.runc, "kill", self.id, name)

    def wait(self) -> int:
        return self.process.wait(PATIENCE_S)

    def stop(self) -> int:
        self.signal("TERM")
        return self.wait()

    def kill(self) -> None:
        self.signal("KILL")
        self.wait()


def specification(image: Image, command: Sequence[str], options: Options) -> dict[str, Any]:
    capabilities = [] if options.user else list(options.root_capabilities)
    namespaces: list[dict[str, str]] = [{"type": kind} for kind in ["pid", "ipc", "uts", "mount", "cgroup"]]
    return {
        "ociVersion": "1.0.2",
        "root": {"path": str(image.root), "readonly": options.is_read_only},
        "hostname": options.hostname,
        "process": {
            "args": list(command),
            "cwd": image.settings.get("WorkingDir", "/"),
            "env": [*image.settings["Env"], *(f"{name}={value}" for name, value in options.env.items())],
            "user": {"uid": options.user, "gid": options.user},
            "capabilities": dict.fromkeys(["bounding", "effective", "permitted"], capabilities),
            "noNewPrivileges": True,
        },
        "mounts": [
            {"destination": "/proc", "type": "proc", "source": "proc"},
            {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["nosuid", "mode=755"]},
            {"destination": "/dev/pts", "type": "devpts", "source": "devpts", "options": ["newinstance", "ptmxmode=0666"]},
            *(CGROUP_MOUNTS if options.has_cgroups else []),
            *(bind_mount(path, source) for path, source in options.mounts.items()),
        ],
        "linux": {
            "namespaces": namespaces + ([{"type": "network", "path": options.network}] if options.network else []),
            "resources": {"devices": [CONSOLE_RULE] if options.has_cgroups else []},
        },
    }


def bind_mount(path: str, source: Path) -> dict[str, Any]:
    destination, _, access = path.partition(":")
    return {"destination": destination, "type": "bind", "source": str(source), "options": ["bind", access or "rw"]}
