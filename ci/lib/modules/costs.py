"""Measures what modules cost in Seawall, as ratios to Redis 8.8 with the same module. Use a release build and an idle machine.

  PYTHONPATH=ci python3 -m lib.modules.costs --ours PROGRAM [--rounds N] [PART...]

  commands   Instructions for a command of hellotype, in pipelines of 64, counted by callgrind.
  queries    FalkorDB 4.16 with 16 clients: the CPU time of all threads for a lookup by index and for an update.
             Then the 99th percentile of each for one client, while four others send pipelines of 64 GETs.
  graph      A million nodes and half a million edges: the CPU time for BGSAVE, with its child, and for a start that
             loads the file. Then the anonymous resident memory, and the peak of all resident memory.

The servers take turns, and times are medians of the rounds. A missed target is marked, and does not change the exit status.
"""

import argparse
import csv
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from lib.arguments import count
from lib.cases import absolute
from lib.checks import expect
from lib.commands import run
from lib.flex.setup import require
from lib.modules.catalog import FALKORDB, HELLOTYPE, install, peer_program
from lib.modules.datasets import rows
from lib.modules.persistence import snapshot
from lib.performance.instructions import PIPELINE, Counted
from lib.resp import Refused, encode
from lib.rounds import medians_in_turns
from lib.servers import Server, exit_on_signals
from lib.usage import anonymous_bytes, cpu_s
from lib.waiting import Failed, wait_for

KEYS = 10_000
COUNTED_PIPELINES = 400
QUERIES = 10_000
TIMED_QUERIES = 1500
NODES = 1_000_000
NODES_PER_QUERY = 100_000
MODULE_COMMANDS = ["HELLOTYPE.INSERT key:{} 5", "HELLOTYPE.LEN key:{}", "HELLOTYPE.RANGE key:{} 0 3"]
# redis-benchmark pads its numbers with zeros, so they are passed as strings.
LOOKUP = "CYPHER id='__rand_int__' MATCH (s:Stop {id: toInteger($id)})"
SMALL_QUERIES = {
    "read": ["GRAPH.RO_QUERY", "map", f"{LOOKUP} RETURN s.visits"],
    "write": ["GRAPH.QUERY", "map", f"{LOOKUP} SET s.visits = s.visits + 1"],
}
# The highest ratio, by the beginning of a figure's name.
TARGETS = {"instructions": 0.7, "CPU µs": 1.1, "p99 ms": 1.5, "memory MB": 1.05, "CPU s": 1.2}

Figures = dict[str, float]


def instructions(program: str, home: Path, stack: ExitStack) -> Figures:
    server = Counted("server", shlex.quote(program), home, *HELLOTYPE.options())
    stack.callback(server.kill)
    connection, figures = server.connect(), {}
    idle, idle_s = server.count(connection, [], 2)
    for command in MODULE_COMMANDS:
        requests = [encode(command.format(number % KEYS).split()) for number in range(COUNTED_PIPELINES * PIPELINE)]
        # The first pass makes the keys, since the growth of the table costs another amount in each run.
        connection.exchange(b"".join(requests[:KEYS]), KEYS)
        busy, busy_s = server.count(connection, [b"".join(requests[first::COUNTED_PIPELINES]) for first in range(COUNTED_PIPELINES)])
        figures[f"instructions, {command.split()[0]}"] = (busy - idle * busy_s / idle_s) / len(requests)
    return figures


def start_falkordb(program: str, home: Path, stack: ExitStack) -> Server:
    server = Server("server", shlex.quote(program), str(home / "server"), *FALKORDB.options())
    stack.callback(server.kill)
    return server


def benchmark(server: Server, clients: int, requests: int, *words: object) -> list[str]:
    return list(map(str, ["redis-benchmark", "-p", server.port, "--csv", "-r", KEYS, "-c", clients, "-n", requests, *words]))


def cpu_of(server: Server, work: Callable[[], object]) -> float:
    before = cpu_s(server.process.pid)
    work()
    return cpu_s(server.process.pid) - before


@contextmanager
def pipelines_of_get(server: Server) -> Iterator[None]:
    server.call("SET", "key", "value")
    with subprocess.Popen(benchmark(server, 4, 1_000_000_000, "-P", PIPELINE, "GET", "key"), stdout=subprocess.DEVNULL) as load:
        try:
            wait_for("the GETs begin", lambda: "cmdstat_get" in server.fields("commandstats"))
            yield
            require(load.poll() is None, "the GETs have ended too early")
        finally:
            load.kill()


