"""A rolling upgrade as the manual describes it, while four clients write."""

import time

from lib.cases import Setup
from lib.topologies.group import (
    GROUP_TIMEOUT_S,
    Group,
    Member,
    start_group,
)
from lib.waiting import wait_for
from lib.writers import Load

RELEASE = "82515957"
WRITE_PAUSE_S = 0.005
WRITES_PER_STEP = 100


def upgrade_member(member: Member, program: str) -> None:
    member.terminate()
    member.command[0] = program
    member.start()
    wait_for(f"{member.name} takes part", lambda: member.takes_part() or member.describe())


def pass_role_around(group: Group, load: Load) -> None:
    """So each program is the primary of the other. In the end the role is where it was."""
    for member in reversed(group.primary_first()):
        group.hand_over(member)
        load.advance(WRITES_PER_STEP)


def check_upgraded(group: Group, load: Load) -> None:
    for writer in load.writers:
        group.expect_set(writer.key, writer.acknowledged)
    # Some warnings appear only when their cause has lasted.
    time.sleep(2 * GROUP_TIMEOUT_S)
    group.wait_until_healthy()
    load.prove_counting()


def run_upgrade(setup: Setup, is_primary_first: bool) -> str:
    group = start_group(setup.with_old())
    with Load.of_sets(group.finder(), WRITE_PAUSE_S) as load:
        for member in group.primary_first()[:: 1 if is_primary_first else -1]:
            upgrade_member(member, setup.ours)
            load.advance(WRITES_PER_STEP)
            if is_primary_first:
                pass_role_around(group, load)
    check_upgraded(group, load)
    return f"{load.acknowledged()} acknowledged writes, 0 lost, longest gap {load.longest_gap_s() * 1000:.0f} ms"
