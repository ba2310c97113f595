"""Two regions without persistence behind the manual's HAProxy are killed in turn, while clients read and write through it."""

import random
import re
import shutil
import threading
from collections import Counter
from contextlib import closing, suppress
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect, require
from lib.ports import free_port
from lib.proxy.fronts import Haproxy
from lib.regions.clients import REPLY_TIMEOUT_S, advance, running, writing
from lib.regions.ledger import Ledger
from lib.regions.mesh import TWO, Mesh
from lib.regions.servers import (
    TIMEOUT_S,
    VALUE,
    confirm,
    fill,
    wait_until_ready,
)
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.topologies.site import Launch
from lib.waiting import POLL_S, Failed, wait_for

FIRST_LINE = "# haproxy.cfg for two regions\n"
# An empty region needs seconds to get these keys, so clients reach it meanwhile.
KEYS, LINK_BYTES_PER_S = 20_000, 1_000_000
KILLS, WRITERS = 8, 4
READS_PER_CONNECTION, READ_PAUSE_S = 20, 0.02
# A connection that the manual's HAProxy retries takes longer, so several readers keep the load up.
READERS = 2


def configuration_in(page: Path) -> str:
    if block := re.search(f"(?s){re.escape(FIRST_LINE)}.*?(?=```)", page.read_text()):
        return block[0]
    raise Failed(f"{page} has no block that begins with {FIRST_LINE!r}")


def start_balancer(setup: Setup, mesh: Mesh) -> Haproxy:
    """Only the addresses differ from the manual's file."""
    launch = Launch(command=shutil.which("haproxy") or "/usr/sbin/haproxy", port=free_port())
    text = re.sub(r"bind \S+", f"bind {launch.endpoint}", configuration_in(setup.manual / "regions.md"))
    for name, server in mesh.servers.items():
        line = f"server {name} {server.endpoint} check port {server.option('--http-port')}"
        text, replaced = re.subn(rf"server {name} \S+ check port \d+", line, text)
        expect(f"the lines for the server {name} in the manual's file", replaced, 1)
    (setup.home / "haproxy.cfg").write_text(text)
    return setup.start_as(Haproxy, "haproxy", launch=launch)


class Reader:
    """Reads keys that both regions had, and creates those that it misses, as an application does with a cache."""

    def __init__(self, balancer: Server, seed: float) -> None:
        self.balancer, self.chance = balancer, random.Random(seed)
        self.outcomes: Counter[str] = Counter()

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(READ_PAUSE_S):
            with suppress(OSError), closing(self.balancer.connect(REPLY_TIMEOUT_S)) as connection:
                for _ in range(READS_PER_CONNECTION):
                    self.outcomes[self.read(connection, f"key:{self.chance.randrange(KEYS):07}")] += 1

    def read(self, connection: Connection, key: str) -> str:
        value, _ = connection.pipeline([("GET", key), ("SETNX", key, "missed")])
        if isinstance(value, Refused):
            return str(value).split()[0]
        return "right" if value == VALUE.encode() else f"wrong: {value!r}"


def outcomes_of(readers: list[Reader]) -> Counter[str]:
    return sum((reader.outcomes.copy() for reader in readers), Counter())


def wait_for_reads(readers: list[Reader], reads: int) -> None:
    goal = outcomes_of(readers)["right"] + reads
    wait_for("clients read through HAProxy", lambda: outcomes_of(readers)["right"] >= goal, TIMEOUT_S, POLL_S)


def kill_in_turn(mesh: Mesh, ledger: Ledger, readers: list[Reader]) -> None:
    """Half of the servers return before HAProxy has missed them. Half of the kills come as soon as the other is ready."""
    for number in range(KILLS):
        victim = mesh.servers[TWO[number % 2]]
        victim.kill()
        if number >= KILLS // 2:
            wait_for_reads(readers, 3000)
        victim.start()
        wait_until_ready(victim)
        if number % 4 < 2:
            advance(ledger, 20)
        expect("the wrong reads", {it: count for it, count in outcomes_of(readers).items() if it not in ("right", "LOADING")}, {})


def check_data(mesh: Mesh, ledger: Ledger) -> None:
    mesh.wait_until_equal()
    for server in mesh.servers.values():
        expect(f"the findings at {server.name}", ledger.findings(server), {})
        values = Counter(server.call("MGET", *(f"key:{number:07}" for number in range(KEYS))))
        expect(f"the values at {server.name}", dict(values), {VALUE.encode(): KEYS})


def run_balancer(setup: Setup, seed: int) -> str:
    mesh, ledger, chance = Mesh(setup, TWO, bytes_per_s=LINK_BYTES_PER_S), Ledger(), random.Random(seed)
    fill(mesh.eu, KEYS)
    confirm(mesh.eu)
    balancer = start_balancer(setup, mesh)
    readers = [Reader(balancer, chance.random()) for _ in range(READERS)]
    # Whether HAProxy sends a client to a region that catches up depends on the moments of its checks. These always get there.
    direct = [Reader(server, chance.random()) for server in mesh.servers.values()]
    with running([reader.run for reader in readers + direct]), writing([balancer] * WRITERS, ledger, chance):
        advance(ledger, 20)
        kill_in_turn(mesh, ledger, readers)
        advance(ledger, 20)
    check_data(mesh, ledger)
    outcomes = outcomes_of(readers + direct)
    require(outcomes["LOADING"], "no client has reached a region while it was catching up")
    expect("the outcomes of reads", set(outcomes), {"right", "LOADING"})
    reads = f"{outcomes['right']:,} right reads, {outcomes['LOADING']:,} LOADING and no nil"
    sent, confirmed, kept = len(ledger.increments.sent), len(ledger.increments.confirmed), mesh.eu.call("SCARD", "amounts")
    return f"seed {seed}, {KILLS} kills, {reads}; of {sent:,} increments {confirmed:,} were confirmed, and the counters have exactly {kept:,}"
