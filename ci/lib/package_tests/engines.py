"""The images under Docker and Podman, started by Docker Compose with the files in compose/. The engine runs in a machine of the test."""

import re
import shutil
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from lib.checks import expect
from lib.package_tests.case import Case, call, eventually
from lib.package_tests.containers import Container
from lib.package_tests.machine import SYSTEMD, boot

PACKAGES = {"docker": [*SYSTEMD, "docker.io"], "podman": [*SYSTEMD, "podman", "runc", "netavark", "aardvark-dns", "iptables"]}
SENTINELS = ["s1", "s2", "s3"]
SOCKETS = {"docker": "/run/docker.sock", "podman": "/run/podman/podman.sock"}


@dataclass(frozen=True)
class Project:
    """The containers of one Compose file."""

    machine: Container
    engine: str
    image: str
    name: str

    def compose(self, arguments: str) -> str:
        variables = f"DOCKER_HOST=unix://{SOCKETS[self.engine]} IMAGE={self.image}"
        return self.machine.shell(f"{variables} docker-compose --progress quiet -p {self.name} -f /project/{self.name}.yml {arguments}")

    def up(self, services: str = "") -> None:
        self.compose(f"up --pull never --wait {services}")

    def cli(self, service: str, arguments: str) -> str:
        """What redis-cli prints in the service's container, errors included."""
        done = self.machine.attempt(self.engine, "exec", f"{self.name}-{service}-1", "redis-cli", *arguments.split())
        return (done.stdout + done.stderr).strip()

    def wait_for(self, service: str, arguments: str, pattern: str) -> None:
        what = f"{self.name}: {service} answers {arguments} with {pattern}"
        eventually(what, lambda: re.search(pattern, reply := self.cli(service, arguments), re.DOTALL) or reply)

    def primary_among(self, services: Iterable[str]) -> str:
        found = eventually(f"{self.name}: a write succeeds", lambda: [each for each in services if self.cli(each, "SET probe 1") == "OK"])
        return str(found[0])


def under(engine: str, case: Case) -> str:
    version = run_projects(case, engine, {"single": single, "sentinel": sentinel, "cluster": cluster, "group": group})
    return f"{version}: single servers, and failovers with sentinels, in a cluster and in a group"


def addresses(case: Case) -> str:
    run_projects(case, "docker", {"group": group_with_swapped_addresses, "sentinel": sentinel_with_swapped_addresses})
    return "a group and sentinels follow two servers that swap their addresses"


def run_projects(case: Case, engine: str, checks: dict[str, Callable[[Project], None]]) -> str:
    """Runs each check on the Compose file of that name, and returns the engine's version."""
    shutil.copytree(Path(__file__).with_name("compose"), case.home / "project")
    case.folder("project/of-user", 1000)
    compose = Path(shutil.which("docker-compose") or "docker-compose")
    mounts = {"/project": case.home / "project", "/packages:ro": case.packages, "/usr/bin/docker-compose:ro": compose}
    machine = boot(case, PACKAGES[engine], mounts)
    machine.shell(f"systemctl start {engine}.socket; {engine} load --input /packages/*-image-slim.tar")
    image = machine.shell(f"{engine} load --input /packages/*-image.tar").split()[-1]
    for name, check in checks.items():
        check(project := Project(machine, engine, image, name))
        project.compose("down --volumes --timeout 0")
    return machine.shell(f"{engine} --version")


def single(project: Project) -> None:
    services = project.compose("config --services").split()
    project.up()
    expect("a reply at the published port", call(6379, "PING"), "PONG")
    overfill_cache(project)
    for service in services:
        expect(f"a write to {service}", project.cli(service, "SET greeting hello"), "OK")
    project.compose("down --timeout 120")
    project.up()
    for service in services:
        project.wait_for(service, "GET greeting", "^hello$")
    open_to_all = [service for service in services if not project.cli("plain", f"-h {service} PING").startswith("NOAUTH")]
    expect("the services that ask for no password", open_to_all, ["plain"])


def overfill_cache(project: Project) -> None:
    """Writes three times the container's memory."""
    project.compose("exec -T cache redis-benchmark -a secret -q -t set -c 4 -n 40000 -d 10000 -r 100000000")
    project.wait_for("cache", "INFO stats", "evicted_keys:[1-9]")


def start_sentinels(project: Project) -> None:
    project.up()
    for service in SENTINELS:
        project.wait_for(service, "-p 26379 INFO sentinel", "status=ok.*slaves=2,sentinels=3")
    project.wait_for("a", "SET greeting hello", "^OK$")
    for service in "bc":
        project.wait_for(service, "GET greeting", "^hello$")


def sentinel(project: Project) -> None:
    """The name of a killed container no longer resolves."""
    start_sentinels(project)
    project.compose("kill a")
    successor = project.primary_among("bc")
    project.wait_for("s1", "-p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME main", f"^{successor}\n")
    project.up("a")
    project.wait_for("a", "ROLE", f"^slave\n{successor}\n6379\nconnected")
    expect("the data after a failover", project.cli(successor, "GET greeting"), "hello")


def cluster(project: Project) -> None:
    """The first node gets the slots up to 5460, and the key `b` is in 3300."""
    project.up()
    project.compose("run --pull never --rm -T create")
    project.wait_for("a", "SET b hello", "^OK$")
    eventually("a replica has the key", lambda: any(project.cli(service, "DBSIZE") == "1" for service in "def"))
    project.compose("kill a")
    project.wait_for("b", "CLUSTER NODES", r"master,fail [^\n]*connected(\n|$)")
    project.wait_for("b", "-c GET b", "^hello$")
    project.up("a")
    project.wait_for("a", "ROLE", "^slave\n.*\nconnected")


def group(project: Project) -> None:
    project.up()
    first = project.primary_among("abc")
    expect("a write", project.cli(first, "SET greeting hello"), "OK")
    project.compose(f"kill {first}")
    expect("a write after a failover", project.cli(project.primary_among("abc"), "APPEND greeting !"), "6")
    project.compose("down --timeout 120")
    project.up()
    expect("the data in new containers", project.cli(project.primary_among("abc"), "GET greeting"), "hello!")


def swap_addresses(project: Project) -> None:
    """Docker hands out the lowest free address, so `a` must have started before `b`."""
    address = project.compose("exec -T a hostname -i")
    project.machine.shell(f"docker kill {project.name}-a-1 {project.name}-b-1; docker start {project.name}-b-1")
    expect("the new address of b", project.compose("exec -T b hostname -i"), address)


def rejoin_after_failover(project: Project) -> None:
    project.primary_among("bc")
    project.up("a")
    project.wait_for("a", "ROLE", "^slave\n[bc]\n6379\nconnected")


def group_with_swapped_addresses(project: Project) -> None:
    project.up("a")
    project.up()
    project.primary_among("abc")
    swap_addresses(project)
    rejoin_after_failover(project)


def sentinel_with_swapped_addresses(project: Project) -> None:
    """The failover is held back until all sentinels have found `b` where their primary was."""
    project.up("a")
    start_sentinels(project)
    set_down_after(project, 600_000)
    swap_addresses(project)
    project.wait_for("b", "CLIENT LIST", r"(name=sentinel-\w+-cmd.*){3}")
    set_down_after(project, 5000)
    rejoin_after_failover(project)


def set_down_after(project: Project, milliseconds: int) -> None:
    for service in SENTINELS:
        project.wait_for(service, f"-p 26379 SENTINEL SET main down-after-milliseconds {milliseconds}", "^OK$")
