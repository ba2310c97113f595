"""Checks the verdicts of `seawall-sim test` with unchanged client libraries.

  ci/sim-test --sim PROGRAM [PART...]

  findings           A second holder, a duplicate and lost jobs are found. Each replay repeats its finding 9 times of 10.
  like-redis         They are found with --like-redis, too.
  right              Four right programs pass at least 50 runs each on a group.
  right-with-losses  With Sentinel and Cluster, three of them have no finding but lost writes.
  pairs              The faulty version of a library fails, and the mended one passes, in at least four of five pairs.
  sound              Ten sound programs on current libraries pass at least 20 runs each.
  sound-when-busy    With busy cores they pass, or have no proof.
  truth              The reported numbers of lost and duplicate writes agree with a program's log, in each topology.
  libraries          Prints the findings for Celery, rq and go-redis, which must pass without a fault.
  history            porcupine-rs and edn_format read exported histories.
  scale              Prints times and memory. They decide nothing.

Without a part it runs all. Exits with status 1 if a check fails, and keeps the reports then.
Needs npm and cargo, and for go-redis apt-get and micromamba. See docs/testing/compatibility.md.
"""

import argparse
import shutil
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lib.arguments import count, program
from lib.cases import Runner, Setup, case_parser
from lib.checks import require
from lib.sim_test import histories, pairs, scale, sound, verdicts
from lib.sim_test.simulator import Simulator

PARTS = {
    "findings": verdicts.findings,
    "like-redis": verdicts.like_redis,
    "right": verdicts.right,
    "right-with-losses": verdicts.right_with_losses,
    "pairs": pairs.pairs,
    "sound": sound.sound,
    "sound-when-busy": sound.sound_when_busy,
    "truth": histories.truth,
    "libraries": verdicts.libraries,
    "history": histories.history,
    "scale": scale.scale,
}


def run_part(setup: Setup, part: Callable[[Simulator], None], options: argparse.Namespace) -> str:
    # Printed replays find the program by this name. It is a copy, so that a build meanwhile does not change it.
    sim = Simulator(Path(shutil.copy(options.sim, setup.home / "seawall-sim")), setup.home, options.jobs, options.only)
    part(sim)
    require(not sim.failures, f"{sim.failures} checks have failed")
    return "no check has failed"


def main() -> None:
    parser = case_parser("ci/sim-test", __doc__, has_ours=False)
    add = parser.add_argument
    add("--sim", required=True, type=program, metavar="PROGRAM", help="the seawall-sim to check")
    add("--jobs", type=count, default=3, metavar="N", help="runs at a time, by default 3")
    add("--only", action="append", default=[], metavar="NAME", help="one program or topology of the part; may be repeated")
    options = parser.parse_args()
    runner = Runner(parser, {name: partial(run_part, part=part, options=options) for name, part in PARTS.items()})
    runner.run(needs_ours=False, own_networks=False)
