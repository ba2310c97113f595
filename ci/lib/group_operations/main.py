"""Tries with real processes what happens to a group in operation. Each case has a network namespace of its own.

  ci/group-operations [--ours PROGRAM] [--old PROGRAM] [CASE...]

  example     The first code block of docs/strong-mode.md, as written, on three machines with its addresses.
              A client writes, the primary is killed, and the client reads.
  upgrade     A group of the old program is upgraded member by member under load. Each member must have all acknowledged
              writes, and no problem, warning or data error.
                /primary-last    only restarts
                /primary-first   after each restart, each member is the primary for a while
  full-disk   Each member has a disk of 40 MB. No process may end, and a restart must find all acknowledged writes.
                /one-key         420 writes of 100 KB to one key. One that gets MISCONF must succeed within 30 s
                /many-keys       new keys until MISCONF. Reads, DEL and FLUSHALL must work, and then writes within 30 s
                /other-file      a file fills each disk. Writes must get MISCONF until it is removed, and reads must work
  cut-log     C is down. A and B acknowledge writes, and are killed. B's log loses those writes. B and C start, and
              then A. All must have the writes in the end.
                /within-command, /before-checksum, /between-commands   where the log is cut
                /zeros           the writes are replaced by zeros
  move        A slot moves between two shards. No shard may fail over, and both must take writes afterwards.
                /small-target, /tiny-target   25 or 60 MB go to disks of 60 MB that have 15. Plan and target must refuse
                /small-source    the source's disks need a rewrite during a slow snapshot
                /costly          the changes are few bytes that take long
  large-move  The same for a Bloom filter of 650 MB. Needs 6 GB of memory

A CASE is a name such as `cut-log` or `cut-log/zeros`. Without --old, the release 82515957 is built from this repository,
unoptimised and only once. Needs root. A failed case keeps its logs. Takes a few minutes.
"""

from functools import partial
from pathlib import Path

from lib.cases import Case, Runner, case_parser
from lib.group_operations import full_disk, moves
from lib.group_operations.cut_log import DAMAGES, run_cut_log
from lib.group_operations.example import run_example
from lib.group_operations.upgrade import RELEASE, run_upgrade
from lib.programs import ROOT

CASES: dict[str, Case] = {
    "example": run_example,
    "upgrade/primary-last": partial(run_upgrade, is_primary_first=False),
    "upgrade/primary-first": partial(run_upgrade, is_primary_first=True),
    "full-disk/one-key": full_disk.overwrite_one_key,
    "full-disk/many-keys": full_disk.fill_with_keys,
    "full-disk/other-file": full_disk.fill_with_other_file,
    **{f"cut-log/{name}": partial(run_cut_log, damage=damage) for name, damage in DAMAGES.items()},
    "move/small-target": partial(moves.small_target, megabytes=25),
    "move/tiny-target": partial(moves.small_target, megabytes=60),
    "move/small-source": moves.small_source,
    "move/costly": moves.costly_changes,
    "large-move": moves.large_filter,
}


def main() -> None:
    parser = case_parser("ci/group-operations", __doc__, RELEASE)
    parser.add_argument("--manual", metavar="FILE", type=Path, default=ROOT / "docs/strong-mode.md", help="another page for `example`")
    runner = Runner(parser, CASES)
    runner.run(needs_old=runner.has("upgrade"))
