"""FalkorDB creates keys in several ways, and replicates only some of them. Each copy must get each key once."""

import struct
from contextlib import suppress

from lib.cases import Setup
from lib.checks import expect
from lib.modules.catalog import Module
from lib.modules.datasets import rows
from lib.modules.deployments import REPLICATED, graph_group_options
from lib.modules.steps import SKIPPED_FIELD, Copies, send
from lib.resp import Refused
from lib.servers import Server
from lib.topologies.group import start_group
from lib.waiting import POLL_S, wait_for

BULK_NODES = 100
# The type of an integer in the format of GRAPH.BULK.
BULK_INTEGER = 4
NODES = {"queried": 1, "empty": 0, "profiled": 0, "bulk": 2 * BULK_NODES, "copied": 2 * BULK_NODES}


def create_graphs(primary: Server) -> None:
    primary.call("GRAPH.QUERY", "queried", "CREATE (:Stop)")
    primary.call("GRAPH.QUERY", "empty", "RETURN 1")
    primary.call("GRAPH.PROFILE", "profiled", "RETURN 1")
    nodes = b"Stop\0" + struct.pack("<I", 1) + b"id\0" + b"".join(struct.pack("<Bq", BULK_INTEGER, it) for it in range(BULK_NODES))
    for begin in (["BEGIN"], []):
        primary.call("GRAPH.BULK", "bulk", *begin, BULK_NODES, 0, 1, 0, nodes)
    primary.call("GRAPH.COPY", "bulk", "copied")
    with suppress(Refused):
        primary.call("GRAPH.QUERY", "failed", "CREATE (:Stop {id: 1 / 0})")


def expect_graphs(server: Server, names: list[bytes]) -> None:
    expect(f"the graphs at {server.name}", sorted(server.call("GRAPH.LIST")), names)
    expect(f"the nodes at {server.name}", {name: rows(server, "MATCH (n) RETURN count(n)", name)[0][0] for name in NODES}, NODES)
    expect(f"the commands that {server.name} has skipped", server.info(SKIPPED_FIELD), "0")


def replicated(setup: Setup, module: Module) -> str:
    copies = Copies(setup, module.with_arguments(*REPLICATED))
    create_graphs(copies.primary)
    names = sorted(copies.primary.call("GRAPH.LIST"))
    copies.catch_up()
    for server in copies.each():
        expect_graphs(server, names)
    return "the replica and the AOF have the graphs of queries, GRAPH.BULK and GRAPH.COPY"


def in_group(setup: Setup, module: Module) -> str:
    group = start_group(setup, *graph_group_options(module))
    create_graphs(group.primary())
    names = sorted(group.primary().call("GRAPH.LIST"))
    for step in (group.settle, group.restart_all):
        step()
        group.read_at_each("PING")
        for member in group.servers:
            expect_graphs(member, names)
    return "all members have the graphs of queries, GRAPH.BULK and GRAPH.COPY, also after kill -9"


def telemetry(setup: Setup, module: Module) -> str:
    """By default FalkorDB creates a stream of statistics from a thread, and does not replicate that."""
    copies = Copies(setup, module)
    copies.primary.call("GRAPH.QUERY", "g", "RETURN 1")
    wait_for("the stream of statistics exists", lambda: copies.primary.call("EXISTS", "telemetry{g}"), pause=POLL_S)
    send(copies.primary, "XGROUP CREATE telemetry{g} monitor 0", "RENAME g renamed")
    copies.catch_up()
    for server in copies.each():
        expect(f"the graphs at {server.name}", server.call("GRAPH.LIST"), [b"renamed"])
        expect(f"the commands that {server.name} has skipped", server.info(SKIPPED_FIELD), "0")
    return "the replica and the AOF have the stream and the empty graph"


CASES = {"replicated": replicated, "group": in_group, "telemetry": telemetry}
