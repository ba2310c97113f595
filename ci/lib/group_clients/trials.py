"""A trial is one kind of incident with a new deployment. It has a process and a network of its own."""

import os
import shlex
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path

from lib.cases import FAILURES
from lib.commands import run
from lib.group_clients.incidents import (
    INCIDENTS,
    Deployment,
    deploy,
    restart_order,
)
from lib.group_clients.libraries import Library
from lib.group_clients.library_client import (
    LibraryClient,
    steady_from,
    wait_until_steady,
)
from lib.namespaces import enter_new_network
from lib.topologies.site import Site
from lib.waiting import Failed, wait_for

POLL_S = 0.1
START_TIMEOUT_S = 60
SLOW_SYNCS = """
#include <unistd.h>
int fsync(int file) { return usleep(10000), 0; }
int fdatasync(int file) { return fsync(file); }
"""


@dataclass(frozen=True)
class Trial:
    incident: str
    has_slow_syncs: bool
    is_ours: bool
    program: str
    libraries: list[Library]
    rounds: int
    # How long a client may take to recover.
    timeout_s: float
    parent: Path

    @property
    def title(self) -> str:
        return self.incident + (", slow syncs" if self.has_slow_syncs else "")

    @property
    def home(self) -> Path:
        return self.parent / f"{'ours' if self.is_ours else 'redis'}-{self.incident}{'-slow' if self.has_slow_syncs else ''}"


@dataclass
class Result:
    trial: Trial
    # For each library, the time of each round. `None` if it has not recovered.
    seconds: dict[str, list[float | None]] = field(default_factory=dict)
    acknowledged: int = 0
    lost: int = 0
    failures: list[str] = field(default_factory=list)


class Clients:
    """A writer for each library. One that has not recovered is replaced, so that each round counts by itself."""

    def __init__(self, site: Site, deployment: Deployment, result: Result) -> None:
        self.site, self.deployment, self.result, self.trial = site, deployment, result, result.trial
        self.ports = deployment.sentinel_ports()
        if INCIDENTS[self.trial.incident].has_one_address:
            self.ports = [self.ports[restart_order(deployment)[0]]]
        self.running: dict[str, LibraryClient] = {}
        self.started: list[LibraryClient] = []

    def start_missing(self) -> None:
        for library in self.trial.libraries:
            if library.name not in self.running:
                writer = LibraryClient(self.site, library, f"{library.name}-{len(self.started)}", self.ports)
                self.started.append(writer)
                self.running[library.name] = writer
        wait_until_steady(self.running.values(), START_TIMEOUT_S)

    def wait_for_recovery(self) -> None:
        """Ends the writers that do not recover in time."""
        since = time.monotonic()
        with suppress(Failed):
            wait_until_steady(self.running.values(), self.trial.timeout_s)
        for writer in [it for it in self.running.values() if not it.is_steady(since)]:
            self.give_up(writer)

    def give_up(self, writer: LibraryClient) -> None:
        name = writer.library.name
        self.result.failures.append(f"{name} has not recovered: {writer.state()}")
        self.result.seconds.setdefault(name, []).append(None)
        self.running.pop(name).kill()

    def count_losses(self) -> bool:
        for writer in self.started:
            acknowledged = set(writer.acknowledged())
            writer.lost |= acknowledged - set(map(int, self.deployment.primary().call("SMEMBERS", writer.key)))
        self.result.acknowledged = sum(len(writer.acknowledged()) for writer in self.started)
        self.result.lost = sum(len(writer.lost) for writer in self.started)
        return True

    def record_times(self, began: float) -> None:
        writes = {writer: writer.writes_after(began) for writer in self.running.values()}
        wait_for("the writes can be read", self.count_losses, pause=POLL_S)
        for writer, its_writes in writes.items():
            if (steady := steady_from(its_writes, writer.lost)) is None:
                self.give_up(writer)
            else:
                self.result.seconds.setdefault(writer.library.name, []).append(steady - began)

    def run_round(self) -> None:
        self.start_missing()
        with INCIDENTS[self.trial.incident].apply(self.deployment) as began:
            self.wait_for_recovery()
        # The return of the last server must not leave a client behind either.
        self.deployment.settle()
        self.wait_for_recovery()
        self.record_times(began)


def slow_down_syncs(home: Path) -> None:
    """In the programs that this process starts from now on, a sync only sleeps for 10 ms."""
    run("cc", "-shared", "-fPIC", "-x", "c", "-", "-o", home / "sync.so", stdin=SLOW_SYNCS)
    os.environ["LD_PRELOAD"] = str(home / "sync.so")


def check_preloaded(deployment: Deployment) -> None:
    server = deployment.servers[0]
    if os.environ["LD_PRELOAD"] not in Path(f"/proc/{server.process.pid}/maps").read_text():
        raise Failed(f"{server.name} has not loaded the library for slow syncs. Is it linked statically?")


def prepare(site: Site, trial: Trial) -> Deployment:
    enter_new_network()
    trial.home.mkdir()
    if trial.has_slow_syncs:
        slow_down_syncs(trial.home)
    deployment = deploy(site, trial.is_ours)
    if trial.has_slow_syncs:
        check_preloaded(deployment)
    return deployment


def run_trial(trial: Trial) -> Result:
    result = Result(trial)
    try:
        with ExitStack() as stack:
            site = Site(shlex.quote(trial.program), trial.home, stack)
            clients = Clients(site, prepare(site, trial), result)
            for _ in range(trial.rounds):
                clients.run_round()
    except FAILURES as error:
        result.failures.append(f"the trial was not completed: {error}")
    if result.lost:
        result.failures.append(f"{result.lost} of {result.acknowledged} acknowledged writes are lost")
    return result
