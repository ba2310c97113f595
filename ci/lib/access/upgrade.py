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
from lib.cases import Setup
from lib.checks import expect, expect_in
from lib.group_operations.upgrade import (
    WRITE_PAUSE_S,
    WRITES_PER_STEP,
    check_upgraded,
    upgrade_member,
)
from lib.topologies.group import Group, Member, start_group
from lib.waiting import POLL_S, wait_for
from lib.writers import Load

RELEASE = "2441bd49"


def use_mixed_group(group: Group, load: Load, upgraded: Member) -> None:
    """An old primary would refuse a trigger anyway, so the upgraded member gets the role for a while."""
    former = group.primary()
    group.hand_over(upgraded)
    expect_trigger_refusal("FUNCTION LOAD with an old member", group.request("FUNCTION", "LOAD", TRIGGER))
    expect_in("the reply to ACL SETUSER", str(group.request("ACL", "SETUSER", USER, f">{SECRET}-early")), "too old for shared users")
    load.advance(WRITES_PER_STEP)
    group.settle()
    group.hand_over(former)


def use_upgraded_group(group: Group, load: Load) -> None:
    wait_for("a trigger is accepted", lambda: group.primary().call("FUNCTION", "LOAD", "REPLACE", TRIGGER), pause=POLL_S)
    group.call("ACL", "SETUSER", USER, *RIGHTS, f">{SECRET}")
    for member in group.servers:
        group.hand_over(member)
        expect(f"logins at {member.name}", [login(member, it) for it in (SECRET, f"{SECRET}-early")], ["OK", "WRONGPASS"])
        # A repeated HSETNX fires no second event.
        group.call("HSETNX", f"order:{member.port}", "state", "paid")
        load.advance(WRITES_PER_STEP)
    expect("the lengths of the outbox", set(group.read_at_each("XLEN", "outbox").values()), {len(group.servers)})
    wait_for_same_users(group.servers)


def run_upgrade(setup: Setup, is_primary_first: bool) -> str:
    group = start_group(setup.with_old())
    order = group.primary_first()[:: 1 if is_primary_first else -1]
    with Load.of_sets(group.finder(), WRITE_PAUSE_S) as load:
        for member in order:
            member.options += ["--acl-shared", "yes"]
            upgrade_member(member, setup.ours)
            load.advance(WRITES_PER_STEP)
            if member is not order[-1]:
                use_mixed_group(group, load, member)
        use_upgraded_group(group, load)
    check_upgraded(group, load)
    return f"{load.acknowledged()} acknowledged writes, 0 lost; a trigger and a user are refused twice, and then work at each member"
