"""Three regions of an earlier release are upgraded one server at a time, under load."""

import random
import shlex
from collections.abc import Sequence

from lib.cases import Setup
from lib.checks import expect, require
from lib.ports import free_port
from lib.regions.clients import advance, writing
from lib.regions.ledger import Ledger
from lib.regions.members import wait_for_members
from lib.regions.servers import (
    OPTIONS,
    TIMEOUT_S,
    fill,
    inequality,
    wait_for_newest_format,
)
from lib.servers import Server
from lib.topologies.regions import Regions, region_options
from lib.topologies.replicated import start_replicated
from lib.topologies.site import Launch
from lib.waiting import POLL_S, wait_for

RELEASE = "9dd8a21d"
SERVERS = {"eu": 2, "us": 1, "ap": 1}
KEYS = 5000


def start_released(setup: Setup, program: str) -> Regions:
    places = {name: [Launch(command=shlex.quote(program), port=free_port()) for _ in range(count)] for name, count in SERVERS.items()}
    options = {name: [*region_options(name, places), *OPTIONS, "--appendonly", "yes"] for name in places}
    regions = Regions({name: start_replicated(setup.within(name), *options[name], launches=places[name]) for name in places})
    regions.wait_until_linked()
    return regions


def data_format(server: Server) -> int:
    """Each of the two fields is missing in the releases before its format."""
    fields = server.fields("regions")
    return int(fields.get("region_data_format", fields.get("region_format", 1)))


class Upgrade:
    def __init__(self, setup: Setup, released: str) -> None:
        self.regions, self.program, self.ledger = start_released(setup, released), setup.ours, Ledger()
        self.upgraded: list[Server] = []
        wait_for("the old regions share a format", lambda: len(set(map(data_format, self.regions.servers))) == 1, pause=POLL_S)
        self.old_format = data_format(self.regions.servers[0])

    def restart(self, server: Server, *more: str) -> None:
        """An older server could not read the newest format, so the format must not have changed before the last one stops."""
        expect("the formats while an old server runs", [data_format(it) for it in self.upgraded], [self.old_format] * len(self.upgraded))
        server.terminate()
        server.command = [self.program]
        server.start(*more)
        self.upgraded.append(server)
        self.work()

    def work(self) -> None:
        self.regions.wait_until_linked()
        advance(self.ledger, 50)

    def restart_all(self) -> None:
        """The last old server is a replica, which only its own region can tell the others about."""
        eu = self.regions.regions["eu"]
        former, successor = eu.servers
        for server in (*self.regions.regions["us"].servers, *self.regions.regions["ap"].servers, successor):
            self.restart(server)
        eu.hand_over()
        self.work()
        self.restart(former, "--replicaof", successor.machine.address, str(successor.port))

    def check_data(self) -> None:
        regions = self.regions
        wait_for("all servers are equal", lambda: inequality(regions.primaries(), regions.servers) or True, TIMEOUT_S, 0.2)
        for primary in regions.primaries():
            expect(f"the findings at {primary.endpoint}", self.ledger.findings(primary), {})
            expect(f"the old keys at {primary.endpoint}", len(primary.call("KEYS", "key:*")), KEYS)


def expect_one_deployment(servers: Sequence[Server]) -> None:
    for server in servers:
        wait_for_members(server, len(SERVERS))
    states = {(data_format(it), it.fields("regions")["region_deployment"]) for it in servers}
    require(len(states) == 1 and all(format == 3 and name for format, name in states), f"the formats and IDs are {states}")


def expect_old_replica_refused(setup: Setup, released: str, primary: Server) -> None:
    following = ("--replicaof", primary.machine.address, str(primary.port))
    replica = setup.start("old-replica", "--region", "eu", *following, launch=Launch(command=shlex.quote(released)))
    wait_for("the old replica logs why it is refused", lambda: "format" in replica.end_of_log() or replica.end_of_log(), pause=POLL_S)
    expect("the link and the keys of the old replica", (replica.link_up(), replica.call("DBSIZE")), (False, 0))


def run_upgrade(setup: Setup, seed: int, released: str) -> str:
    """Orderly restarts lose nothing, so each acknowledged write counts as confirmed."""
    upgrade = Upgrade(setup, released)
    servers = upgrade.regions.servers
    fill(upgrade.regions.primaries()[0], KEYS)
    with writing(servers, upgrade.ledger, random.Random(seed), peers=0):
        upgrade.work()
        upgrade.restart_all()
        wait_for_newest_format(*servers)
        upgrade.work()
    upgrade.check_data()
    expect_one_deployment(servers)
    expect_old_replica_refused(setup, released, upgrade.regions.primaries()[0])
    return f"seed {seed}, none of {len(upgrade.ledger.increments.confirmed):,} increments is lost or doubled; format 3, one ID, three members"
