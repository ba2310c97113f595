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
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from lib.backup_scale import copying
from lib.backup_scale.measures import Cost, measure
from lib.performance.command_line import Parser, site_kept_on_errors
from lib.performance.rows import Row, median_rows, print_rows
from lib.topologies.site import Site

FACTOR = 10
GROWTH_MAX = 12
KEYS, COPIED_KEYS = 1_000_000, 100_000
MB = 1 << 20

Measurement = Callable[[Site, int], dict[str, Cost]]


def costs_of(measurement: Measurement, site: Site, keys: int) -> dict[str, Cost]:
    """The tools run in the site's folder, so they need an absolute path. The large files are removed after a success."""
    home = site.home / str(keys)
    with ExitStack() as stack:
        costs = measurement(Site(shlex.quote(str(Path(site.command).resolve())), home, stack), keys)
    shutil.rmtree(home)
    return costs


def growth_rows(measurement: Measurement, site: Site, keys: int) -> Iterator[Row]:
    small, large = (costs_of(measurement, site, it) for it in (keys, FACTOR * keys))
    for step in small:
        title, against = f"{step}, {FACTOR * keys:,} keys", f"{keys:,} keys"
        yield Row(f"{title}: seconds", [large[step].seconds, small[step].seconds], GROWTH_MAX, against)
        yield Row(f"{title}: peak MB", [large[step].peak_bytes / MB, max(small[step].peak_bytes, 1) / MB], GROWTH_MAX, against)


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_ours()
    parser.add_count("--keys", None, 10_000_000, f"the smaller number of keys (default: {KEYS}, or {COPIED_KEYS} with --copy)")
    parser.add_count("--rounds", 1, 20, "runs with each number of keys")
    parser.add_dir()
    parser.add_argument("--copy", action="store_true", help="measure seawall copy")
    parser.add_argument("--servers", metavar="PROGRAM", help="with --copy: Seawall for the targets (default: that of --ours)")
    return parser.parse_args()


def main() -> None:
    options = parsed()
    measurement: Measurement = partial(copying.measure, servers=options.servers) if options.copy else measure
    keys = options.keys or (COPIED_KEYS if options.copy else KEYS)
    with site_kept_on_errors("ci/backup-scale", options) as site:
        missed = print_rows(median_rows(row for _ in range(options.rounds) for row in growth_rows(measurement, site, keys)))
    if missed:
        sys.exit(f"ci/backup-scale: a time or a memory has grown more than {GROWTH_MAX} times")
