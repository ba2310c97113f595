"""The deployments in which a password is rotated: how each changes a user as the manual says, and how it fails over."""

import shlex
import signal
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Protocol

from lib.access.servers import SHARED, USER, wait_for_same_users
from lib.clusters.nodes import Cluster
from lib.commands import run
from lib.discovery import Address, Finder, by_sentinels, by_slots
from lib.failovers import group as sentinel
from lib.group_operations.group import (
    POLL_S,
    PORTS,
    SENTINEL_OFFSET,
    Group,
    Setup,
    start_group,
)
from lib.group_operations.moves import start_shard
from lib.group_operations.upgrade import hand_over
from lib.resp import Connection
from lib.servers import Server
from lib.upgrade.deployments import addresses, is_primary
from lib.waiting import wait_for

KILL, STOP, HANDOVER = "kill -9", "SIGSTOP", "handover"
# The checks send many wrong passwords.
OPTIONS = (*SHARED, "--audit-log", "audit.jsonl", "--auth-failure-delay", "0")
# After this time a client gives up on a stopped server.
CLIENT_TIMEOUT_S = 1
DOWN_AFTER_MS = 3000


class Deployment(Protocol):
    find: Finder
    faults: Sequence[str]
    servers: Sequence[Server]
    # Whether even a primary that does not know of its successor must refuse a revoked password.
    is_strong: bool

    def primary(self) -> Server:
        """In a cluster, that of the shard that fails."""

    def change(self, *rules: str) -> None:
        """Returns when the manual says that the change is safe."""

    def fail_over(self, fault: str) -> None:
        """Returns when another server is the primary."""

    def heal(self) -> None:
        """Brings the former primary back."""


def connect(address: Address) -> Connection:
    return Connection(address[1], CLIENT_TIMEOUT_S, host=address[0])


def link_user(rights: str) -> list[str]:
    """Links get only the rights that the manual names."""
    return ["--user", "link", "on", ">link-password", *rights.split(), "--masteruser", "link", "--masterauth", "link-password"]


class Outage:
    """At most one server that is killed or stopped."""

    server: Server | None = None

    def begin(self, server: Server, fault: str) -> None:
        self.server = server
        if fault == KILL:
            server.kill()
        else:
            server.signal(signal.SIGSTOP)

    def end(self) -> None:
        server, self.server = self.server, None
        if server and server.alive():
            server.signal(signal.SIGCONT)
        elif server:
            server.start()

    def others(self, servers: Sequence[Server]) -> list[Server]:
        return [server for server in servers if server is not self.server]


