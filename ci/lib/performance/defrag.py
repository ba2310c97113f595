"""Resident memory before and after active defragmentation, and the CPU time that it takes."""

import time
from collections.abc import Iterator
from random import Random

from lib import usage
from lib.performance import shapes
from lib.performance.commands import running
from lib.performance.figures import Rows, Setup, Table
from lib.resp import Refused
from lib.servers import Server

# By default a pass needs 100 MB of holes, and may get as little as 1 % of the time.
SETTINGS = ["active-defrag-ignore-bytes", "2mb", "active-defrag-cycle-min", 25, "activedefrag", "yes"]
WAIT_S = 10


def mostly_deleted(random: Random, keys: int) -> Iterator[shapes.Request]:
    yield from shapes.expiring(random, 4 * keys)
    for number in random.sample(range(4 * keys), 3 * keys):
        yield ["DEL", f"cache:user:{number}"]


SHAPES: dict[str, shapes.Shape] = {"half of the keys replaced": shapes.half_replaced, "three of four keys deleted": mostly_deleted}


def measure(setup: Setup) -> list[Table]:
    with running(setup.commands) as servers:
        commands = {server.name: setup.commands[server.name] for server in servers if server.name in setup.builds or can_defrag(server)}
    return [setup.comparison(title, rows(commands, shape, setup.scaled(shapes.KEYS))) for title, shape in SHAPES.items()]


def can_defrag(server: Server) -> bool:
    """Debian's builds of Redis and Valkey cannot."""
    try:
        server.call("CONFIG", "SET", *SETTINGS)
    except Refused:
        return False
    return True


def rows(commands: dict[str, str], shape: shapes.Shape, keys: int) -> Rows:
    with running(commands) as servers:
        empty = {server.name: shapes.purged_bytes(server) for server in servers}

        def per_key() -> dict[str, float]:
            time.sleep(shapes.SETTLING_S)
            return {server.name: (shapes.purged_bytes(server) - empty[server.name]) / keys for server in servers}

        shapes.write(servers, shape(Random(1), keys))
        before, spent = per_key(), {server.name: defrag_cpu_ms(server) for server in servers}
        return {"bytes for a key, before": before, "bytes for a key, after": per_key(), "ms of CPU time": spent}


def defrag_cpu_ms(server: Server) -> float:
    before = usage.cpu_s(server.process.pid)
    server.call("CONFIG", "SET", *SETTINGS)
    time.sleep(WAIT_S)
    server.call("CONFIG", "SET", "activedefrag", "no")
    return (usage.cpu_s(server.process.pid) - before) * 1000
