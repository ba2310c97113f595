"""Repeats the figures of docs/performance.md beside Valkey 9.1 and Redis 8.8. Needs Linux, and an idle machine for all times.

  ci/performance [PART...] [NAME=COMMAND...] [--peers NAME,...] [--scale F] [--rounds N] [--json FILE]
  ci/performance --render [--json FILE]

  instructions   for a request, under callgrind. Needs valgrind
  commands       CPU time of single and pipelined commands. Needs redis-benchmark
  single         CPU time of single GETs, also beside a server that only answers. Needs redis-benchmark, cc and chrt
  memory         for a key
  shapes         memory for sessions, small sets and sorted sets, and strings with TTLs
  defrag         memory before and after active defragmentation
  mixed          CPU time under the load of ci/mixed-load
  latency        percentiles under that load, during a BGSAVE and during a full resync
  restart        seconds for a start and for a full resync with ten million keys
  cluster        CPU time of a node that has all slots
  cluster-size   ci/cluster-size: a node among 990 mock nodes
  threads        ci/threads model: the main thread's time, and a prediction for more cores
  idle           ci/threads idle
  bursts         ci/bench handover, which builds this tree
  sentinels      ci/watching
  security       ci/secured cost
  group          ci/group-costs
  group-scale    ci/group-scale

By default it runs all parts, with a release build of this tree. Each of the first nine takes up to four minutes
for each server. NAME=COMMAND measures these builds of Seawall instead, under these titles. Some parts take only the first.
The figures of single, mixed, latency, restart and group are medians of --rounds.

After each part, its tables are printed and replace its earlier ones in docs/performance.json. From that file the tables of
docs/performance.md and README.md, and the chart docs/performance.svg, are written again. With --json, the figures go into
FILE and the chart beside it, and no page changes. If a part fails, the others still run, and the exit status is 1.

  ci/performance commands memory Seawall=target/release/seawall "with PGO=$(ci/package --build-only)"
"""

import argparse
import contextlib
import json
import os
import platform
import re
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from lib import programs
from lib.arguments import by_name, count, named_command, positive
from lib.group_costs.main import built
from lib.performance import (
    chart,
    commands,
    defrag,
    instructions,
    markdown,
    mixed,
    restart,
    shapes,
    single,
    tools,
)
from lib.performance.figures import ROUNDS, Peer, Result, Setup, Table
from lib.performance.headline import headlines
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

PARTS: dict[str, Callable[[Setup], list[Table]]] = {
    "instructions": instructions.measure,
    "commands": commands.measure,
    "single": single.measure,
    "memory": commands.measure_memory,
    "shapes": shapes.measure,
    "defrag": defrag.measure,
    "mixed": mixed.measure_cpu,
    "latency": mixed.measure_latency,
    "restart": restart.measure,
    "cluster": commands.measure_in_cluster,
    "cluster-size": tools.cluster_size,
    "threads": tools.threads,
    "idle": tools.idle,
    "bursts": tools.bursts,
    "sentinels": tools.sentinels,
    "security": tools.security,
    "group": tools.group,
    "group-scale": tools.group_scale,
}
FIGURES = programs.ROOT / "docs/performance.json"
ERRORS = (Failed, Refused, OSError, subprocess.SubprocessError)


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


def machine() -> str:
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()})"


def read(file: Path) -> dict[str, Result]:
    try:
        results = json.loads(file.read_text()) if file.exists() else {}
        return {
            part: Result(date=it["date"], machine=it["machine"], scale=it["scale"], rounds=it.get("rounds", ROUNDS), tables=it["tables"])
            for part, it in results.items()
        }
    except (ValueError, AttributeError, KeyError, TypeError):
        raise Failed(f"{file} is not a file of this command") from None


def render(results: Mapping[str, Result], file: Path) -> None:
    """Sections of the page whose part is not among the results stay as they are."""
    if shown := list(headlines(results)):
        file.with_suffix(".svg").write_text(chart.draw(shown))
    if file.resolve() == FIGURES:
        markdown.replace_blocks(FIGURES.with_suffix(".md"), {part: markdown.result_text(part, it) for part, it in results.items()})
        markdown.replace_blocks(programs.ROOT / "README.md", {"headlines": markdown.headlines_text(shown)} if shown else {})


def run_part(part: str, setup: Setup, file: Path) -> None:
    print(f"\n## {part}\n", flush=True)
    tables = PARTS[part](setup)
    if not all(table["rows"] for table in tables):
        raise Failed("its tool has printed no figures")
    result = Result(date=time.strftime("%Y-%m-%d"), machine=machine(), scale=setup.scale, rounds=setup.rounds, tables=tables)
    print(markdown.result_text(part, result), flush=True)
    results = read(file) | {part: result}
    file.write_text(json.dumps(rounded(results), indent=1, ensure_ascii=False) + "\n")
    render(read(file), file)


def rounded(results: object) -> object:
    return json.loads(json.dumps(results), parse_float=lambda text: float(f"{float(text):.6g}"))


def run_parts(options: argparse.Namespace) -> list[str]:
    """Returns the parts that have failed."""
    peers = find_peers(options.peers)
    if taken := peers.keys() & options.builds.keys():
        raise Failed(f"{taken.pop()!r} is the name of a peer")
    setup, failed = Setup(options.builds or {"Seawall": shlex.quote(built())}, peers, options.scale, options.rounds), []
    for part in options.parts or PARTS:
        try:
            run_part(part, setup, options.json)
        except ERRORS as error:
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
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("words", nargs="*", type=part_or_build, metavar="PART | NAME=COMMAND")
    add("--peers", type=peer_kinds, default="valkey9,redis88", metavar="NAME,...", help="the other servers (valkey9,redis88)")
    add("--scale", type=positive, default=1, metavar="F", help="multiplies keys, requests, seconds, and the rounds that --rounds does not set")
    add("--rounds", type=count, default=ROUNDS, metavar="N", help=f"how often the servers take turns ({ROUNDS})")
    add("--json", type=Path, default=FIGURES, metavar="FILE", help="merges the figures into this file, and changes no page")
    add("--render", action="store_true", help="measures nothing: prints the figures of the file, and writes pages and chart")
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
    exit_on_signals()
    try:
        results = read(options.json)
        if options.render:
            print("\n\n".join(f"## {part}\n\n{markdown.result_text(part, result)}" for part, result in results.items()))
            render(results, options.json)
        elif failed := run_parts(options):
            raise Failed(f"these parts have failed: {', '.join(failed)}")
    except ERRORS as error:
        sys.exit(f"ci/performance: {error}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
