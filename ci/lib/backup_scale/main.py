"""Measures time and peak memory of backups and restores, with N keys and with ten times as many.

  ci/backup-scale [--ours PROGRAM] [--keys N] [--rounds N] [--copy [--servers PROGRAM]]

One server on loopback has strings of 32 bytes. These are measured:
  - BACKUP, from START to the reply of SEAL. The memory is the server's
  - seawall backup
  - seawall restore of that backup, into a directory and into a server
  - seawall restore --before-last FLUSHALL from the server's directory, which has to apply commands

With --copy, `seawall copy --follow` is measured instead. The source is Redis 8.8 with keys of all its types, under
about 2,000 writes a second, and its user lacks SYNC, PSYNC and CONFIG. The targets are a group and a cluster. When the
writes have stopped, each key must be equal by the servers' own digests. The time is the CPU time of the tool.

The table has the median of the rounds. Exits with status 1 if a time or a memory grows more than twelvefold, and with
status 2 if the run could not be completed; the logs are kept then. Use a release build and an idle machine.
"""

import argparse
import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from statistics import median

from lib.backup_scale import copying
from lib.backup_scale.measures import Cost, measure
from lib.group_costs.main import built
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed

FACTOR = 10
GROWTH_MAX = 12
LIMITS = {"keys": 10_000_000, "rounds": 20}
MB = 1 << 20


def medians(measured: Callable[[Path, int], dict[str, Cost]], home: Path, keys: int, rounds: int) -> dict[str, Cost]:
    runs = []
    for number in range(rounds):
        directory = home / f"{keys}-{number}"
        runs.append(measured(directory, keys))
        shutil.rmtree(directory)
    return {
        step: Cost(median(run[step].seconds for run in runs), int(median(run[step].peak_bytes for run in runs)))
        for step in runs[0]
    }


def growth(small: Cost, large: Cost) -> tuple[float, float]:
    return large.seconds / small.seconds, large.peak_bytes / max(small.peak_bytes, 1)


def run(options: argparse.Namespace, home: Path) -> bool:
    """Returns whether time and memory of all steps grow with the keys, and no faster."""
    program = str(Path(options.ours or os.environ.get("SERVER") or built()).resolve())
    measured = partial(copying.measure, program, servers=options.servers) if options.copy else partial(measure, program)
    small, large = (medians(measured, home, keys, options.rounds) for keys in (options.keys, FACTOR * options.keys))
    print(f"| step | {options.keys:,} keys | {FACTOR * options.keys:,} keys | growth of time | growth of memory |")
    print("|---|---|---|---|---|")
    for step in small:
        costs = [f"{it.seconds:.2f} s, {it.peak_bytes / MB:.0f} MB" for it in (small[step], large[step])]
        factors = [f"{factor:.1f}" for factor in growth(small[step], large[step])]
        print(f"| {' | '.join([step, *costs, *factors])} |")
    print(f"\nLoad of the machine: {os.getloadavg()[0]:.1f}")
    return all(max(growth(small[step], large[step])) <= GROWTH_MAX for step in small)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--ours", metavar="PROGRAM", help="Seawall (default: SERVER, or else a release is built)")
    add("--keys", metavar="N", type=int, help="the smaller number of keys (default: 1000000, or 100000 with --copy)")
    add("--rounds", metavar="N", type=int, default=1, help="runs with each number of keys (default: 1)")
    add("--dir", type=Path, default=Path(), help="where the files are put (default: the current directory)")
    add("--copy", action="store_true", help="measure seawall copy")
    add("--servers", metavar="PROGRAM", help="with --copy: Seawall for the targets (default: that of --ours)")
    options = parser.parse_args()
    if options.keys is None:
        options.keys = 100_000 if options.copy else 1_000_000
    for name, most in LIMITS.items():
        if not 1 <= getattr(options, name) <= most:
            parser.error(f"--{name} must be from 1 to {most}")
    if not options.dir.is_dir():
        parser.error(f"{options.dir} is no directory")
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    home = Path(tempfile.mkdtemp(prefix="backup-scale-", dir=options.dir)).resolve()
    try:
        is_linear = run(options, home)
    except (Failed, Refused, OSError) as error:
        print(f"ci/backup-scale: {error}\nThe logs are in {home}.", file=sys.stderr)
        sys.exit(2)
    shutil.rmtree(home)
    if not is_linear:
        sys.exit(f"ci/backup-scale: a time or a memory has grown more than {GROWTH_MAX} times")
