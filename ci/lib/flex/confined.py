"""Servers in cgroups of the size that the manual gives."""

import shutil
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from lib.cgroups import CGROUPS, delegate_in_container, own_cgroups
from lib.checks import require
from lib.flex.load import MB
from lib.flex.setup import Seawall, Setup, kernel_figure
from lib.servers import Machine, Server, in_step
from lib.topologies.group import Member, start_group
from lib.topologies.replicated import start_replicated
from lib.topologies.site import PROMPT_RESYNCS, Launch, Site
from lib.topologies.topology import Topology
from lib.waiting import wait_for

TIMEOUT_S = 120


def peak_kb(server: Server) -> int:
    """Without the pages of the program's file. A cgroup drops them when it is full, and a test build has many."""
    return kernel_figure(server, "status", "VmHWM") - kernel_figure(server, "status", "RssFile")


def machine_bytes(maxmemory: int) -> int:
    """The sizing rule of docs/flex.md."""
    return maxmemory * 115 // 100 + 50_000_000


def place_of_cgroups() -> tuple[Path, str, str]:
    """Where new cgroups go, and the files for their limit and their swap."""
    delegate_in_container()
    own = own_cgroups()
    if "memory" in own:
        return CGROUPS / "memory" / own["memory"].lstrip("/"), "memory.limit_in_bytes", "memory.swappiness"
    # In version 2, a cgroup that has processes cannot limit those below it.
    return CGROUPS / Path(own[""]).parent.relative_to("/"), "memory.max", "memory.swap.max"


@contextmanager
def cgroup(limit_bytes: int) -> Iterator[Machine]:
    parent, limit_file, swap_file = place_of_cgroups()
    path = parent / f"seawall-{uuid.uuid4().hex[:8]}"
    path.mkdir()
    try:
        require((path / limit_file).exists(), f"the cgroups in {parent} have no memory controller. Enable it in cgroup.subtree_control there")
        (path / limit_file).write_text(str(limit_bytes))
        if (path / swap_file).exists():
            (path / swap_file).write_text("0")
        yield Machine("127.0.0.1", ("sh", "-c", 'echo $$ >"$0" && exec "$@"', str(path / "cgroup.procs")))
    finally:
        path.rmdir()


class ConfinedMember(Member):
    START_TIMEOUT_S = Seawall.START_TIMEOUT_S
    REPLY_TIMEOUT_S = Seawall.REPLY_TIMEOUT_S

    def serves(self) -> bool:
        """The loads begin right after a restart, so a start waits for the data."""
        return Server.serves(self) and self.info("loading") == "0"


@contextmanager
def confined_site(setup: Setup, name: str, limit_bytes: int, servers: int) -> Iterator[tuple[Site, list[Launch]]]:
    """Each launch has a cgroup of its own. Only the logs of the servers remain."""
    home = setup.home / name
    with ExitStack() as stack:
        launches = [Launch(machine=stack.enter_context(cgroup(limit_bytes))) for _ in range(servers)]
        stack.callback(remove_folders, home)
        yield Site(setup.program, home, stack), launches


def remove_folders(home: Path) -> None:
    for folder in filter(Path.is_dir, home.glob("*")):
        shutil.rmtree(folder)


@dataclass
class Confined:
    """Notes the highest peak of memory among the servers of a topology."""

    topology: Topology
    peak_bytes: int = 0

    def primary(self) -> Server:
        self.check_alive()
        return self.topology.primary()

    def check_alive(self) -> None:
        for server in self.topology.servers:
            server.expect_alive()
            self.peak_bytes = max(self.peak_bytes, peak_kb(server) * 1024)

    def catch_up(self) -> None:
        primary = self.primary()
        try:
            in_step(primary, *(it for it in self.topology.servers if it is not primary), patience=TIMEOUT_S)
        finally:
            self.check_alive()

    def have_written_aof(self) -> bool:
        self.check_alive()
        return all(server.info("aof_buffer_length") == "0" for server in self.topology.servers)

    def restart(self) -> None:
        """Kills all, once their AOFs have every write, and starts them in the same cgroups."""
        self.catch_up()
        keys, servers = self.primary().call("DBSIZE"), self.topology.servers
        wait_for("all servers have written their AOF", self.have_written_aof, 60)
        for step in (Server.kill, Server.start):
            for server in servers:
                step(server)
        self.catch_up()
        require(self.primary().call("DBSIZE") == keys, f"{keys} keys were there before the restart")


@contextmanager
def confined(setup: Setup, name: str, maxmemory_mb: int, is_group: bool, *more: str, timeout_ms: int) -> Iterator[Confined]:
    """A primary with a replica, or a group of three, with cold values and an AOF. `more` is for the first server."""
    options = ["--enable-flex", "yes", "--maxmemory", f"{maxmemory_mb}mb", "--flex-max-storage", "2gb", "--appendonly", "yes"]
    with confined_site(setup, name, machine_bytes(maxmemory_mb * MB), 3 if is_group else 2) as (site, launches):
        launches[0] = replace(launches[0], options=more)
        topology: Topology
        if is_group:
            topology = start_group(site, *options, *PROMPT_RESYNCS, "--group-timeout", str(timeout_ms), launches=launches, kind=ConfinedMember)
        else:
            topology = start_replicated(site, *options, launches=launches, kind=Seawall)
        topology.timeout_s = TIMEOUT_S
        servers = Confined(topology)
        servers.catch_up()
        yield servers
