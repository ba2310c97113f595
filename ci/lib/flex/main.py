"""Checks cold values on an SSD with real servers, and measures them beside memcached's extstore, Kvrocks and fio.

Values are 1 KB of random bytes, and maxmemory is a tenth of their sum. `ci/install flex` installs the other programs.
Measure with a release build, an idle machine, and a --dir on an SSD with room for four times the values.
Far below 1 GB, the server's buffers distort the ratios. slow-disk preloads a library, so it needs a dynamically linked server.

Ratios are taken within a round. CPU time is that of the server's process, without the kernel's write-back threads.
For the CPU time of a cold GET, 32 clients read up to 100,000 keys, each once. Rates and SETs use pipelines of 64.
memcached has one worker, 16 threads for its file, and a fifth of the data as memory, at least 128 MB. Kvrocks has 8 workers
and a block cache of 64 MB. The files of both are dropped from the page cache every 0.2 s during reads. fio uses direct I/O.

Exits with status 1 if a median misses its target, and with 2 if a part fails, as by a wrong value. With 2 the logs are kept.
"""

import argparse
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from lib import arguments
from lib.cases import FAILURES
from lib.flex import costs
from lib.flex.bound import bound, bound_extremes, bound_group, bound_group_extremes
from lib.flex.full_disk import full_disk
from lib.flex.load import MB, VALUE_BYTES, Generator
from lib.flex.scale import scale
from lib.flex.setup import Setup
from lib.performance.command_line import Parser, chosen_program
from lib.performance.rows import Row, median_rows, print_rows
from lib.servers import exit_on_signals
from lib.waiting import Failed

PARTS: dict[str, Callable[[Setup], Iterable[Row]]] = {
    "hot": costs.hot,
    "cold": costs.cold,
    "slow-disk": costs.slow_disk,
    "wear": costs.wear,
    "restart": costs.restart,
    "replica": costs.replica,
    "scale": scale,
    "full-disk": full_disk,
    "bound": bound,
    "bound-group": bound_group,
    "extremes": bound_extremes,
    "group-extremes": bound_group_extremes,
}
# The results of the other parts do not scatter, so they run once.
TIMED = ("cold", "slow-disk", "restart", "replica")
PEERS = ("memcached", "kvrocks", "fio")
NEEDS = {"hot": ("valgrind",), "cold": PEERS, "restart": ("fio",)}
GIGABYTES_MIN = 0.1
DISK_PER_DATA = 4


def rounds_of(name: str, setup: Setup, timed_rounds: int) -> Iterator[Row]:
    rounds = timed_rounds if name in TIMED else 1
    for number in range(rounds):
        print(f"{name}, round {number + 1} of {rounds}; load of the machine: {os.getloadavg()[0]:.1f}", flush=True)
        yield from PARTS[name](setup)


def run_part(name: str, setup: Setup, timed_rounds: int) -> int:
    """Returns the exit status. What was measured before a failure is printed too."""
    rows: list[Row] = []
    status = 0
    try:
        rows.extend(rounds_of(name, setup, timed_rounds))
    except FAILURES as error:
        print(f"{name} FAILED: {error}", file=sys.stderr)
        status = 2
    missed = print_rows(median_rows(rows)) if rows else []
    return status or int(bool(missed))


def find_peers(parts: Iterable[str], without: Iterable[str] = ()) -> dict[str, str]:
    path = os.environ["PATH"] + ":" + os.path.expanduser("~/.cache/seawall-peers/bin")
    found = {}
    for name in {name for part in parts for name in NEEDS.get(part, ())} - set(without):
        if not (program := shutil.which(name, path=path)):
            raise Failed(f"{name} is missing: run ci/install flex")
        found[name] = program
    return found


def new_setup(program: str, home: Path, gigabytes: float, peers: dict[str, str]) -> Setup:
    return Setup(program, home, int(gigabytes * 1024 * MB / VALUE_BYTES), peers, Generator(home))


def make_parser() -> Parser:
    parts = "parts:\n" + "\n".join(f"  {name:<16}{part.__doc__}" for name, part in PARTS.items())
    parser = Parser(__doc__, epilog=parts)
    add = parser.add_argument
    add("parts", metavar="PART", nargs="*", default=list(PARTS), help="what to run (default: all)")
    add("--ours", metavar="PROGRAM", help="Seawall, with any options (default: SERVER, or else a release is built)")
    add("--gigabytes", metavar="N", type=arguments.positive, default=1, help="the sum of the values (default: 1)")
    add("--rounds", metavar="N", type=arguments.count, default=3, help=f"of {', '.join(TIMED)} (default: 3)")
    add("--without", choices=PEERS, action="append", default=[], help="leaves this program out; can be repeated")
    add("--alone", dest="without", action="store_const", const=list(PEERS), help="leaves all three out")
    parser.add_dir()
    return parser


def check_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if unknown := [name for name in options.parts if name not in PARTS]:
        parser.error(f"there is no part {unknown[0]!r}; choose from {', '.join(PARTS)}")
    if options.gigabytes < GIGABYTES_MIN:
        parser.error(f"--gigabytes must be at least {GIGABYTES_MIN}")
    if shutil.disk_usage(options.dir).free < DISK_PER_DATA * options.gigabytes * 1024 * MB:
        parser.error(f"{options.dir} needs {DISK_PER_DATA * options.gigabytes:g} GB of free space")


def main() -> None:
    parser = make_parser()
    options = parser.parse_intermixed_args()
    check_options(parser, options)
    try:
        peers = find_peers(options.parts, options.without)
    except Failed as error:
        parser.error(str(error))
    program = chosen_program(options)
    exit_on_signals()
    home = Path(tempfile.mkdtemp(prefix="flex-", dir=options.dir)).resolve()
    setup = new_setup(program, home, options.gigabytes, peers)
    print(f"{setup.keys:,} values of 1 KB, and {setup.maxmemory / MB:.0f} MB of maxmemory\n")
    status = max(run_part(name, setup, options.rounds) for name in options.parts)
    if status == 2:
        print(f"The logs are in {home}.", file=sys.stderr)
    else:
        shutil.rmtree(home)
    sys.exit(status)
