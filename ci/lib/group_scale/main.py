"""Measures how a group with many keys fails over, and how its members catch up.

  ci/group-scale [--ours PROGRAM] [--keys N] [--rounds N] [--megabytes N]

Three members with default settings run on loopback. Their keys have values of 32 bytes. All the time one client
overwrites keys, ten in a pipeline, and sleeps for 5 ms after each. A pause is the time between two of its
acknowledgements, so it includes that sleep and the search for the primary. These are measured:
  - the pause at FAILOVER, and at kill -9 of the primary
  - the primary's memory and AOF while a follower is killed or stopped, and how long that takes to catch up.
    Meanwhile a second client overwrites 10,000 more keys with values of 1,000 bytes, at 25 MB a second at most
  - how long an empty server takes to become a voter, and to have the data

All servers share one disk and the cores, also with the clients. Use a release build, an idle machine, and a --dir on a
real disk. Exits with status 2 if the run could not be completed, and keeps the logs then.
"""

from lib.group_scale.measures import measure
from lib.performance.command_line import Parser, site_kept_on_errors
from lib.performance.rows import print_rows


def main() -> None:
    parser = Parser(__doc__)
    parser.add_ours()
    parser.add_count("--keys", 1_000_000, 100_000_000, "keys of the group")
    parser.add_count("--rounds", 5, 100, "failovers of each kind")
    parser.add_count("--megabytes", 300, 10_000, "what is written while a member is away")
    parser.add_dir()
    options = parser.parse_args()
    with site_kept_on_errors("ci/group-scale", options) as site:
        print_rows(measure(site, options.keys, options.rounds, options.megabytes))
