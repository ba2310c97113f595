"""Measures what modules cost in Seawall, as ratios to Redis 8.8 with the same module. Use a release build and an idle machine.

  PYTHONPATH=ci python3 -m lib.modules.costs --ours PROGRAM [--rounds N] [PART...]

  commands   Instructions for a command of hellotype, in pipelines of 64, counted by callgrind.
  queries    FalkorDB 4.22 with 16 clients: the CPU time of all threads for a lookup by index and for an update.
             Then the 99th percentile of each for one client, while four others send pipelines of 64 GETs.
  graph      A million nodes and half a million edges: the CPU time for BGSAVE, with its child, and for a start that
             loads the file. Then the anonymous resident memory, and the peak of all resident memory.
  string     The CPU time for changing the first and the last byte of a string of 16 MB with StringDMA.
  value      The peak memory of BGSAVE with one value of 256 MB of a module's type: the PSS of the server and its child.

`ci/performance modules` runs all parts. The servers take turns, and times are medians of the rounds.
A missed target is marked, and does not change the exit status.
"""

import argparse
import csv
import shlex
import subprocess
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

from lib.arguments import count, program
from lib.checks import expect, require
from lib.commands import run
from lib.modules.catalog import FALKORDB_BUILDS, HELLOTYPE, install, peer_program
from lib.modules.datasets import rows
from lib.modules.large_values import string_change, value_save
from lib.modules.persistence import snapshot
from lib.performance.command_line import Parser, exit_on_errors
from lib.performance.instructions import PIPELINE, counted
from lib.performance.rows import Row, print_rows
from lib.resp import encode
from lib.rounds import medians_in_turns
from lib.servers import Server
from lib.topologies.site import Site, temporary_site
from lib.usage import anonymous_bytes, cpu_s, peak_resident_bytes
from lib.waiting import wait_for

FALKORDB = "falkordb-4.22"
KEYS = 10_000
COUNTED_PIPELINES = 400
QUERIES = 10_000
TIMED_QUERIES = 1500
NODES = 1_000_000
NODES_PER_QUERY = 10_000
MODULE_COMMANDS = ["HELLOTYPE.INSERT key:{} 5", "HELLOTYPE.LEN key:{}", "HELLOTYPE.RANGE key:{} 0 3"]
# redis-benchmark pads its numbers with zeros, so they are passed as strings.
LOOKUP = "CYPHER id='__rand_int__' MATCH (s:Stop {id: toInteger($id)})"
SMALL_QUERIES = {
    "read": ["GRAPH.RO_QUERY", "map", f"{LOOKUP} RETURN s.visits"],
    "write": ["GRAPH.QUERY", "map", f"{LOOKUP} SET s.visits = s.visits + 1"],
}
# The highest ratio, by the beginning of a figure's name. The first that matches counts.
TARGETS = {"CPU µs, StringDMA": 10, "memory MB, peak of a save": 1.1}
TARGETS |= {"instructions": 0.7, "CPU µs": 1.1, "p99 ms": 1.5, "memory MB": 1.05, "CPU s": 1.2}

Figures = dict[str, float]


def instructions(site: Site, _: float) -> Figures:
    with counted(site.command, *HELLOTYPE.options()) as server:
        connection, figures = server.connect(), {}
        server.count_idle(connection)
        for command in MODULE_COMMANDS:
            requests = [encode(command.format(number % KEYS).split()) for number in range(COUNTED_PIPELINES * PIPELINE)]
            # The first pass makes the keys, since the growth of the table costs another amount in each run.
            connection.exchange(b"".join(requests[:KEYS]), KEYS)
            pipelines = [b"".join(requests[first::COUNTED_PIPELINES]) for first in range(COUNTED_PIPELINES)]
            figures[f"instructions, {command.split()[0]}"] = server.per_request(connection, pipelines)
    return figures


def start_falkordb(site: Site) -> Server:
    return site.start("server", *FALKORDB_BUILDS[FALKORDB].options())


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


def p99_ms(server: Server, query: Sequence[str], queries: int) -> float:
    (row,) = csv.DictReader(run(*benchmark(server, 1, queries, *query)).splitlines())
    return float(row["p99_latency_ms"])


