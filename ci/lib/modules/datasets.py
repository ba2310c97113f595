"""Data of modules' types: how to write more of them, and how to read them all."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from lib.modules.catalog import FALKORDB_BUILDS, HELLOTYPE, KNOT, Module
from lib.servers import Server

STOPS_PER_PART = 1500


@dataclass(frozen=True)
class Dataset:
    module: Module
    # Adds the part with this number. The first is 0.
    write: Callable[[Server, int], None]
    read: Callable[[Server], object]


def write_numbers(server: Server, part: int) -> None:
    for number in range(100):
        server.call("HELLOTYPE.INSERT", f"numbers:{number % 10}", (-3) ** (number % 39) + part)


def read_numbers(server: Server) -> object:
    return [server.call("HELLOTYPE.RANGE", f"numbers:{number}", 0, 1000) for number in range(10)]


def write_zone(server: Server, part: int) -> None:
    zone = f"zone{part}.example"
    transaction = server.call("KNOT.ZONE.BEGIN", zone, 1)
    for record in ["@ SOA ns admin 1 86400 900 691200 3600", "@ NS ns", f"ns A 192.0.2.{part}"]:
        server.call("KNOT.ZONE.STORE", zone, transaction, record)
    server.call("KNOT.ZONE.COMMIT", zone, transaction)


def read_zones(server: Server) -> object:
    return [server.call("KNOT.ZONE.LOAD", zone, 1) for zone in sorted(server.call("KNOT.ZONE.LIST"))]


def rows(server: Server, query: str, graph: str = "map") -> Any:
    return server.call("GRAPH.RO_QUERY", graph, query)[1]


def write_graph(server: Server, part: int) -> None:
    if part == 0:
        server.call("GRAPH.QUERY", "map", "CREATE INDEX FOR (s:Stop) ON (s.id)")
    stop = f"(:Stop {{id: i, part: {part}, name: 'stop ' + toString(i), at: vecf32([i, 0.5]), lines: [i, true]}})"
    server.call("GRAPH.QUERY", "map", f"UNWIND range(1, {STOPS_PER_PART}) AS i CREATE {stop}-[:ROAD {{km: i / 7.0}}]->(:City)")
    server.call("GRAPH.QUERY", "map", f"MATCH (s:Stop {{id: {part + 1}}}) DELETE s")


def read_graph(server: Server) -> object:
    roads = "MATCH (s:Stop)-[r]->(:City) RETURN properties(s), r.km ORDER BY s.part, s.id"
    return [rows(server, query) for query in ["MATCH (n) RETURN count(n)", "CALL db.indexes() YIELD label, properties", roads]]


NUMBERS = Dataset(HELLOTYPE, write_numbers, read_numbers)
# With this argument a snapshot spreads even a small graph over several keys, as it does a large one by default.
GRAPHS = {
    name: Dataset(module.with_arguments("VKEY_MAX_ENTITY_COUNT", "5000"), write_graph, read_graph) for name, module in FALKORDB_BUILDS.items()
}
DATASETS = {"hellotype": NUMBERS, "knot": Dataset(KNOT, write_zone, read_zones), **GRAPHS}
