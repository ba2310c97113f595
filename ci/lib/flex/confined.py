"""Servers in cgroups of the size that the manual gives."""

import shutil
import uuid
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from lib.cgroups import CGROUPS, delegate_in_container, own_cgroups
from lib.flex.load import MB
from lib.flex.setup import Seawall, Setup, kernel_figure, require
from lib.ports import free_port
from lib.servers import Machine, in_step
from lib.waiting import Failed, wait_for


def peak_kb(server: Seawall) -> int:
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


@contextmanager
def confined(setup: Setup, name: str, limit_bytes: int, *options: str, port: int | None = None) -> Iterator[Seawall]:
    """Only its log remains."""
    with cgroup(limit_bytes) as machine:
        server = Seawall(name, setup.program, str(setup.home / name), *options, port=port, machine=machine)
        try:
            yield server
        finally:
            server.kill()
            shutil.rmtree(server.home)


def has_written_aof(server: Seawall) -> bool:
    return server.info("aof_buffer_length") == "0"


@dataclass
class Deployment:
    """Servers with the same `maxmemory`, cold values and an AOF."""

    servers: Sequence[Seawall]
    is_group: bool
    peak_bytes: int = 0

    def primary(self) -> Seawall:
        def serves(server: Seawall) -> bool:
            return server.info("role") == "master" and (not self.is_group or b"group_state:primary" in server.call("GROUP", "INFO"))

        self.check_alive()
        wait_for("a primary serves", lambda: any(map(serves, self.servers)), 120)
        return next(filter(serves, self.servers))

    def check_alive(self) -> None:
        for server in self.servers:
            if not server.alive():
                raise Failed(f"{server.name} has ended with {server.process.returncode}; {server.end_of_log()}")
            self.peak_bytes = max(self.peak_bytes, peak_kb(server) * 1024)

    def catch_up(self) -> None:
        primary = self.primary()
        try:
            in_step(primary, *(it for it in self.servers if it is not primary), patience=120)
        finally:
            self.check_alive()

    def restart(self) -> None:
        """Kills all, once their AOFs have every write, and starts them in the same cgroups."""
        self.catch_up()
        keys = self.primary().call("DBSIZE")
        for server in self.servers:
            server.wait_until("has written its AOF", partial(has_written_aof, server), 60)
        for step in (Seawall.kill, Seawall.start):
            for server in self.servers:
                step(server)
        self.catch_up()
        require(self.primary().call("DBSIZE") == keys, f"{keys} keys were there before the restart")


@contextmanager
def deployment(setup: Setup, name: str, maxmemory_mb: int, is_group: bool, *more: str, timeout_ms: int) -> Iterator[Deployment]:
    """A primary with a replica, or a group of three. `more` is for the first server."""
    ports = [free_port() for _ in range(3 if is_group else 2)]
    common = ["--enable-flex", "yes", "--maxmemory", f"{maxmemory_mb}mb", "--flex-max-storage", "2gb", "--appendonly", "yes"]
    members = ["--group-timeout", str(timeout_ms), "--group", "main", *(f"127.0.0.1:{port}" for port in ports)]
    with ExitStack() as stack:
        servers = []
        for number, port in enumerate(ports):
            following = ["--replicaof", "127.0.0.1", str(ports[0])] if number else []
            role = [*members, "--group-sentinel-port", str(free_port())] if is_group else following
            options = [*common, "--repl-diskless-sync-delay", "0", *role, *(() if number else more)]
            limit_bytes = machine_bytes(maxmemory_mb * MB)
            servers.append(stack.enter_context(confined(setup, f"{name}-{number}", limit_bytes, *options, port=port)))
        started = Deployment(servers, is_group)
        started.catch_up()
        yield started
