"""Measures vector sets beside Redis and faiss, and exchanges sets with Redis.

  ci/vectors [speed] [--ours PROGRAM] [--elements COUNT] [--vectors FILE] [--quantization NAME]
  ci/vectors exchange [--ours PROGRAM]

  speed      memory and the server's CPU time, beside Redis 8.6. Both build a set with M 16 and EF 200. Each then searches
             with the least effort that finds 99 % of the ten nearest by TRUTH. If Python can import faiss, that runs too.
             Use a release build and an idle machine
  exchange   Redis 8.6 and 8.8 load our sets and follow us, and we them

Exits with status 1 if a target is missed or the sets differ, and with status 2 if the run could not be completed.
"""

import argparse
import itertools
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from lib import programs
from lib.performance.command_line import Parser, chosen_program, exit_on_errors
from lib.performance.commands import running
from lib.performance.markdown import number
from lib.performance.rows import Row, print_rows, remark
from lib.vectors import data, library
from lib.vectors.exchange import Differs, exchange
from lib.vectors.speed import RECALL, Comparison
from lib.waiting import Failed

DIMENSIONS = 384
QUERIES = 200
ELEMENTS = 10_000
ELEMENTS_MIN = 1000
QUANTIZATIONS = ["Q8", "NOQUANT", "BIN"]


def peers(*names: str) -> dict[str, str]:
    found = {name: program for name, program in programs.installed().items() if name in names}
    if not found:
        raise Failed(f"it needs {' or '.join(programs.PROGRAMS[name] for name in names)}")
    return found


def vectors_and_queries(elements: int, file: Path | None = None) -> tuple[list[bytes], list[bytes]]:
    made = data.of_file(file) if file else data.generated(DIMENSIONS, 1)
    rows = list(itertools.islice(made, elements + QUERIES))
    if len(rows) < ELEMENTS_MIN + QUERIES:
        raise Failed(f"it needs at least {ELEMENTS_MIN:,} elements and {QUERIES} queries")
    return rows[:-QUERIES], rows[-QUERIES:]


def speed_rows(ours: str, vectors: Sequence[bytes], queries: Sequence[bytes], quantizations: Sequence[str]) -> Iterator[Row]:
    with running({"Seawall": ours, "Redis 8.6": peers("redis86")["redis86"]}, is_pinned=False) as servers:
        comparison = Comparison(servers, vectors, queries)
        for quantization in quantizations:
            yield from comparison.rows(quantization)


def speed(ours: str, options: argparse.Namespace) -> list[str]:
    """Returns the targets that are missed."""
    vectors, queries = vectors_and_queries(options.elements, options.vectors)
    print(f"{len(vectors):,} vectors of {len(vectors[0]) // data.FLOAT_BYTES} dimensions, {len(queries)} queries\n")
    missed = print_rows(speed_rows(ours, vectors, queries, options.quantization or QUANTIZATIONS))
    if library.is_installed():
        adding, query = library.Faiss(vectors, queries).graph_us()
        print(f"faiss, floats: adding {number(adding)} µs, a search at recall {RECALL} {number(query)} µs{remark(query)}")
    else:
        print("faiss: left out, it is not installed")
    return missed


def exchange_all(ours: str) -> None:
    for name, peer in peers("redis86", "redis88").items():
        for pair in [{"seawall": ours, name: peer}, {name: peer, "seawall": ours}]:
            with running(pair, is_pinned=False) as servers:
                exchange(*servers)


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_argument("mode", nargs="?", choices=["speed", "exchange"], default="speed", help="what to do (default: speed)")
    parser.add_ours()
    parser.add_count("--elements", ELEMENTS, 1_000_000, "the size of the set", least=ELEMENTS_MIN)
    parser.add_argument("--vectors", metavar="FILE", type=Path, help=f"a .npy matrix of float32: the elements, then {QUERIES} queries")
    parser.add_argument("--quantization", action="append", choices=QUANTIZATIONS, help="only this one; may be repeated")
    return parser.parse_args()


def main() -> None:
    options = parsed()
    with exit_on_errors("ci/vectors", 2):
        ours = str(Path(chosen_program(options)).resolve())
        try:
            if options.mode == "exchange":
                exchange_all(ours)
            elif speed(ours, options):
                sys.exit("ci/vectors: a target is missed")
        except Differs as error:
            sys.exit(f"ci/vectors: {error}")
