"""Starts the servers of one part."""

import shlex
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from lib import programs
from lib.group_operations.group import Group, Member
from lib.ports import free_port
from lib.servers import Server
from lib.waiting import Failed

PEER_MODULE = "redisearch.so"


@dataclass(frozen=True)
class Deployments:
    """The servers and their files last until `stack` is closed."""

    program: str
    peer_folder: Path | None
    stack: ExitStack

    def folder(self) -> Path:
        return Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="search-")))

    def start(self, name: str, program: str, *options: str) -> Server:
        server = Server(name, shlex.quote(program), str(self.folder() / name), *options)
        self.stack.callback(server.kill)
        return server

    def ours(self, *options: str) -> Server:
        return self.start("Seawall", self.program, *options)

    def compared(self) -> list[Server]:
        """Ours, and then the peer if there is one. By default the peer would cut long queries short."""
        if not self.peer_folder:
            return [self.ours()]
        if not (redis := programs.installed().get("redis88")):
            raise Failed("--peer needs Redis 8.8: ci/install peers")
        return [self.ours(), self.start("RediSearch", redis, "--loadmodule", str(self.peer_folder / PEER_MODULE), "TIMEOUT", "0")]

    def group(self) -> tuple[Group, list[int]]:
        """Three members, and the ports on which they answer as sentinels."""
        ports = {free_port(): free_port() for _ in range(3)}
        options = ["--appendonly", "yes", "--group", "main", *(f"127.0.0.1:{port}" for port in ports), "--group-sentinel-port"]
        members = []
        for port, sentinel_port in ports.items():
            home = str(self.folder() / "member")
            members.append(Member(f"member {port}", shlex.quote(self.program), home, *options, str(sentinel_port), port=port))
            self.stack.callback(members[-1].kill)
        group = Group(members)
        group.wait_until_caught_up()
        return group, list(ports.values())
