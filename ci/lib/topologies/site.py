"""Starts the servers of one case or measurement, and ends them with it."""

import shlex
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Self, TypeVar

from lib.servers import HERE, Machine, Server

AnyServer = TypeVar("AnyServer", bound=Server)
# By default each full resync waits five seconds for more replicas.
PROMPT_RESYNCS = ("--repl-diskless-sync-delay", "0")


@dataclass(frozen=True)
class Launch:
    """What sets one server apart from the others of its topology."""

    # These follow the options that all servers get, so they override them.
    options: Sequence[str] = ()
    # The command line that starts the program. By default it is that of the site.
    command: str = ""
    # By default the server gets a free port.
    port: int | None = None
    # A network namespace, a cgroup, or any other words before the command.
    machine: Machine = HERE
    core: int | None = None
    auth: Sequence[str] = ()

    @property
    def endpoint(self) -> str:
        return f"{self.machine.address}:{self.port}"


PLAIN = Launch()
THREE = (PLAIN,) * 3


@dataclass(frozen=True)
class Site:
    """The directories and logs of its servers are in `home`. The servers are killed when `stack` is closed."""

    # The command line that starts a server. A path in it must be quoted as for a shell.
    command: str
    home: Path
    stack: ExitStack

    def within(self, folder: str) -> Self:
        """A site for a second topology, whose servers may have the same names as those of the first."""
        return replace(self, home=self.home / folder)

    def start(self, name: str, *options: str, launch: Launch = PLAIN) -> Server:
        return self.start_as(Server, name, *options, launch=launch)

    def start_as(self, kind: type[AnyServer], name: str, *options: str, launch: Launch = PLAIN) -> AnyServer:
        """The server's directory has the server's name."""
        command, home = launch.command or self.command, str(self.home / name)
        server = kind(name, command, home, *options, *launch.options, auth=launch.auth, core=launch.core, port=launch.port, machine=launch.machine)
        self.stack.callback(server.kill)
        return server

    def start_from_file(self, kind: type[AnyServer], name: str, lines: Sequence[str], *options: str, launch: Launch = PLAIN) -> AnyServer:
        """Gives the server a redis.conf in its directory, which CONFIG REWRITE and sentinels need."""
        file = self.home.absolute() / name / "redis.conf"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("".join(f"{line}\n" for line in lines))
        command = f"{launch.command or self.command} {shlex.quote(str(file))}"
        return self.start_as(kind, name, *options, launch=replace(launch, command=command))


@contextmanager
def temporary_site(command: str) -> Iterator[Site]:
    """The folder is removed after a failure too. The runner of lib/cases.py keeps it then."""
    with tempfile.TemporaryDirectory(prefix="seawall-") as folder, ExitStack() as stack:
        yield Site(command, Path(folder), stack)
