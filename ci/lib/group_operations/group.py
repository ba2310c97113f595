"""What a case is given, and a group with a client that follows its primary."""

import shlex
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.group_scale import group as scale
from lib.resp import Connection, Refused
from lib.waiting import Failed, wait_for

# Each case has a network of its own.
PORTS = [7001, 7002, 7003]
SENTINEL_OFFSET = 20000
# The default of group-timeout.
GROUP_TIMEOUT_S = 2
REPLY_TIMEOUT_S = 10
POLL_S = 0.05
COMPLAINTS = ("problem", "warning", "data_error")
# After these errors a client looks for the primary, and tries again.
RETRIED_ERRORS = ("READONLY", "CLUSTERDOWN", "LOADING")


@dataclass(frozen=True)
class Setup:
    ours: str
    old: str
    manual: Path
    # An empty folder, and what ends the processes of the case.
    home: Path
    stack: ExitStack

    def directories(self) -> list[Path]:
        return [self.home / f"member-{port}" for port in PORTS]


class Member(scale.Member):
    REPLY_TIMEOUT_S = REPLY_TIMEOUT_S
    # Whether the case itself has killed it.
    is_killed = False

    def start(self, *more: str) -> None:
        self.is_killed = False
        super().start(*more)

    def kill(self) -> None:
        self.is_killed = True
        super().kill()

    def complaints(self) -> list[str]:
        return [f"{name}: {text}" for name, text in self.report().items() if name in COMPLAINTS and text]

    def describe(self) -> str:
        return ", ".join([f"{self.name} is {self.report()['state']}", *self.complaints()])


class Group:
    """Each method fails if a member has ended by itself."""

    def __init__(self, members: Sequence[Member]) -> None:
        self.members = members
        self.connection: Connection | None = None

    def running(self) -> list[Member]:
        members = [member for member in self.members if not member.is_killed]
        for member in members:
            if not member.alive():
                raise Failed(f"{member.name} has ended with {member.process.returncode}; {member.end_of_log()}")
        return members

    def describe(self) -> str:
        return "; ".join(member.describe() for member in self.running())

    def primary(self, timeout_s: float | None = None) -> Member:
        def found() -> Member | str:
            return next((it for it in self.running() if it.report()["state"] == "primary"), None) or self.describe()

        primary = wait_for("the group has a primary", found, timeout_s, POLL_S)
        assert isinstance(primary, Member)
        return primary

    def primary_first(self) -> list[Member]:
        primary = self.primary()
        return sorted(self.members, key=lambda member: member is not primary)

    def wait_until_caught_up(self) -> None:
        """Waits until all members take part, and have applied the primary's log. A new primary's commit offset may lag."""
        goal = wait_for("the primary has a log", lambda: self.primary().figure("log_end_offset"))
        assert isinstance(goal, int)

        def has_caught_up(member: Member) -> bool:
            return member.report()["state"] in ("primary", "follower") and member.figure("applied_offset") >= goal

        wait_for("all members have caught up", lambda: all(map(has_caught_up, self.running())) or self.describe(), pause=POLL_S)

    def wait_until_healthy(self) -> None:
        def is_healthy() -> bool | str:
            return not any(member.complaints() for member in self.running()) or self.describe()

        self.wait_until_caught_up()
        wait_for("GROUP INFO has no problem, warning or data error", is_healthy, pause=POLL_S)

    def request(self, *words: object) -> Any:
        """The primary's reply, also if that is an error. The request may be sent several times."""
        replies: Any = wait_for(f"the primary answers {words[0]}", lambda: self.try_request(words), REPLY_TIMEOUT_S, POLL_S)
        return replies[0]

    def try_request(self, words: Sequence[object]) -> list[Any]:
        self.running()
        connection, self.connection = self.connection or self.primary().connect(), None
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
        self.wait_until_caught_up()
        for member in self.running():
            member.call("READONLY")
        return {member.name: member.call(*words) for member in self.running()}

    def expect_set(self, key: str, acknowledged: Sequence[int]) -> None:
        for name, stored in self.read_at_each("SMEMBERS", key).items():
            if lost := set(acknowledged) - set(map(int, stored)):
                raise Failed(f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost at {name}")


def start_group(setup: Setup, program: str, *more: str) -> Group:
    """Three members on loopback, with default settings apart from `more`."""
    options = ["--appendonly", "yes", "--group", scale.NAME, *(f"127.0.0.1:{port}" for port in PORTS), *more]
    members = []
    for port, home in zip(PORTS, setup.directories(), strict=True):
        members.append(Member(f"member {port}", shlex.quote(program), str(home), *options, port=port))
        setup.stack.callback(members[-1].kill)
    group = Group(members)
    group.wait_until_caught_up()
    return group
