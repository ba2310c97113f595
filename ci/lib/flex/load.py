"""Requests with values that cannot be compressed. load.c sends them, and checks every byte of the replies."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple

from lib.servers import Server
from lib.waiting import Failed

MB = 1 << 20
KEY_BYTES = 16
VALUE_BYTES = 1024
PAIR_BYTES = KEY_BYTES + VALUE_BYTES


class Exchange(NamedTuple):
    """A request and the reply that must come. @ stands for the key, and # for the value."""

    request: str
    reply: str


def bulk(word: str) -> str:
    length = {"@": KEY_BYTES, "#": VALUE_BYTES}.get(word, len(word))
    return f"${length}\r\n{word}\r\n"


def request(*words: str) -> str:
    return f"*{len(words)}\r\n" + "".join(map(bulk, words))


SET = Exchange(request("SET", "@", "#"), "+OK\r\n")
GET = Exchange(request("GET", "@"), bulk("#"))
DEL = Exchange(request("DEL", "@"), ":1\r\n")


@dataclass(frozen=True)
class Workload:
    """One request for each of `positions` in an order of the keys. By default there are as many as keys.

    `shuffled` has each key once before any repeats. `depth` is that of each client's pipeline.
    """

    exchange: Exchange
    keys: int
    positions: range | None = None
    order: Literal["ascending", "shuffled", "random"] = "ascending"
    version: int = 1
    clients: int = 4
    depth: int = 64
    pause_us: int = 0

    @property
    def span(self) -> range:
        return range(self.keys) if self.positions is None else self.positions


class Timing(NamedTuple):
    per_second: float
    p99_us: float


def compiled(name: str, directory: Path, *options: str) -> Path:
    source = Path(__file__).with_name(f"{name}.c")
    subprocess.run(["cc", "-O2", "-Wall", "-Wextra", *options, "-o", directory / name, source], check=True)
    return directory / name


class Generator:
    def __init__(self, directory: Path) -> None:
        self.program = compiled("load", directory)

    @contextmanager
    def running(self, server: Server, load: Workload) -> Iterator[subprocess.Popen[str]]:
        numbers = (load.keys, load.span.start, load.span.stop, load.version, load.clients, load.depth, load.pause_us)
        words = [str(word) for word in (self.program, server.port, *load.exchange, load.order, *numbers)]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def __call__(self, server: Server, load: Workload) -> Timing:
        with self.running(server, load) as process:
            output = process.communicate()[0]
        if process.returncode:
            raise Failed(f"{server.name}: {output.strip()}")
        seconds, p99_s = map(float, output.split())
        return Timing(len(load.span) / seconds, p99_s * 1e6)
