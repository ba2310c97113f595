"""Runs the worker and the PostgreSQL of docs/change-feed.md, as they stand in the page.

  example         the page's commands at one server, and awkward keys and values
  faults          a group under ci/jepsen, while the worker is killed and PostgreSQL crashes. The table must end equal to
                  the keys. Redis 8.8 with Sentinel and keyspace notifications gets the same faults, and must lose events
  strong-cluster  primaries and the worker are killed while slots move, and keys are flushed, expire and are evicted.
                  The table must end equal to the keys
  cluster         the same in Cluster

Needs Debian's package postgresql. `faults` also needs what ci/jepsen needs and `ci/install peers`, and takes three
minutes. A failed run keeps its folder.
"""

import json
import os
import shlex
import subprocess
import sys
from functools import partial
from pathlib import Path

from lib.arguments import program
from lib.cases import Runner, Setup, case_parser
from lib.checks import require
from lib.group_clients.libraries import REDIS_PY
from lib.installers import python_with
from lib.manual.shell import adopt_daemons, kill_children
from lib.outbox.clusters import TOPOLOGIES, check_cluster
from lib.outbox.example import check_example
from lib.outbox.page import lay_out
from lib.outbox.results import RESULTS_FILE, Result, print_table, problems
from lib.outbox.workload import SECONDS
from lib.programs import CACHE, ROOT, build, installed, path_of
from lib.waiting import Failed

PACKAGES = [f"redis=={REDIS_PY}", "psycopg[binary]==3.3.11"]
FAULTS = ["kill", "partition", "power-loss", "pause"] * 2
# The harness's own client only sets the length of the run.
COMMON = f"--nodes 3 --clients 1 --clients-sit outside --rate 5 --operations {5 * SECONDS}"
DEPLOYMENTS = {
    "feed": "--topology group",
    "notifications": "--topology sentinel --quorum 2 --down-after-ms 1000 --failover-timeout-ms 2000 --persistence always "
    "--set 'notify-keyspace-events KA' --set 'repl-diskless-sync-delay 0'",
}


def prepare(setup: Setup) -> Path:
    """Returns the Python of the worker."""
    require(any(Path("/usr/lib/postgresql").glob("*/bin/initdb")), "PostgreSQL is missing: install Debian's package postgresql")
    setup.stack.callback(kill_children)
    return python_with(CACHE / "outbox", *PACKAGES)


def built_harness() -> str:
    build("seawall-jepsen")
    return path_of("seawall-jepsen")


def start_trial(home: Path, harness: str, server: str, seed: int) -> subprocess.Popen[bytes]:
    """The name of `home` chooses the deployment."""
    words = [harness, *shlex.split(f"{COMMON} {DEPLOYMENTS[home.name]}"), "--server", server, "--seed", str(seed), "--out", "jepsen"]
    words += [f"--fault={fault} primary at {4 + turn * SECONDS // len(FAULTS)} for 8" for turn, fault in enumerate(FAULTS)]
    words += ["--beside", shlex.join([sys.executable, "-m", "lib.outbox.trial", home.name, str(seed)])]
    with (home / "jepsen.log").open("wb") as log:
        return subprocess.Popen(words, cwd=home, env={**os.environ, "PYTHONPATH": str(ROOT / "ci")}, stdout=log, stderr=log)


def read_results(home: Path, status: int) -> list[Result]:
    if status:
        raise Failed(f"{(home / 'jepsen.log').read_text(errors='replace')}\nThe run with {home.name} has ended with status {status}")
    return [Result(**fields) for fields in json.loads((home / RESULTS_FILE).read_text())]


def run_faults(setup: Setup, harness: str | None, seed: int) -> str:
    home, server, python, harness = setup.home, setup.ours, prepare(setup), harness or built_harness()
    if not (redis := installed().get("redis88")):
        raise Failed("Redis 8.8 is missing: run ci/install peers")
    servers = {"feed": server, "notifications": redis}
    trials = {name: start_trial(lay_out(home / name, server, python), harness, path, seed) for name, path in servers.items()}
    # Both must end before a failure is raised, so that each removes its PostgreSQL.
    statuses = {name: trial.wait() for name, trial in trials.items()}
    results = [result for name, status in statuses.items() for result in read_results(home / name, status)]
    print_table(results)
    if found := list(problems(results[0], results[1])):
        raise Failed("\n".join(found))
    return "PostgreSQL holds exactly what the group holds"


def run_example(setup: Setup) -> str:
    check_example(lay_out(setup.home / "example", setup.ours, prepare(setup)))
    return "the page's commands work"


def run_cluster(setup: Setup, topology: str, seed: int) -> str:
    return check_cluster(setup, lay_out(setup.home / "worker", setup.ours, prepare(setup)), topology, seed)


def main() -> None:
    parser = case_parser("python3 -m lib.outbox", __doc__)
    parser.add_argument("--jepsen", type=program, metavar="PROGRAM", help="seawall-jepsen (default: it is built)")
    parser.add_argument("--seed", type=int, default=1, help="chooses when the worker and PostgreSQL are killed (default: 1)")
    options = parser.parse_args()
    adopt_daemons()
    clusters = {name: partial(run_cluster, topology=name, seed=options.seed) for name in TOPOLOGIES}
    runner = Runner(parser, {"example": run_example, "faults": partial(run_faults, harness=options.jepsen, seed=options.seed), **clusters})
    runner.run(own_networks=False)
