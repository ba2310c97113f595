"""Starts the servers of one part."""

import itertools
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from lib import programs
from lib.servers import Server
from lib.topologies.site import Launch, Site, temporary_site
from lib.waiting import Failed

PEER, PEER_MODULE = "RediSearch", "redisearch.so"
# A part may start several servers, and each needs a directory of its own.
NUMBERS = itertools.count(1)


@dataclass(frozen=True)
class SearchSite(Site):
    peer_folder: Path | None = None
    # Measurements multiply their documents by it.
    scale: float = 1

    def ours(self, *options: str) -> Server:
        return self.start(f"Seawall-{next(NUMBERS)}", *options)

    def compared(self) -> list[Server]:
        """Ours, and then the peer if there is one. By default the peer would cut long queries short."""
        if not self.peer_folder:
            return [self.ours()]
        if not (redis := programs.installed().get("redis88")):
            raise Failed("--peer needs Redis 8.8: ci/install peers")
        module = ["--loadmodule", str(self.peer_folder / PEER_MODULE), "TIMEOUT", "0"]
        return [self.ours(), self.start(PEER, *module, launch=Launch(command=shlex.quote(redis)))]


@contextmanager
def search_site(program: str, peer_folder: Path | None = None, scale: float = 1) -> Iterator[SearchSite]:
    with temporary_site(program) as site:
        yield SearchSite(site.command, site.home, site.stack, peer_folder, scale)
