"""A Raft group, with a client that follows its primary."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from lib.discovery import NAME, Finder, by_sentinels, connector
from lib.ports import free_port
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.topologies.site import PLAIN, THREE, Launch, Site
from lib.topologies.topology import CLIENT_TIMEOUT_S, Topology
from lib.waiting import PATIENCE, POLL_S, Failed, wait_for_value

# The default of group-timeout.
GROUP_TIMEOUT_S = 2
# By default a member answers as a sentinel at its port plus this.
SENTINEL_OFFSET = 20000
SENTINEL_PORT_OPTION = "--group-sentinel-port"
COMPLAINTS = ("problem", "warning", "data_error")
# After these errors a client looks for the primary, and tries again.
RETRIED_ERRORS = ("READONLY", "CLUSTERDOWN", "LOADING")


class Member(Server):
    REPLY_TIMEOUT_S: float = 10

    def serves(self) -> bool:
        """Only that it answers. PING would fail until it has its data."""
        self.expect_alive()
        return bool(self.report())

    @property
    def sentinel_port(self) -> int:
        return int(self.option(SENTINEL_PORT_OPTION) or self.port + SENTINEL_OFFSET)

    def report(self) -> dict[str, str]:
        """The fields of GROUP INFO."""
        lines = (line.partition(":") for line in self.call("GROUP", "INFO").decode().splitlines())
        return {name.removeprefix("group_"): value for name, _, value in lines}

    def figure(self, field: str) -> int:
        """A number of GROUP INFO. It is 0 while the member has none."""
        return int(self.report().get(field, 0))

    def takes_part(self) -> bool:
        return self.report()["state"] in ("primary", "follower")

    def counts_vote_of(self, other: "Member") -> bool:
        lines = (value for name, value in self.report().items() if name.startswith("member"))
        return any(f":{other.port}," in line and "voter=yes" in line for line in lines)

    def complaints(self) -> list[str]:
        return [f"{name}: {text}" for name, text in self.report().items() if name in COMPLAINTS and text]

    def describe(self) -> str:
        return ", ".join([f"{self.name} is {self.report()['state']}", *self.complaints()])


class Group(Topology):
    servers: Sequence[Member]

    def __init__(self, members: Sequence[Member], name: str = NAME, timeout_s: float = PATIENCE) -> None:
        self.servers, self.name, self.timeout_s = members, name, timeout_s
        self.connection: Connection | None = None
        self.connected_to: Member | None = None

    def running(self) -> list[Member]:
        return [member for member in self.servers if member.is_running()]

    def describe(self) -> str:
        return "; ".join(member.describe() for member in self.running())

    def sentinel_ports(self) -> list[int]:
        return [member.sentinel_port for member in self.servers]

    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        return by_sentinels(lambda: [(it.machine.address, it.sentinel_port) for it in self.servers], connector(timeout_s), self.name)

    # ---- Roles.

    def primary(self, other_than: Server | None = None, timeout_s: float | None = None) -> Member:
        def found() -> Member | str:
            candidates = (member for member in self.running() if member is not other_than)
            return next((it for it in candidates if it.report()["state"] == "primary"), None) or self.describe()

        return wait_for_value("the group has a primary", found, timeout_s or self.timeout_s, POLL_S)

    def primary_first(self) -> list[Member]:
        primary = self.primary()
        return sorted(self.servers, key=lambda member: member is not primary)

    def begin_failover(self) -> None:
        """The primary chooses its successor."""
        self.wait_for("a failover begins", lambda: self.primary().call("FAILOVER") == "OK")

    def hand_over(self, successor: Member | None = None) -> None:
        target = successor or self.primary_first()[1]

        def has_role() -> bool:
            if (primary := self.primary()) is not target:
                primary.call("FAILOVER", "TO", target.machine.address, target.port)
            return primary is target

        self.wait_for(f"{target.name} gets the primary's role", has_role)

    def settle(self) -> None:
        """Also waits until all members have applied the primary's log. A new primary's commit offset may lag behind that."""
        goal = self.wait_for("the primary has a log", lambda: self.primary().figure("log_end_offset"))

        def have_caught_up() -> bool | str:
            return all(it.takes_part() and it.figure("applied_offset") >= goal for it in self.running()) or self.describe()

        self.wait_for("all members have caught up", have_caught_up)

    def wait_until_healthy(self) -> None:
        self.settle()
        self.wait_for("GROUP INFO has no problem, warning or data error", lambda: not any(map(Member.complaints, self.running())) or self.describe())

    def restart_all(self) -> None:
        """Kills all members before it starts any, so that only what is on their disks remains."""
        for member in self.running():
            member.kill()
        for member in self.servers:
            member.start()
        self.settle()

    # ---- New members.

    def start_outsider(self, site: Site, *options: str, launch: Launch = PLAIN) -> Member:
        """Starts an empty server that can join."""
        launch = with_port(launch)
        endpoints = [*(member.endpoint for member in self.servers), launch.endpoint]
        return start_member(site, type(self.servers[0]), self.name, endpoints, options, launch)

    def join(self, outsider: Member) -> None:
        """Returns when the new member votes. It may still be loading the data."""
        self.wait_for(f"{outsider.name} accepts GROUP JOIN", lambda: outsider.call("GROUP", "JOIN") == "OK")
        self.wait_for(f"{outsider.name} votes", lambda: self.primary().counts_vote_of(outsider) or outsider.describe())
        # At their next start, all have the `group` line with the new member. That line is the last of their options.
        for member in self.servers:
            member.options.append(outsider.endpoint)
        self.servers = [*self.servers, outsider]

    # ---- Requests.

    def request(self, *words: object) -> Any:
        """The primary's reply, also if that is an error. The request may be sent several times."""
        return wait_for_value(f"the primary answers {words[0]}", lambda: self.try_request(words), Member.REPLY_TIMEOUT_S, POLL_S)[0]

    def try_request(self, words: Sequence[object]) -> list[Any]:
        # A paused member would leave the request unanswered until its timeout.
        if self.connected_to not in self.running():
            self.connection = None
        if not self.connection:
            self.connected_to = self.primary()
            self.connection = self.connected_to.connect()
        connection, self.connection = self.connection, None
        replies = connection.pipeline([words])
        if isinstance(replies[0], Refused) and str(replies[0]).startswith(RETRIED_ERRORS):
            raise replies[0]
        self.connection = connection
        return replies

    def call(self, *words: object) -> Any:
        """A request that must succeed."""
        if isinstance(reply := self.request(*words), Refused):
            raise Failed(f"{words[0]} is refused: {reply}")
        return reply

    def read_at_each(self, *words: object) -> dict[str, Any]:
        """The reply of each member, by its name."""
        self.settle()
        for member in self.running():
            member.call("READONLY")
        return {member.name: member.call(*words) for member in self.running()}

    def expect_set(self, key: str, acknowledged: Sequence[int]) -> None:
        for name, stored in self.read_at_each("SMEMBERS", key).items():
            if lost := set(acknowledged) - set(map(int, stored)):
                raise Failed(f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost at {name}")


def with_port(launch: Launch) -> Launch:
    """The members must know each other's ports before any of them starts."""
    return replace(launch, port=launch.port or free_port())


def start_member(site: Site, kind: type[Member], name: str, endpoints: Sequence[str], options: Sequence[str], launch: Launch) -> Member:
    """Its directory is `member-PORT`."""
    words = ["--appendonly", "yes", *options, *launch.options]
    # The default sentinel port is not reserved for this process.
    if SENTINEL_PORT_OPTION not in words:
        words += [SENTINEL_PORT_OPTION, str(free_port())]
    return site.start_as(kind, f"member-{launch.port}", *words, "--group", name, *endpoints, launch=replace(launch, options=()))


def start_group(
    site: Site, *options: str, name: str = NAME, launches: Sequence[Launch] = THREE, kind: type[Member] = Member, timeout_s: float = PATIENCE
) -> Group:
    """The members have an AOF, and otherwise default settings."""
    launches = [with_port(launch) for launch in launches]
    endpoints = [launch.endpoint for launch in launches]
    group = Group([start_member(site, kind, name, endpoints, options, launch) for launch in launches], name, timeout_s)
    group.settle()
    return group
