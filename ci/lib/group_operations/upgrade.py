"""A rolling upgrade as the manual describes it, while four clients write."""

import time

from lib.discovery import by_sentinels
from lib.group_operations.group import (
    GROUP_TIMEOUT_S,
    POLL_S,
    PORTS,
    SENTINEL_OFFSET,
    Group,
    Member,
    Setup,
    start_group,
)
from lib.upgrade.deployments import connect
from lib.upgrade.main import prove_counting, stop
from lib.waiting import wait_for
from lib.writers import Load

RELEASE = "82515957"
WRITE_PAUSE_S = 0.005
WRITES_PER_STEP = 100


def upgrade_member(member: Member, program: str) -> None:
    stop(member)
    member.command[0] = program
    member.start()
    wait_for(f"{member.name} takes part", lambda: member.report()["state"] in ("follower", "primary") or member.describe())


def hand_over(group: Group, successor: Member) -> None:
    def has_role() -> bool:
        if (primary := group.primary()) is not successor:
            primary.call("FAILOVER", "TO", successor.machine.address, successor.port)
        return primary is successor

    wait_for(f"{successor.name} gets the primary's role", has_role, pause=POLL_S)


def pass_role_around(group: Group, load: Load) -> None:
    """So each program is the primary of the other. In the end the role is where it was."""
    for member in reversed(group.primary_first()):
        hand_over(group, member)
        load.advance(WRITES_PER_STEP)


def check_upgraded(group: Group, load: Load) -> None:
    for writer in load.writers:
        group.expect_set(writer.key, writer.acknowledged)
    # Some warnings appear only when their cause has lasted.
    time.sleep(2 * GROUP_TIMEOUT_S)
    group.wait_until_healthy()
    prove_counting(load)


def run_upgrade(setup: Setup, is_primary_first: bool) -> str:
    group = start_group(setup, setup.old)
    sentinels = [("127.0.0.1", port + SENTINEL_OFFSET) for port in PORTS]
    with Load.of_sets(by_sentinels(lambda: sentinels, connect), WRITE_PAUSE_S) as load:
        for member in group.primary_first()[:: 1 if is_primary_first else -1]:
            upgrade_member(member, setup.ours)
            load.advance(WRITES_PER_STEP)
            if is_primary_first:
                pass_role_around(group, load)
    check_upgraded(group, load)
    return f"{load.acknowledged()} acknowledged writes, 0 lost, longest gap {load.longest_gap_s() * 1000:.0f} ms"