class InGroups:
    """One group, or the shards of a strong cluster. The first group fails, and the groups take turns at getting changes."""

    faults: Sequence[str] = [KILL, HANDOVER, STOP, HANDOVER, KILL, STOP]
    is_strong = True

    def __init__(self, groups: Sequence[Group], find: Finder) -> None:
        self.groups, self.find, self.outage, self.changes = groups, find, Outage(), 0
        self.servers: Sequence[Server] = [member for group in groups for member in group.members]
        self.former = groups[0].primary()

    def reachable(self) -> list[Group]:
        return [Group([it for it in group.members if it is not self.outage.server]) for group in self.groups]

    def primary(self) -> Server:
        return self.reachable()[0].primary()

    def change(self, *rules: str) -> None:
        groups = self.reachable()
        # A rotation has two changes, and each shard shall get both kinds.
        groups[self.changes // 2 % len(groups)].call("ACL", "SETUSER", USER, *rules)
        self.changes += 1
        if len(groups) > 1:
            wait_for_same_users(self.outage.others(self.servers))

    def fail_over(self, fault: str) -> None:
        """A handover goes to the member that has missed the last revocation."""
        primary, *followers = self.groups[0].primary_first()
        if fault == HANDOVER:
            hand_over(self.groups[0], self.former if self.former in followers else followers[0])
        else:
            self.outage.begin(primary, fault)
            self.primary()
        self.former = primary

    def heal(self) -> None:
        self.outage.end()
        self.groups[0].wait_until_caught_up()


def in_group(setup: Setup) -> Deployment:
    group = start_group(setup, setup.ours, *OPTIONS, *link_user("+group|link +group|base"))
    return InGroups([group], by_sentinels(lambda: [("127.0.0.1", port + SENTINEL_OFFSET) for port in PORTS], connect))


def in_strong_cluster(setup: Setup) -> Deployment:
    ports = {"one": PORTS, "two": [port + len(PORTS) for port in PORTS]}
    options = [*OPTIONS, *link_user("+group|link +group|base +shard +acl|sync")]
    groups = [start_shard(setup, name, ports[name], None, *options) for name in ports]
    for group in groups:
        group.wait_until_caught_up()
    run(setup.ours, "cluster", "create", *(f"127.0.0.1:{group.members[0].port}" for group in groups))
    return InGroups(groups, by_slots(lambda: addresses([member for group in groups for member in group.members]), connect))


class WithSentinel:
    faults: Sequence[str] = [KILL, HANDOVER, STOP]
    is_strong = False

    def __init__(self, setup: Setup) -> None:
        # The servers are started first, and sentinels have no shared users.
        options = iter([OPTIONS] * sentinel.SERVERS)
        programs = {"ours": shlex.quote(setup.ours)}
        self.group = sentinel.Group(setup.home, PORTS[0], programs, "ours", ["ours"] * 3, DOWN_AFTER_MS, options=lambda: next(options, ()))
        setup.stack.callback(self.group.end)
        self.servers: Sequence[Server] = self.group.servers
        self.find, self.outage = by_sentinels(lambda: addresses(self.group.sentinels), connect), Outage()

    def primary(self) -> Server:
        primary: Server = self.group.primary()
        return primary

    def change(self, *rules: str) -> None:
        replicas = len(self.outage.others(self.servers)) - 1

        def is_confirmed() -> bool:
            with closing(self.primary().connect()) as connection:
                connection.call("ACL", "SETUSER", USER, *rules)
                return bool(connection.call("WAIT", replicas, 5000) >= replicas)

        wait_for("WAIT confirms the change", is_confirmed, pause=POLL_S)

    def fail_over(self, fault: str) -> None:
        former, sentinels = self.primary(), self.group.sentinels
        if fault == HANDOVER:
            wait_for("a failover begins", lambda: sentinels[0].call("SENTINEL", "FAILOVER", sentinel.NAME) == "OK", pause=0.2)
        else:
            self.outage.begin(former, fault)
        wait_for("the sentinels name a successor", lambda: all(it.primary() != former.port for it in sentinels), sentinel.PATIENCE, POLL_S)

    def heal(self) -> None:
        self.outage.end()
        self.group.settle("one primary that all follow")


class InCluster:
    faults: Sequence[str] = [KILL, HANDOVER, KILL]
    is_strong = False

    def __init__(self, setup: Setup) -> None:
        self.cluster = setup.stack.enter_context(Cluster(setup.home))
        self.cluster.create([shlex.quote(setup.ours)] * 6, *OPTIONS, *link_user("+psync +replconf +ping +acl|sync"))
        self.servers: Sequence[Server] = self.cluster.nodes
        self.find, self.changes = by_slots(lambda: addresses(self.cluster.nodes), connect), 0

    def primary(self) -> Server:
        primary: Server = self.cluster.owner(0)
        return primary

    def change(self, *rules: str) -> None:
        primaries = list(filter(is_primary, self.cluster.running()))
        primaries[self.changes % len(primaries)].call("ACL", "SETUSER", USER, *rules)
        self.changes += 1
        wait_for_same_users(self.cluster.running())

    def fail_over(self, fault: str) -> None:
        (self.cluster.hand_over if fault == HANDOVER else self.cluster.kill_primary)(self.primary())

    def heal(self) -> None:
        self.cluster.restart(*(node for node in self.servers if not node.alive()))


DEPLOYMENTS: dict[str, Callable[[Setup], Deployment]] = {
    "group": in_group,
    "sentinel": WithSentinel,
    "cluster": InCluster,
    "strong-cluster": in_strong_cluster,
}
