"""Three regions under faults, and the control that shows that each check can fail.

A round has one fault within a region, during delays and two partitions between regions. `REGION WAIT 1` promises that
a write survives the loss of one region, so the regions must become equal before the next round harms another.
"""

import itertools
import random
import time
from collections.abc import Sequence
from functools import partial

from lib.cases import Setup
from lib.checks import expect, require
from lib.regions import faults, ledger
from lib.regions.clients import advance, writing
from lib.regions.deployment import MACHINES, start_three_regions
from lib.regions.servers import (
    TIMEOUT_S,
    difference,
    figure,
    inequality,
    send_text,
    wait_for_state,
)
from lib.servers import Server
from lib.topologies.network import Network
from lib.waiting import Failed, wait_for

# The range of the time from one change of the faults to the next.
STEP_S = (0.5, 4.0)
STATISTICS = ("merges", "partial_syncs", "conflicts")


class Trial:
    def __init__(self, setup: Setup, seed: int, options: Sequence[str] = ()) -> None:
        self.network = Network(setup.stack, MACHINES)
        self.deployment = start_three_regions(setup, self.network, options)
        self.eu, self.ledger, self.chance = self.deployment.regions["eu"], ledger.Ledger(), random.Random(seed)
        self.log, self.last_fault = setup.home / "faults.log", "no fault"
        # By process ID, since a restart resets them.
        self.statistics: dict[int, dict[str, int]] = {}

    def warm_up(self) -> None:
        with writing(self.deployment.servers, self.ledger, self.chance):
            advance(self.ledger, 100)
            for region in self.deployment.regions.values():
                faults.copy_files(region)
            self.deployment.wait_until_linked()
        self.check()

    def hold(self, event: str) -> None:
        """Logs a change of the faults, and lets the clients write under it."""
        with self.log.open("a") as log:
            print(time.strftime("%H:%M:%S"), event, file=log)
        time.sleep(self.chance.uniform(*STEP_S))

    def run_round(self, name: str, fault: faults.Fault) -> None:
        self.last_fault = name
        with writing(self.deployment.servers, self.ledger, self.chance):
            faults.delay(self.deployment, self.network, self.chance)
            self.hold(faults.partition(self.deployment, self.network, self.chance))
            with fault():
                self.hold(name)
            self.hold(f"that has ended, and {faults.partition(self.deployment, self.network, self.chance)}")
            self.network.heal()
            self.deployment.wait_until_linked()
            advance(self.ledger, 5)
        self.check()

    def run_rounds(self, rounds: int | None) -> int:
        """Every fault comes once before any comes again. Returns the number of rounds."""
        choices = list(faults.region_faults(self.deployment, self.network).items())
        self.chance.shuffle(choices)
        for name, fault in itertools.islice(itertools.cycle(choices), rounds or len(choices)):
            self.run_round(name, fault)
        return rounds or len(choices)

    def wait_until_equal(self) -> None:
        deployment = self.deployment
        wait_for("all seven servers are equal", lambda: inequality(deployment.primaries(), deployment.servers) or True, TIMEOUT_S, 0.2)

    def check(self) -> None:
        self.wait_until_equal()
        for primary in self.deployment.primaries():
            expect(f"the findings at {primary.name}", self.ledger.findings(primary), {})
        for server in self.deployment.servers:
            wait_for(f"{server.name} answers INFO", partial(self.read_statistics, server))

    def read_statistics(self, server: Server) -> bool:
        self.statistics[server.process.pid] = {name: figure(server, name) for name in STATISTICS}
        return True

    def check_tombstones(self) -> None:
        """Without keys no counter is left, so every tombstone must go."""

        def are_gone() -> bool | str:
            left = {it.name: figure(it, "tombstones") for it in self.deployment.servers}
            return not any(left.values()) or str(left)

        self.eu.primary().call("FLUSHALL")
        self.wait_until_equal()
        wait_for("no tombstone is left after FLUSHALL", are_gone, TIMEOUT_S, 0.2)

    def totals(self) -> dict[str, int]:
        return {
            "confirmed increments": len(self.ledger.increments.confirmed),
            "confirmed deletions": len(self.ledger.deletions.confirmed),
            "dropped packets": self.network.dropped,
            "delayed packets": self.network.delayed,
            **{name.replace("_", " "): sum(it[name] for it in self.statistics.values()) for name in STATISTICS},
        }


def run_faults(setup: Setup, seed: int, rounds: int | None, options: Sequence[str] = ()) -> str:
    trial = Trial(setup, seed, options)
    try:
        trial.warm_up()
        done = trial.run_rounds(rounds)
        trial.check_tombstones()
    except Failed as failure:
        raise Failed(f"seed {seed}, after {trial.last_fault}: {failure}") from None
    totals = trial.totals()
    # A few rounds may need no merge.
    require(all(count for name, count in totals.items() if name != "merges" or not rounds), f"the run has tried too little: {totals}")
    return f"seed {seed}, {done} rounds, " + ", ".join(f"{count:,} {name}" for name, count in totals.items())


def lose_unconfirmed_writes(trial: Trial) -> None:
    """A client takes its writes for confirmed although its region is cut off. Then that region gets old files."""
    deployment = trial.deployment
    trial.network.cuts = trial.network.around(trial.eu.machines())
    with writing(trial.eu.servers, trial.ledger, trial.chance, peers=0):
        advance(trial.ledger, 50)
    require(difference(deployment.primaries()), "the keys seem equal during a partition")
    require(inequality(trial.eu.servers, deployment.servers), "the digests seem equal during a partition")
    # Over a link that is still open, the kernel would deliver the writes even after the kill.
    for name in ("us", "ap"):
        wait_for_state(deployment.regions[name].primary(), "eu", "connecting")
    with faults.killed_region(trial.eu, faults.restore_files):
        trial.network.heal()
    trial.wait_until_equal()


def run_control(setup: Setup, seed: int) -> str:
    trial = Trial(setup, seed)
    trial.warm_up()
    lose_unconfirmed_writes(trial)
    server, expected = trial.eu.primary(), {ledger.LOST_INCREMENTS, ledger.LOST_ITEMS, ledger.RETURNED}
    expect("the findings without REGION WAIT", set(trial.ledger.findings(server)), expected)
    for command, finding in [("INCR total", ledger.WRONG_COUNTER), ("LPOP amount-list", ledger.WRONG_LIST), ("SADD amounts 0", ledger.UNSENT)]:
        send_text(server, command)
        expected.add(finding)
        expect(f"the findings after {command}", set(trial.ledger.findings(server)), expected)
    return f"regions that are cut off differ, and all {len(expected)} checks of the ledger have failed where they must"
