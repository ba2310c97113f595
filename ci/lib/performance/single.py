"""CPU time for GETs that come one at a time, beside floor.c, a server that only answers.

A load on another core costs as much as the server, so it cannot keep that busy, and the figure would depend on how often
either falls asleep. Here both share one core, and neither preempts the other. So a server always finds a request of each
client, as it does at its limit.
"""

import os
import shlex
from pathlib import Path

from lib import usage
from lib.commands import run
from lib.performance.commands import CLIENTS, FILL, KEYS, running, send
from lib.performance.figures import FLOOR, Setup, Table, transposed
from lib.rounds import medians_in_turns
from lib.servers import Server
from lib.topologies.site import Launch, temporary_site

REQUESTS_PER_CLIENT = 200
# The machine's speed drifts. In short turns, all servers meet the same drift.
TURNS_PER_ROUND = 10


class Floor(Server):
    def words(self) -> list[str]:
        return ["taskset", "-c", str(self.core), *self.command, str(self.port)]

    def serves(self) -> bool:
        return bool(self.call("GET", "key")) if self.alive() else super().serves()


def compiled(name: str, folder: Path) -> str:
    run("cc", "-O2", "-Wall", "-Wextra", "-o", folder / name, Path(__file__).with_name(f"{name}.c"))
    return str(folder / name)


def measure(setup: Setup) -> list[Table]:
    with temporary_site("") as site, running(setup.commands) as servers:
        for server in servers:
            send(setup, server, FILL, setup.scaled(FILL.requests))
        floor = site.start_as(Floor, FLOOR, launch=Launch(command=shlex.quote(compiled("floor", site.home)), core=usage.two_cores()[0]))
        load, by_title = compiled("lockstep", site.home), {server.name: server for server in (*servers, floor)}
        turns = setup.rounds * TURNS_PER_ROUND
        figures = medians_in_turns(by_title, turns, lambda title, turn: {"GET": cpu_us(setup, load, by_title[title], turn)})
    return [setup.comparison("µs, one at a time", transposed(figures))]


def cpu_us(setup: Setup, load: str, server: Server, seed: int) -> float:
    os.sched_setscheduler(server.process.pid, os.SCHED_BATCH, os.sched_param(0))
    rounds, before = setup.scaled(REQUESTS_PER_CLIENT), usage.cpu_s(server.process.pid)
    run(*map(str, ["taskset", "-c", server.core, "chrt", "--batch", 0, load, server.port, CLIENTS, setup.scaled(KEYS), rounds, seed]))
    return (usage.cpu_s(server.process.pid) - before) / (rounds * CLIENTS) * 1e6
