"""CPU time for GETs that come one at a time, beside floor.c, a server that only answers."""

import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lib import usage
from lib.performance.commands import CLIENTS, FILL, Test, running, send
from lib.performance.figures import FLOOR, Setup, Table, transposed
from lib.rounds import medians_in_turns
from lib.servers import Server

GET = Test("get", 100_000, 1)


class Floor(Server):
    def words(self) -> list[str]:
        return ["taskset", "-c", str(self.core), *self.command, str(self.port)]

    def serves(self) -> bool:
        return bool(self.call("GET", "key")) if self.alive() else super().serves()


@contextmanager
def running_floor() -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as folder:
        program = f"{folder}/floor"
        subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-o", program, Path(__file__).with_name("floor.c")], check=True)
        floor = Floor(FLOOR, shlex.quote(program), f"{folder}/home", core=usage.two_cores()[0])
        try:
            yield floor
        finally:
            floor.kill()


def measure(setup: Setup) -> list[Table]:
    with running_floor() as floor, running(setup.commands) as servers:
        for server in servers:
            send(setup, server, FILL, setup.scaled(FILL.requests))
        by_title = {server.name: server for server in (*servers, floor)}
        figures = medians_in_turns(by_title, setup.rounds, lambda title, _: {"GET": cpu_us(setup, by_title[title])})
    return [setup.comparison("µs, one at a time", transposed(figures))]


def cpu_us(setup: Setup, server: Server) -> float:
    requests = setup.scaled(GET.requests, least=CLIENTS)
    return send(setup, server, GET, requests) / requests * 1e6
