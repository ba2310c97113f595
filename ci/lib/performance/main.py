"""Measures the figures of docs/performance.md and docs/failovers.md, beside Valkey 9.1 and Redis 8.8. Needs Linux.

  ci/performance [PART...] [NAME=COMMAND...] [--peers NAME,...] [--scale F] [--rounds N] [--json FILE]
  ci/performance --render [--json FILE]
  ci/performance --list

  instructions      for a request, under callgrind. Needs valgrind
  commands          CPU time of single and pipelined commands. Needs redis-benchmark
  single            CPU time of single GETs, also beside a server that only answers. Needs redis-benchmark, cc and chrt
  memory            for a key
  shapes            memory for sessions, small sets and sorted sets, and strings with TTLs
  caches            memory for the sizes of keys and values in 53 production caches
  compression       memory, hit ratio and costs of value-compression. Downloads real JSON and HTML, and needs valgrind
  defrag            memory before and after active defragmentation
  mixed             CPU time under the load of ci/mixed-load
  latency           percentiles under that load, during a BGSAVE and during a full resync
  restart           seconds for a start and for a full resync with ten million keys
  cluster           CPU time of a node that has all slots
  cluster-size      ci/cluster-size: a node among 990 mock nodes
  cluster-forming   ci/cluster-forming: 100 real nodes form a cluster
  slot-moves        ci/slot-migration, beside Valkey
  threads           ci/threads model: the main thread's time, and a prediction for more cores
  idle              ci/threads idle
  bursts            ci/bench handover, which builds this tree
  sentinels         ci/watching
  security          ci/secured cost
  features          a request with a trigger, with shared users, and with an audit log. Needs valgrind
  modules           Redis's hellotype and FalkorDB, beside Redis 8.8. Downloads both, and needs valgrind
  group             ci/group-costs, beside etcd if that is on the PATH
  shard             ci/group-costs --cluster
  group-scale       ci/group-scale
  regions           a region with one peer, beside a primary with one replica. Needs valgrind
  search            ci/search costs, beside tantivy and faiss, which it downloads
  search-scale      ci/search scale
  types             ci/type-costs --only costs
  large-values      ci/type-costs --only large
  vectors           ci/vectors, beside Redis 8.6
  flex              ci/flex, beside memcached, Kvrocks and fio. Needs `ci/install flex`
  backups           ci/backup-scale, also with --copy
  losses            ci/jepsen: the acknowledged writes that failovers lose, as in the README. Needs root
  losses-sentinel, losses-cluster, losses-replicas, losses-single, losses-operators
                    the other tables of docs/failovers.md. Each needs root

By default it runs all parts, with a release build of this tree. That takes hours, and all times need an idle machine.
NAME=COMMAND measures these builds of Seawall instead, under these titles. Some parts take only the first.
A part that has rounds gives their medians. The losses are sums of --rounds runs, beside the first Redis of --peers.

After each part, its tables are printed and replace its earlier ones in docs/performance.json. From that file the tables of
both pages and of README.md, and the chart docs/performance.svg, are written again. With --json, the figures go into
FILE and the chart beside it, and no page changes. If a part fails, the others still run, and the exit status is 1.

A result names the program that was measured, and the last commit of this tree that has changed the server.

  ci/performance commands memory Seawall=target/release/seawall "with PGO=$(ci/package --build-only)"
"""

import argparse
import contextlib
import shlex
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lib import programs
from lib.arguments import by_name, count, named_command, positive
from lib.cases import FAILURES
from lib.performance import (
    caches,
    chart,
    clusters,
    commands,
    defrag,
    features,
    instructions,
    losses,
    mixed,
    pages,
    restart,
    results,
    shapes,
    single,
    tools,
)
from lib.performance.command_line import Parser, built, exit_on_errors
from lib.performance.compression import part as compression
from lib.performance.figures import ROUNDS, Peer, Setup, Table
from lib.performance.headline import headlines
from lib.performance.loss_cases import CASES
from lib.waiting import Failed

PARTS: dict[str, Callable[[Setup], list[Table]]] = {
    "instructions": instructions.measure,
    "commands": commands.measure,
    "single": single.measure,
    "memory": commands.measure_memory,
    "shapes": shapes.measure,
    "caches": caches.measure,
    "compression": compression.measure,
    "defrag": defrag.measure,
    "mixed": mixed.measure_cpu,
    "latency": mixed.measure_latency,
    "restart": restart.measure,
    "cluster": commands.measure_in_cluster,
    "cluster-size": clusters.size,
    "cluster-forming": clusters.formation,
    "slot-moves": clusters.slot_moves,
    "threads": tools.threads,
    "idle": tools.idle,
    "bursts": tools.bursts,
    "sentinels": tools.sentinels,
    "security": tools.security,
    "features": features.triggers_and_access,
    "modules": features.modules,
    "group": clusters.group,
    "shard": clusters.shard,
    "group-scale": clusters.group_with_many_keys,
    "regions": features.regions,
    "search": features.search,
    "search-scale": features.search_scale,
    "types": features.types,
    "large-values": features.large_values,
    "vectors": features.vectors,
    "flex": features.cold_values,
    "backups": features.backups,
    **{part: partial(losses.measure, cases) for part, cases in CASES.items()},
}
FIGURES = programs.ROOT / "docs/performance.json"


