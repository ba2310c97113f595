"""A rolling upgrade of a group from a release without triggers and shared users, while four clients write."""

from lib.access.servers import (
    RIGHTS,
    SECRET,
    USER,
    expect_trigger_refusal,
    login,
    wait_for_same_users,
)
from lib.benchmarks.features import TRIGGER
from lib.checks import expect, expect_in
from lib.discovery import by_sentinels
from lib.group_operations.group import (
    POLL_S,
    PORTS,
    SENTINEL_OFFSET,
    Group,
    Member,
    Setup,
    start_group,
)
from lib.group_operations.upgrade import (
    WRITE_PAUSE_S,
    WRITES_PER_STEP,
    check_upgraded,
    hand_over,
    upgrade_member,
)
from lib.upgrade.deployments import connect
from lib.waiting import wait_for
from lib.writers import Load

RELEASE = "2441bd49"


def use_mixed_group(group: Group, load: Load, upgraded: Member) -> None:
    """An old primary would refuse a trigger anyway, so the upgraded member gets the role for a while."""
    former = group.primary()
    hand_over(group, upgraded)
    expect_trigger_refusal("FUNCTION LOAD with an old member", group.request("FUNCTION", "LOAD", TRIGGER))
    expect_in("the reply to ACL SETUSER", str(group.request("ACL", "SETUSER", USER, f">{SECRET}-early")), "too old for shared users")
    load.advance(WRITES_PER_STEP)
    group.wait_until_caught_up()
    hand_over(group, former)


def use_upgraded_group(group: Group, load: Load) -> None:
    wait_for("a trigger is accepted", lambda: group.primary().call("FUNCTION", "LOAD", "REPLACE", TRIGGER), pause=POLL_S)
    group.call("ACL", "SETUSER", USER, *RIGHTS, f">{SECRET}")
    for member in group.members:
        hand_over(group, member)
        expect(f"logins at {member.name}", [login(member, it) for it in (SECRET, f"{SECRET}-early")], ["OK", "WRONGPASS"])
        # A repeated HSETNX fires no second event.
        group.call("HSETNX", f"order:{member.port}", "state", "paid")
        load.advance(WRITES_PER_STEP)
    expect("the lengths of the outbox", set(group.read_at_each("XLEN", "outbox").values()), {len(group.members)})
    wait_for_same_users(group.members)


def run_upgrade(setup: Setup, is_primary_first: bool) -> str:
    group = start_group(setup, setup.old)
    order = group.primary_first()[:: 1 if is_primary_first else -1]
    with Load.of_sets(by_sentinels(lambda: [("127.0.0.1", port + SENTINEL_OFFSET) for port in PORTS], connect), WRITE_PAUSE_S) as load:
        for member in order:
            member.options += ["--acl-shared", "yes"]
            upgrade_member(member, setup.ours)
            load.advance(WRITES_PER_STEP)
            if member is not order[-1]:
                use_mixed_group(group, load, member)
        use_upgraded_group(group, load)
    check_upgraded(group, load)
    return f"{load.acknowledged()} acknowledged writes, 0 lost; a trigger and a user are refused twice, and then work at each member"
