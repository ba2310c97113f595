"""Three regions on seven machines: `eu` is one server, `us` has replicas and sentinels, and `ap` is a group."""

import shlex
from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import suppress

from lib.failovers import group as sentinel
from lib.group_operations.group import PORTS, Group, Member, Setup
from lib.group_operations.upgrade import hand_over
from lib.regions.servers import OPTIONS, TIMEOUT_S, expect_alive, inequality
from lib.resp import Refused
from lib.servers import Machine, Server
from lib.topologies.network import Network
from lib.waiting import wait_for

POLL_S = 0.2
DOWN_AFTER_MS = 3000
# Some partitions outlast a link, and some do not. The AOF is rewritten often, so that restarts load snapshots too.
SETTINGS = "--appendonly yes --repl-timeout 5 --repl-ping-replica-period 1 --auto-aof-rewrite-min-size 256kb"


def addresses(machines: Sequence[Machine]) -> list[str]:
    return [f"{machine.address}:{port}" for machine, port in zip(machines, PORTS, strict=False)]


def acts_as_primary(server: Server) -> bool:
    with suppress(OSError, Refused):
        return bool(server.call("ROLE")[0] == b"master")
    return False


class Region(ABC):
    name: str
    servers: Sequence[Server]

    @abstractmethod
    def wait_until_healthy(self) -> None:
        """Waits until the region has one primary, which all other servers follow."""

    def machines(self) -> list[Machine]:
        return [server.machine for server in self.servers]

    def primary(self, other_than: Server | None = None) -> Server:
        candidates = [server for server in self.servers if server is not other_than]

        def find() -> Server | None:
            expect_alive(candidates)
            return next(filter(acts_as_primary, candidates), None)

        found = wait_for(f"{self.name} has a primary", find, TIMEOUT_S, POLL_S)
        assert isinstance(found, Server)
        return found


class Single(Region):
    name = "eu"

    def __init__(self, setup: Setup, machines: Sequence[Machine], options: Sequence[str]) -> None:
        self.servers = [Server("eu", shlex.quote(setup.ours), str(setup.home / "eu"), *options, port=PORTS[0], machine=machines[0])]
        setup.stack.callback(self.servers[0].kill)

    def wait_until_healthy(self) -> None:
        self.primary()


class WithSentinel(Region):
    name = "us"

    def __init__(self, setup: Setup, machines: Sequence[Machine], options: Sequence[str]) -> None:
        # The servers are started first. Each machine then gets a sentinel, which takes none of the options.
        each, programs = iter([options] * sentinel.SERVERS), {"us": shlex.quote(setup.ours)}
        self.group = sentinel.Group(
            setup.home / "us", PORTS[0], programs, "us", ["us"] * 3, DOWN_AFTER_MS, machines=[*machines] * 2, options=lambda: next(each, ())
        )
        setup.stack.callback(self.group.end)
        self.servers = self.group.servers
        for server in self.servers:
            server.call("CONFIG", "REWRITE")

    def wait_until_healthy(self) -> None:
        self.group.settle("us has one primary that all follow")

    def hand_over(self) -> None:
        former = self.primary()
        wait_for("a failover begins", lambda: self.group.sentinels[0].call("SENTINEL", "FAILOVER", sentinel.NAME) == "OK", pause=POLL_S)
        self.primary(other_than=former)


class InGroup(Region):
    name = "ap"

    def __init__(self, setup: Setup, machines: Sequence[Machine], options: Sequence[str]) -> None:
        members, options = [], [*options, "--group", "main", *addresses(machines)]
        for machine, port in zip(machines, PORTS, strict=True):
            members.append(Member(f"ap at {port}", shlex.quote(setup.ours), f"{setup.home}/ap/{port}", *options, port=port, machine=machine))
            setup.stack.callback(members[-1].kill)
        self.servers, self.group = members, Group(members)

    def wait_until_healthy(self) -> None:
        self.group.wait_until_healthy()

    def hand_over(self) -> None:
        hand_over(self.group, self.group.primary_first()[1])


def region_options(name: str, places: dict[str, list[Machine]]) -> list[str]:
    peers = (word for peer in places if peer != name for word in ("--region-peer", peer, *addresses(places[peer])))
    return ["--region", name, *peers, *OPTIONS, *SETTINGS.split()]


class Deployment:
    def __init__(self, setup: Setup, options: Sequence[str]) -> None:
        self.network = Network(setup.stack, 7)
        machines = self.network.machines
        places = {"eu": machines[:1], "us": machines[1:4], "ap": machines[4:]}
        self.eu = Single(setup, places["eu"], [*region_options("eu", places), *options])
        self.ap = InGroup(setup, places["ap"], [*region_options("ap", places), *options])
        self.us = WithSentinel(setup, places["us"], [*region_options("us", places), *options])
        self.regions = [self.eu, self.us, self.ap]
        self.servers = [server for region in self.regions for server in region.servers]
        self.wait_until_linked()

    def primaries(self) -> list[Server]:
        return [region.primary() for region in self.regions]

    def wait_until_linked(self) -> None:
        """Waits until each region is healthy, and both peers confirm its writes. Clients may write meanwhile."""

        def are_confirmed() -> bool | str:
            waiting = (it for it in self.primaries() if it.call("REGION", "WAIT", 2, 5000) < 2)
            return not any(waiting) or "".join(f"\n  {it.name}: {it.fields('regions')}" for it in self.primaries())

        expect_alive(self.servers)
        for region in self.regions:
            region.wait_until_healthy()
        wait_for("both peers confirm the writes of each region", are_confirmed, TIMEOUT_S, POLL_S)

    def wait_until_equal(self) -> None:
        wait_for("all seven servers are equal", lambda: inequality(self.primaries(), self.servers) or True, TIMEOUT_S, POLL_S)
