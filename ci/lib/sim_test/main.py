"""Checks the verdicts of `seawall-sim test` with unchanged client libraries.

  ci/sim-test --sim PROGRAM [PART...]

  findings           A second holder, a duplicate and lost jobs are found. Each replay repeats its finding 9 times of 10.
  like-redis         They are found with --like-redis, too.
  right              Four right programs pass at least 50 runs each on a group.
  right-with-losses  With Sentinel and Cluster, three of them have no finding but lost writes.
  truth              The reported numbers of lost and duplicate writes agree with a program's log, in each topology.
  libraries          Prints the findings for Celery, rq and go-redis, which must pass without a fault.
  history            porcupine-rs and edn_format read exported histories.
  scale              Prints times and memory. They decide nothing.

Without a part it runs all. Exits with status 1 if a check fails, and keeps the reports then.
Needs npm and cargo, and for go-redis apt-get and micromamba. See docs/testing/compatibility.md.
"""

import argparse
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lib.arguments import count
from lib.servers import exit_on_signals
from lib.sim_test import histories, scale, verdicts
from lib.sim_test.simulator import Simulator, note
from lib.waiting import Failed

PARTS = {
    "findings": verdicts.findings,
    "like-redis": verdicts.like_redis,
    "right": verdicts.right,
    "right-with-losses": verdicts.right_with_losses,
    "truth": histories.truth,
    "libraries": verdicts.libraries,
    "history": histories.history,
    "scale": scale.scale,
}


def executable(word: str) -> Path:
    if not (path := shutil.which(word)):
        raise argparse.ArgumentTypeError(f"{word} is not a program")
    return Path(path).absolute()


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART")
    add("--sim", required=True, type=executable, metavar="PROGRAM", help="the seawall-sim to check")
    add("--jobs", type=count, default=3, metavar="N", help="runs at a time, by default 3")
    add("--only", action="append", default=[], metavar="NAME", help="one program or topology of the part; may be repeated")
    add("--keep", action="store_true", help="keeps the reports if all checks pass, too")
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are: {', '.join(PARTS)}")
    return options


def run_part(sim: Simulator, name: str) -> None:
    print(f"=== {name}", flush=True)
    start = time.monotonic()
    try:
        PARTS[name](sim)
    except (Failed, OSError, subprocess.TimeoutExpired) as error:
        print(f"FAILED  {error}")
        sim.failures += 1
    note(f"{name} took {time.monotonic() - start:.0f} s")


def main() -> None:
    options = parsed()
    exit_on_signals()
    home = Path(tempfile.mkdtemp(prefix="sim-test-"))
    # Printed replays find it by this name. It is a copy, so that a build meanwhile does not change it.
    sim = Simulator(Path(shutil.copy(options.sim, home / "seawall-sim")), home, options.jobs, options.only)
    for name in options.parts or PARTS:
        run_part(sim, name)
    if sim.failures or options.keep:
        print(f"The reports are in {home}.")
    else:
        shutil.rmtree(home)
    sys.exit(1 if sim.failures else 0)
