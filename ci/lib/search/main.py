"""Runs the clients of search against Seawall, and measures search beside RediSearch, tantivy and faiss.

  ci/search [--ours PROGRAM] [--peer DIR] [PART[:NAME]...]     by default: suites programs

  suites     the clients' own tests. Exactly those in ci/lib/search/expected_failures.txt must fail
             redis-py, redis-py-resp2, redis-om, redisvl
  programs   short programs, each with one server and then with a group whose primary is killed halfway
             langchain, langgraph-checkpointer, langgraph-store, llamaindex; with one server only: redis-om-node
  cache      the program of docs/search/semantic-cache.md. It downloads a model of 90 MB from Hugging Face
  costs      memory and CPU time beside RediSearch, tantivy, faiss and VSIM. Use a release build
             text, hnsw, flat
  scale      ten times the documents, and the longest CPU time by which anything holds up a PING
             text, hnsw

Packages, suites and texts are downloaded into target/search. RediSearch is not: without --peer it is left out.
Exits with status 1 if a check fails or a target is missed.
"""

import argparse
import os
import shlex
import sys
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path

from lib import programs
from lib.arguments import program
from lib.cases import FAILURES
from lib.performance.command_line import Parser, built
from lib.performance.rows import Row, print_rows
from lib.search import applications, scale, suites, text_costs, vector_costs
from lib.search.site import PEER_MODULE, SearchSite, search_site
from lib.servers import exit_on_signals

# A part yields what is wrong.
Part = Callable[[SearchSite], Iterable[str]]


def measured(rows: Callable[[SearchSite], Iterator[Row]]) -> Part:
    return lambda site: print_rows(rows(site))


MEASUREMENTS: dict[str, Callable[[SearchSite], Iterator[Row]]] = {
    "costs:text": text_costs.rows,
    "costs:hnsw": vector_costs.hnsw_rows,
    "costs:flat": vector_costs.flat_rows,
    "scale:text": scale.text_rows,
    "scale:hnsw": scale.hnsw_rows,
}
PARTS: dict[str, Part] = {
    **{f"suites:{name}": partial(suites.check, name) for name in suites.SUITES},
    **{f"programs:{name}": partial(applications.check, name) for name in applications.PROGRAMS},
    "programs:redis-om-node": applications.check_redis_om_node,
    "cache": applications.check_cache,
    **{name: measured(rows) for name, rows in MEASUREMENTS.items()},
}


def parts_named(word: str) -> list[str]:
    if found := [name for name in PARTS if word in (name, name.partition(":")[0])]:
        return found
    raise argparse.ArgumentTypeError(f"{word} is none of {', '.join(PARTS)}")


def peer_folder(word: str) -> Path:
    if not os.access(Path(word, PEER_MODULE), os.X_OK):
        raise argparse.ArgumentTypeError(f"{word} has no executable {PEER_MODULE}")
    return Path(word).resolve()


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    add = parser.add_argument
    add("parts", nargs="*", type=parts_named, metavar="PART", default=[parts_named("suites"), parts_named("programs")])
    add("--ours", type=program, metavar="PROGRAM", default=os.environ.get("SERVER") or None, help="default: SERVER, or it is built")
    add("--peer", type=peer_folder, metavar="DIR", help=f"a folder with {PEER_MODULE}, which `costs` loads into Redis 8.8")
    return parser.parse_args()


def problems_of(name: str, ours: str, peer: Path | None) -> Iterator[str]:
    print(f"\n{name}", flush=True)
    try:
        with search_site(shlex.quote(ours), peer) as site:
            yield from PARTS[name](site)
    except FAILURES as error:
        yield f"not completed: {error}"


def main() -> None:
    options = parsed()
    exit_on_signals()
    names = [name for part in options.parts for name in part]
    ours = options.ours or (built() if MEASUREMENTS.keys() & names else programs.ours())
    problems = [f"{name}: {problem}" for name in names for problem in problems_of(name, ours, options.peer)]
    sys.stdout.flush()
    sys.exit("\n".join(problems) or 0)
