"""The topologies in which a password is rotated: how each changes a user as the manual says, and how it fails over."""

from collections.abc import Callable, Sequence
from contextlib import closing

from lib.access.servers import SHARED, USER, wait_for_same_users
from lib.cases import Setup
from lib.topologies.cluster import Cluster, start_cluster
from lib.topologies.group import Group, start_group
from lib.topologies.sentinel import WithSentinel, start_with_sentinel
from lib.topologies.strong_cluster import StrongCluster, start_strong_cluster
from lib.waiting import POLL_S, wait_for

KILL, STOP, HANDOVER = "kill -9", "SIGSTOP", "handover"
# The checks send many wrong passwords.
OPTIONS = (*SHARED, "--audit-log", "audit.jsonl", "--auth-failure-delay", "0")
DOWN_AFTER_MS = 3000
GROUP_FAULTS = [KILL, HANDOVER, STOP, HANDOVER, KILL, STOP]


def link_user(rights: str) -> list[str]:
    """Links get only the rights that the manual names."""
    return ["--user", "link", "on", ">link-password", *rights.split(), "--masteruser", "link", "--masterauth", "link-password"]


class Operator:
    """Changes the user, and causes the failovers. With several shards, only the first fails, and all take turns at getting changes."""

    def __init__(self, topology: Group | StrongCluster | WithSentinel | Cluster, faults: Sequence[str]) -> None:
        self.topology, self.faults, self.changes = topology, faults, 0
        # Whether even a primary that does not know of its successor must refuse a revoked password.
        self.is_strong = isinstance(topology, Group | StrongCluster)
        self.former = topology.primary()

    def change(self, *rules: str) -> None:
        """Returns when the manual says that the change is safe."""
        request = ["ACL", "SETUSER", USER, *rules]
        match self.topology:
            case Group() as group:
                group.call(*request)
            case WithSentinel():
                wait_for("WAIT confirms the change", lambda: self.is_confirmed(request), pause=POLL_S)
            case StrongCluster(shards=shards):
                # A rotation has two changes, and each shard shall get both kinds.
                shards[self.changes // 2 % len(shards)].call(*request)
                wait_for_same_users(self.topology.running())
            case Cluster() as cluster:
                primaries = cluster.primaries()
                primaries[self.changes % len(primaries)].call(*request)
                wait_for_same_users(cluster.running())
        self.changes += 1

    def is_confirmed(self, request: Sequence[str]) -> bool:
        replicas = len(self.topology.running()) - 1
        with closing(self.topology.primary().connect()) as connection:
            connection.call(*request)
            return bool(connection.call("WAIT", replicas, 5000) >= replicas)

    def fail_over(self, fault: str) -> None:
        """Returns when another server is the primary."""
        primary = self.topology.primary()
        if fault == HANDOVER:
            self.hand_over()
        elif isinstance(self.topology, Cluster):
            self.topology.kill_primary()
        elif fault == KILL:
            primary.kill()
        else:
            primary.pause()
        if isinstance(self.topology, WithSentinel):
            self.topology.wait_for_successor(primary)
        self.topology.primary()
        self.former = primary

    def hand_over(self) -> None:
        """In a group, the role goes to the member that has missed the last revocation."""
        shard = self.topology.shards[0] if isinstance(self.topology, StrongCluster) else self.topology
        if isinstance(shard, Group):
            shard.hand_over(next((it for it in shard.primary_first()[1:] if it is self.former), None))
        else:
            shard.hand_over()

    def heal(self) -> None:
        """Brings the former primary back."""
        self.former.resume()
        self.topology.settle()


DEPLOYMENTS: dict[str, Callable[[Setup], Operator]] = {
    "group": lambda setup: Operator(start_group(setup, *OPTIONS, *link_user("+group|link +group|base +acl|sync")), GROUP_FAULTS),
    "sentinel": lambda setup: Operator(start_with_sentinel(setup, *OPTIONS, down_after_ms=DOWN_AFTER_MS), [KILL, HANDOVER, STOP]),
    "cluster": lambda setup: Operator(start_cluster(setup, *OPTIONS, *link_user("+psync +replconf +ping +acl|sync")), [KILL, HANDOVER, KILL]),
    "strong-cluster": lambda setup: Operator(start_strong_cluster(setup, *OPTIONS, *link_user("+group|link +group|base +shard +acl|sync")), GROUP_FAULTS),
}
