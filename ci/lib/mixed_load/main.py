"""Compares servers under a load like an application's: a cache with TTLs, sessions in hashes, job queues and a script.

  ci/mixed-load NAME=COMMAND [NAME=COMMAND ...] [--only cpu|latency] [--scale F] [--rate N] [--rounds N] [--json FILE]

COMMAND starts a server in the foreground. Each runs as a primary with `appendonly yes`, one replica, and a `maxmemory` of
256 MB that is reached, so that it evicts by `allkeys-lru`. The servers take turns, and get the same requests from 50 clients.

  cpu      CPU time for a request, with all threads and child processes. A million requests come one at a time, and a million
           in pipelines of 16, with one rewrite of the AOF each. The primary has one core; replica and load share another
  latency  percentiles at a fixed rate during a BGSAVE, and during a full resync (`resync_`). A request's time counts from
           when it was due. `send_delay` is the part of it that the load itself has caused

It takes about a minute for each server. The requests come from seawall-load (tests/load), which is built unless SEAWALL_LOAD
names it. That program also runs alone against any server: see its --help.
"""

import argparse
import json

from lib.arguments import by_name, count, output_file, positive
from lib.mixed_load import cpu, generator, latency
from lib.performance.command_line import Parser, exit_on_errors
from lib.performance.markdown import print_comparison

# On two cores, a higher rate leaves no core for the save, and measures the scheduler.
RATE = 5000
ROUNDS = 3


def measure(options: argparse.Namespace) -> dict[str, dict[str, dict[str, float]]]:
    """The figures by test, server and name."""
    commands, results = options.servers, {}
    generator.program()
    if options.only != "latency":
        results = cpu.measure(commands, options.scale, options.rounds or 1)
        for test, by_server in results.items():
            print_comparison(test, by_server)
    if options.only != "cpu":
        results["latency"] = latency.measure(commands, options.scale, options.rate, options.rounds or ROUNDS)
        print_comparison(f"{options.rate} requests a second", results["latency"])
    return results


def main() -> None:
    parser = Parser(__doc__)
    parser.add_servers()
    parser.add_argument("--only", choices=["cpu", "latency"])
    parser.add_argument("--scale", type=positive, default=1, metavar="F", help="multiplies maxmemory and requests")
    parser.add_argument("--rate", type=count, default=RATE, metavar="N", help=f"requests a second for latency ({RATE})")
    parser.add_argument("--rounds", type=count, metavar="N", help=f"figures are medians of N runs (cpu: 1, latency: {ROUNDS})")
    parser.add_argument("--json", type=output_file, metavar="FILE", help="also writes the figures there")
    options = parser.parse_args()
    options.servers = by_name(parser, options.servers)
    with exit_on_errors("ci/mixed-load", 1):
        results = measure(options)
        if options.json:
            options.json.write_text(json.dumps(results, indent=1) + "\n")