def small_queries(site: Site, scale: float) -> Figures:
    server, figures = start_falkordb(site), {}
    queries, timed = (max(round(it * scale), 100) for it in (QUERIES, TIMED_QUERIES))
    server.call("GRAPH.QUERY", "map", "CREATE INDEX FOR (s:Stop) ON (s.id)")
    server.call("GRAPH.QUERY", "map", f"UNWIND range(0, {KEYS - 1}) AS i CREATE (:Stop {{id: i, visits: 0}})")
    wait_for("the index is built", lambda: rows(server, "CALL db.indexes() YIELD status") == [[b"OPERATIONAL"]])
    for kind, query in SMALL_QUERIES.items():
        figures[f"CPU µs, small {kind}"] = cpu_of(server, partial(run, *benchmark(server, 16, queries, *query))) / queries * 1e6
    with pipelines_of_get(server):
        figures |= {f"p99 ms, small {kind} beside GETs": p99_ms(server, query, timed) for kind, query in SMALL_QUERIES.items()}
    expect("the updates", rows(server, "MATCH (s:Stop) RETURN toInteger(sum(s.visits))"), [[queries + timed]])
    return figures


def memory_after_load(server: Server) -> Figures:
    """The allocator would return the load's buffers only after some seconds."""
    server.call("MEMORY", "PURGE")
    pid = server.process.pid
    return {"memory MB, after the load": anonymous_bytes(pid) / 1e6, "memory MB, peak of the load": peak_resident_bytes(pid) / 1e6}


def large_graph(site: Site, scale: float) -> Figures:
    server, nodes = start_falkordb(site), max(round(NODES * scale / NODES_PER_QUERY), 1) * NODES_PER_QUERY
    pair = "(:Stop {id: i, name: 'stop ' + toString(i)})-[:ROAD {km: i % 100}]->(:Stop {id: i + 1})"
    for first in range(0, nodes, NODES_PER_QUERY):
        server.call("GRAPH.QUERY", "map", f"UNWIND range({first}, {first + NODES_PER_QUERY - 1}, 2) AS i CREATE {pair}")
    save_s = cpu_of(server, partial(snapshot, server))
    server.kill()
    server.start()
    figures = {"CPU s, save": save_s, "CPU s, load": cpu_s(server.process.pid), **memory_after_load(server)}
    expect("the nodes after a load", rows(server, "MATCH (n) RETURN count(n)"), [[nodes]])
    return {f"{name}, {nodes:,} nodes": figure for name, figure in figures.items()}


Measurement = Callable[[Site, float], Figures]
PARTS: dict[str, Measurement] = {
    "commands": instructions,
    "queries": small_queries,
    "graph": large_graph,
    "string": string_change,
    "value": value_save,
}


def part_rows(part: str, ours: str, scale: float, rounds: int) -> Iterator[Row]:
    commands = {"ours": ours, "other": shlex.quote(peer_program())}

    def measure(name: str, _: int) -> Figures:
        with temporary_site(commands[name]) as site:
            return PARTS[part](site, scale)

    # Counts of instructions repeat.
    figures = medians_in_turns(commands, 1 if part == "commands" else rounds, measure)
    for name, figure in figures["ours"].items():
        yield Row(name, [figure, figures["other"][name]], next(TARGETS[it] for it in TARGETS if name.startswith(it)), "Redis 8.8")


def compare(parts: Iterable[str], ours: str, scale: float, rounds: int) -> Iterator[Row]:
    install(FALKORDB, "hello")
    return (row for part in parts for row in part_rows(part, ours, scale, rounds))


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--ours", metavar="PROGRAM", type=program, required=True)
    parser.add_argument("--rounds", type=count, default=5)
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are: {', '.join(PARTS)}")
    return options


def main() -> None:
    options = parsed()
    with exit_on_errors("lib.modules.costs", 1):
        print_rows(compare(options.parts or PARTS, shlex.quote(options.ours), 1, options.rounds))


if __name__ == "__main__":
    main()