def find_peers(kinds: list[str]) -> dict[str, Peer]:
    """By titles such as `Valkey 9.1.2`."""
    with contextlib.redirect_stdout(None):
        installed = programs.installed()
    peers = {}
    for kind in kinds:
        if kind not in installed:
            raise Failed(f"{programs.PROGRAMS[kind]} is neither on the PATH nor in ~/.cache/seawall-peers/bin. --peers chooses others")
        product, _, version, *_ = subprocess.check_output([installed[kind], "--version"], text=True).split()
        peers[f"{product} {version.removeprefix('v=')}"] = Peer(kind, shlex.quote(installed[kind]))
    return peers


def render(file: Path) -> None:
    found = results.read(file)
    if shown := list(headlines(found)):
        file.with_suffix(".svg").write_text(chart.draw(shown))
    if file.resolve() == FIGURES:
        pages.write(found)


def run_part(part: str, setup: Setup, file: Path) -> None:
    print(f"\n## {part}\n", flush=True)
    tables = PARTS[part](setup)
    if not tables or not all(table["rows"] and all(table["rows"].values()) for table in tables):
        raise Failed("it has given no figures")
    result = results.new_result(setup, tables)
    print(pages.part_text(part, result), flush=True)
    results.write(file, results.read(file) | {part: result})
    render(file)


def run_parts(options: argparse.Namespace) -> list[str]:
    """Returns the parts that have failed."""
    peers = find_peers(options.peers)
    if taken := peers.keys() & options.builds.keys():
        raise Failed(f"{taken.pop()!r} is the name of a peer")
    setup, failed = Setup(options.builds or {"Seawall": shlex.quote(built())}, peers, options.scale, options.rounds), []
    for part in options.parts or PARTS:
        try:
            run_part(part, setup, options.json)
        except FAILURES as error:
            print(f"ci/performance: {part}: {error}", file=sys.stderr, flush=True)
            failed.append(part)
    return failed


def part_or_build(word: str) -> str | tuple[str, str]:
    if word not in PARTS and "=" not in word:
        raise argparse.ArgumentTypeError(f"there is no part {word!r}. There are: {', '.join(PARTS)}")
    return word if word in PARTS else named_command(word)


def peer_kinds(text: str) -> list[str]:
    if unknown := set(text.split(",")) - set(programs.PROGRAMS):
        raise argparse.ArgumentTypeError(f"there is no {unknown.pop()!r}. There are: {', '.join(programs.PROGRAMS)}")
    return text.split(",")


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    add = parser.add_argument
    add("words", nargs="*", type=part_or_build, metavar="PART | NAME=COMMAND")
    add("--peers", type=peer_kinds, default="valkey9,redis88", metavar="NAME,...", help="the other servers (valkey9,redis88)")
    add("--scale", type=positive, default=1, metavar="F", help="multiplies keys, requests, seconds, and the rounds that --rounds does not set")
    add("--rounds", type=count, default=ROUNDS, metavar="N", help=f"how often the servers take turns ({ROUNDS})")
    add("--json", type=Path, default=FIGURES, metavar="FILE", help="merges the figures into this file, and changes no page")
    add("--render", action="store_true", help="measures nothing: prints the figures of the file, and writes pages and chart")
    add("--list", action="store_true", help="prints the names of the parts")
    options = parser.parse_intermixed_args()
    if options.render and options.words:
        parser.error("--render takes neither parts nor servers")
    if options.json.suffix != ".json" or not options.json.parent.is_dir():
        parser.error("--json takes a name that ends with .json, in a directory that exists")
    if options.render and not options.json.exists():
        parser.error(f"{options.json} does not exist")
    options.parts = [word for word in options.words if isinstance(word, str)]
    options.builds = by_name(parser, [word for word in options.words if isinstance(word, tuple)])
    return options


def main() -> None:
    options = parsed()
    with exit_on_errors("ci/performance", 1):
        # A file that cannot be read is refused before anything is measured.
        earlier = results.read(options.json)
        if options.list:
            print(*PARTS, sep="\n")
        elif options.render:
            print("\n\n".join(f"## {part}\n\n{pages.part_text(part, result)}" for part, result in earlier.items()))
            render(options.json)
        elif failed := run_parts(options):
            raise Failed(f"these parts have failed: {', '.join(failed)}")
