"""A group with one address in front of it, and the faults that make it fail over."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from lib.ports import free_port
from lib.proxy.fronts import Sidecar, start_haproxy, start_sidecar
from lib.servers import HERE, Machine, Server
from lib.topologies.group import Group, Member, start_group
from lib.topologies.network import Network, both_ways, one_way
from lib.topologies.site import Launch, Site

GROUP_TIMEOUT_MS = 500
MEMBERS = 3
APPLICATION_USER = ("--user", "app", "on", ">secret", "~*", "&*", "+@all")
SIDECAR_USER = ("--user", "sidecar", "on", ">other", "+proxy")
SIDECAR_LOGIN = ("--masteruser", "sidecar", "--masterauth", "other")
# In this time each client's next write is committed.
SILENT_S = 0.1
# Longer than the 6 s after which BullMQ 6.1.2 stops for ever.
OUTAGE_S = 8


def member_options(timeout_ms: int = GROUP_TIMEOUT_MS) -> list[str]:
    return ["--protected-mode", "no", "--group-timeout", str(timeout_ms), *APPLICATION_USER]


def start_members(site: Site, *options: str, machines: Sequence[Machine] = (HERE,) * MEMBERS, timeout_ms: int = GROUP_TIMEOUT_MS) -> Group:
    launches = [Launch(("--http-port", str(free_port()), "--http-bind", it.address), machine=it) for it in machines]
    return start_group(site, *member_options(timeout_ms), *options, launches=launches)


@dataclass(frozen=True)
class Deployment:
    group: Group
    # A sidecar, or HAProxy.
    front: Server
    network: Network

    @property
    def address(self) -> tuple[str, int]:
        return self.front.machine.address, self.front.port

    @property
    def sidecar(self) -> Sidecar:
        assert isinstance(self.front, Sidecar)
        return self.front


def deploy(site: Site, *sidecar_options: str, has_haproxy: bool = False) -> Deployment:
    """Each process has a machine of its own. The clients reach the front whatever is cut."""
    network = Network(site.stack, MEMBERS + 1)
    *machines, last = network.machines
    if has_haproxy:
        group = start_members(site, machines=machines)
        return Deployment(group, start_haproxy(site, group.servers, last), network)
    group = start_members(site, *SIDECAR_USER, machines=machines)
    return Deployment(group, start_sidecar(site, group, *SIDECAR_LOGIN, *sidecar_options, machine=last), network)


# ---- Each fault gets the primary. `repair` undoes it.


def kill(_: Deployment, primary: Member) -> None:
    primary.kill()


def stop(_: Deployment, primary: Member) -> None:
    primary.pause()


def cut_off(deployment: Deployment, primary: Member) -> None:
    deployment.network.cuts = deployment.network.around([primary.machine])


def cut_from_members(deployment: Deployment, primary: Member) -> None:
    """The front still reaches the primary, whose writes cannot be committed."""
    others = [it.machine for it in deployment.group.servers if it is not primary]
    deployment.network.cuts = both_ways([primary.machine], others)


def lose_replies(deployment: Deployment, primary: Member) -> None:
    """Before the kill, the primary commits writes whose replies do not reach the front."""
    deployment.network.cuts = one_way([primary.machine], [deployment.front.machine])
    time.sleep(SILENT_S)
    primary.kill()


def hand_over(deployment: Deployment, _: Member) -> None:
    deployment.group.hand_over()


def lose_majority(deployment: Deployment, primary: Member) -> None:
    follower = deployment.group.primary_first()[1]
    primary.kill()
    follower.kill()
    time.sleep(OUTAGE_S)
    follower.start()


Fault = Callable[[Deployment, Member], None]
FAULTS: Sequence[Fault] = (kill, stop, cut_off, lose_replies, cut_from_members, hand_over)


def repair(deployment: Deployment) -> None:
    deployment.network.heal()
    for member in deployment.group.servers:
        if member.is_held:
            member.resume()
    deployment.group.settle()


def fail_over(deployment: Deployment, fault: Fault, wait_for_clients: Callable[[], object]) -> None:
    """The clients must continue while the fault lasts, so that the former primary cannot rescue them."""
    former = deployment.group.primary()
    fault(deployment, former)
    deployment.group.primary(other_than=former)
    wait_for_clients()
    repair(deployment)
