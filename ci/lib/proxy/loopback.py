"""Short cases on loopback. They need no root and no library, and their verdicts do not depend on speed."""

import random
from collections.abc import Callable, Sequence

from lib.cases import Setup
from lib.checks import require
from lib.ports import free_port
from lib.proxy import plain
from lib.proxy.deployment import (
    MEMBERS,
    SIDECAR_LOGIN,
    SIDECAR_USER,
    member_options,
    start_members,
)
from lib.proxy.fronts import start_sidecar
from lib.proxy.restarts import roll
from lib.resp import Connection
from lib.topologies.group import Group, Member, start_group
from lib.topologies.site import Launch
from lib.waiting import wait_for

CLIENTS_PER_KIND = 4


def kill_before_commit(group: Group, primary: Member) -> None:
    """The followers find writes in their sockets that the primary could not answer. Its successor commits them."""
    followers = [member for member in group.servers if member is not primary]
    for follower in followers:
        follower.pause()
    wait_for("the primary has sent writes that are not committed", lambda: has_uncommitted(primary))
    primary.kill()
    for follower in followers:
        follower.resume()


def has_uncommitted(member: Member) -> bool:
    """A member that has lost the primary's role gets no further writes, so nothing is left to wait for."""
    report = member.report()
    return report["state"] != "primary" or int(report["log_end_offset"]) > int(report["commit_offset"])


FAULTS: Sequence[Callable[[Group, Member], None]] = (
    kill_before_commit,
    lambda _, primary: primary.kill(),
    lambda _, primary: primary.pause(),
    lambda group, _: group.hand_over(),
)


def fail_over_in_each_way(group: Group, clients: Sequence[plain.Client]) -> str:
    """The clients must continue before the former primary returns."""
    plain.advance(clients)
    for fault in FAULTS:
        former = group.primary()
        fault(group, former)
        plain.advance(clients)
        former.resume()
        group.settle()
    plain.advance(clients)
    return f"{len(FAULTS)} failovers, {plain.summary(clients)}, none closed"


def through_sidecar(setup: Setup) -> str:
    group = start_members(setup, *SIDECAR_USER)
    sidecar = start_sidecar(setup, group, *SIDECAR_LOGIN)
    seen = fail_over_in_each_way(group, plain.start_with_subscriber(setup, sidecar.connect, "sidecar"))
    sidecar.expect_resumed()
    return seen


def restart_members(setup: Setup) -> str:
    """A stopping member closes its own clients, and must leave none of their writes in doubt."""
    ports = [free_port() for _ in range(MEMBERS)]
    group = start_group(setup, *member_options(), launches=[Launch(("--proxy-port", str(port))) for port in ports])

    def connect() -> Connection:
        return Connection(random.choice(ports))

    clients = [it for name in range(CLIENTS_PER_KIND) for it in plain.start_clients(setup, connect, name, plain.ReconnectingClient)]
    plain.advance(clients)
    restarts = roll(group, lambda: plain.advance(clients))
    again = [client.connections - 1 for client in clients]
    require(all(again), "a connection has outlived its member")
    return f"{restarts} restarts, {plain.summary(clients)}, {sum(again)} new connections, no write in doubt"