def p99_ms(server: Server, query: Sequence[str]) -> float:
    (row,) = csv.DictReader(run(*benchmark(server, 1, TIMED_QUERIES, *query)).splitlines())
    return float(row["p99_latency_ms"])


def small_queries(program: str, home: Path, stack: ExitStack) -> Figures:
    server, figures = start_falkordb(program, home, stack), {}
    server.call("GRAPH.QUERY", "map", "CREATE INDEX FOR (s:Stop) ON (s.id)")
    server.call("GRAPH.QUERY", "map", f"UNWIND range(0, {KEYS - 1}) AS i CREATE (:Stop {{id: i, visits: 0}})")
    wait_for("the index is built", lambda: rows(server, "CALL db.indexes() YIELD status") == [[b"OPERATIONAL"]])
    for kind, query in SMALL_QUERIES.items():
        figures[f"CPU µs, small {kind}"] = cpu_of(server, partial(run, *benchmark(server, 16, QUERIES, *query))) / QUERIES * 1e6
    with pipelines_of_get(server):
        figures |= {f"p99 ms, small {kind} beside GETs": p99_ms(server, query) for kind, query in SMALL_QUERIES.items()}
    expect("the updates", rows(server, "MATCH (s:Stop) RETURN toInteger(sum(s.visits))"), [[QUERIES + TIMED_QUERIES]])
    return figures


def memory_after_load(server: Server) -> Figures:
    """The allocator would return the load's buffers only after some seconds."""
    server.call("MEMORY", "PURGE")
    peak_kib = int(Path(f"/proc/{server.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0])
    return {"memory MB, after the load": anonymous_bytes(server.process.pid) / 1e6, "memory MB, peak of the load": peak_kib * 1024 / 1e6}


def large_graph(program: str, home: Path, stack: ExitStack) -> Figures:
    server = start_falkordb(program, home, stack)
    pair = "(:Stop {id: i, name: 'stop ' + toString(i)})-[:ROAD {km: i % 100}]->(:Stop {id: i + 1})"
    for first in range(0, NODES, NODES_PER_QUERY):
        server.call("GRAPH.QUERY", "map", f"UNWIND range({first}, {first + NODES_PER_QUERY - 1}, 2) AS i CREATE {pair}")
    save_s = cpu_of(server, partial(snapshot, server))
    server.kill()
    server.start()
    figures = {"CPU s, save": save_s, "CPU s, load": cpu_s(server.process.pid), **memory_after_load(server)}
    expect("the nodes after a load", rows(server, "MATCH (n) RETURN count(n)"), [[NODES]])
    return figures


Measurement = Callable[[str, Path, ExitStack], Figures]
PARTS: dict[str, Measurement] = {
    "commands": instructions,
    "queries": small_queries,
    "graph": large_graph,
}


def measure(measurement: Measurement, program: str) -> Figures:
    with tempfile.TemporaryDirectory() as home, ExitStack() as stack:
        return measurement(program, Path(home), stack)


def print_rows(ours: Mapping[str, float], other: Mapping[str, float]) -> None:
    for name, figure in ours.items():
        ratio, target = figure / other[name], next(TARGETS[start] for start in TARGETS if name.startswith(start))
        print(f"{name:36}{figure:10.2f}{other[name]:10.2f}{ratio:8.3f}{target:8.2f}{'  missed' * (ratio > target)}", flush=True)


def compare(part: str, options: argparse.Namespace) -> None:
    programs = {"ours": absolute(options.ours), "other": peer_program()}
    # Counts of instructions repeat.
    rounds = options.rounds if part in ("queries", "graph") else 1
    print_rows(**medians_in_turns(programs, rounds, lambda name, _: measure(PARTS[part], programs[name])))


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser("python3 -m lib.modules.costs", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--ours", metavar="PROGRAM", required=True)
    parser.add_argument("--rounds", type=count, default=5)
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are: {', '.join(PARTS)}")
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    try:
        install("falkordb-4.16", "hello")
        print(f"{'':36}{'ours':>10}{'redis88':>10}{'ratio':>8}{'target':>8}")
        for part in options.parts or PARTS:
            compare(part, options)
    except (Failed, Refused, OSError) as error:
        sys.exit(f"lib.modules.costs: {error}")


if __name__ == "__main__":
    main()
