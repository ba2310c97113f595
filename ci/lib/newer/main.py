"""Tests the way in from Redis 8.12, Valkey 9.2 and releases that nobody has seen. None of those servers runs.

Their snapshots and payloads come from a writer that follows their sources, and a mock serves them.

  known      each snapshot arrives whole as a file, at a replica, and by copy, backup and restore
  unknown    with one value of an unknown type, each of these names the key and changes nothing
  files      files of the programs lz4 and zstd, and files for them
  links      compressed replication, in both directions
  defaults   the directives of the servers' default configuration files
  redis88    Seawall's compressed files in Redis 8.8. It runs only if it is named, and needs `ci/install peers`
"""

from lib.cases import Runner, case_parser
from lib.newer import compressed, defaults, links, ways


def main() -> None:
    cases = ways.CASES | compressed.CASES | links.CASES | defaults.CASES | compressed.WITH_PEERS
    Runner(case_parser("ci/newer", __doc__), cases, only_by_name=compressed.WITH_PEERS).run(own_networks=False)
