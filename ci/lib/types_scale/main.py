"""Measures time and memory of JSON, sketches, time series, vector sets and arrays.

  ci/type-costs [--ours PROGRAM] [--only costs|large] [--scale SHARE] [FAMILY...]

  costs   the server's CPU time for a command, in pipelines of 64, and the growth of used_memory.
          Redis 8.8 runs beside it where it knows the commands
  large   one value of ten times the usual size, and a tenth of it: CPU time and memory of building it. Then the longest
          wait of another client during BGSAVE while it changes elements, during a long read, and during DEL

Exits with status 1 if time or memory grow more than twentyfold, or a save or a deletion holds up a client for more than
20 ms, and with status 2 if the run could not be completed. Use a release build and an idle machine.
"""

import argparse
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from lib import programs
from lib.performance.command_line import Parser, chosen_program, exit_on_errors
from lib.performance.commands import running
from lib.performance.rows import Row, print_rows
from lib.resp import Refused
from lib.types_scale import arrays, json_documents, sketches, timeseries, vectors
from lib.types_scale.measures import Spent, send, stalls_s
from lib.types_scale.workload import Cost, Large

FAMILIES = {"arrays": arrays, "json_documents": json_documents, "sketches": sketches, "timeseries": timeseries, "vectors": vectors}
LEAST_SCALE = 0.001
# A graph takes more than ten times as long for ten times the vectors.
GROWTH_MAX = 20
STALL_MAX_MS = 20
MB = 1 << 20


def spent_on(program: str, cost: Cost) -> Spent:
    with running({"server": program}, is_pinned=False) as (server,):
        send(server, cost.setup())
        return send(server, cost.commands())


def spent_by_peer(cost: Cost, peer: str | None) -> list[Spent]:
    """Without its modules, Redis knows only some of the commands."""
    try:
        return [spent_on(peer, cost)] if peer else []
    except Refused:
        return []


def cost_rows(program: str, families: Iterable[str]) -> Iterator[Row]:
    peer = programs.installed().get("redis88")
    for cost in (cost for name in families for cost in FAMILIES[name].COSTS):
        spent = [spent_on(program, cost), *spent_by_peer(cost, peer)]
        yield Row(f"{cost.name}: µs", [it.cpu_s / it.commands * 1e6 for it in spent], None, "Redis 8.8")
        if cost.counts_memory:
            yield Row(f"{cost.name}: bytes", [it.bytes / it.commands for it in spent], None, "Redis 8.8")


def rows_of_large(program: str, large: Large, scale: float) -> Iterator[Row]:
    with running({"small": program, "whole": program}, is_pinned=False) as (small_server, server):
        small, whole = send(small_server, large.build(scale / 10)), send(server, large.build(scale))
        save_s, read_s, deletion_s = stalls_s(server, large)
    yield Row(f"{large.name}: CPU seconds to build it", [whole.cpu_s, small.cpu_s], GROWTH_MAX, "a tenth")
    yield Row(f"{large.name}: MB", [whole.bytes / MB, max(small.bytes, 1) / MB], GROWTH_MAX, "a tenth")
    yield Row(f"{large.name}: longest wait in ms during a save", [save_s * 1000, STALL_MAX_MS], 1, "the limit")
    yield Row(f"{large.name}: longest wait in ms during a long read", [read_s * 1000])
    yield Row(f"{large.name}: longest wait in ms during its deletion", [deletion_s * 1000, STALL_MAX_MS], 1, "the limit")


def large_rows(program: str, families: Iterable[str], scale: float) -> Iterator[Row]:
    return (row for name in families for large in FAMILIES[name].LARGE for row in rows_of_large(program, large, scale))


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_argument("families", metavar="FAMILY", nargs="*", default=list(FAMILIES), help=f"{', '.join(FAMILIES)} (default: all)")
    parser.add_ours()
    parser.add_argument("--only", choices=["costs", "large"], help="only this part")
    parser.add_argument("--scale", metavar="SHARE", type=float, default=1.0, help="makes the large values smaller (default: 1)")
    options = parser.parse_args()
    if unknown := set(options.families) - set(FAMILIES):
        parser.error(f"there is no family {min(unknown)}")
    if not LEAST_SCALE <= options.scale <= 1:
        parser.error(f"--scale must be from {LEAST_SCALE} to 1")
    return options


def main() -> None:
    options = parsed()
    with exit_on_errors("ci/type-costs", 2):
        program = str(Path(chosen_program(options)).resolve())
        if options.only != "large":
            print_rows(cost_rows(program, options.families))
        if options.only != "costs" and print_rows(large_rows(program, options.families, options.scale)):
            sys.exit("ci/type-costs: a limit is exceeded")
