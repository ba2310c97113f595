"""Rolling restarts and a rolling upgrade, under load."""

from collections.abc import Callable

from lib.cases import Setup
from lib.group_operations.upgrade import upgrade_member
from lib.proxy.counts import Commands
from lib.proxy.deployment import MEMBERS, deploy, start_members
from lib.proxy.fronts import start_sidecar
from lib.proxy.workloads import Counters
from lib.topologies.group import Group, Member
from lib.waiting import POLL_S, wait_for
from lib.writers import Load

# A release without the proxy.
RELEASE = "50f10e08"
ROUNDS = 2
PAUSE_S = 0.005


def restart(member: Member) -> None:
    upgrade_member(member, member.command[0])


def roll(group: Group, advance: Callable[[], None]) -> int:
    """Restarts all members in each round. The primary is the first in one round, and the last in the next."""
    for number in range(ROUNDS):
        for member in group.primary_first()[:: -1 if number % 2 else 1]:
            restart(member)
            advance()
    return ROUNDS * MEMBERS


def behind_sidecar(setup: Setup, commands: Commands) -> str:
    deployment = deploy(setup)
    counters = Counters(setup, commands, deployment.address)
    counters.advance()
    restarts = roll(deployment.group, counters.advance)
    seen = counters.finish(deployment.group)
    deployment.sidecar.expect_resumed()
    return f"{restarts} restarts, {seen}, none closed"


def upgrade(setup: Setup, commands: Commands) -> str:
    """The sidecar's clients begin with the first new member. While an old member is the primary, their requests wait."""
    group = start_members(setup.with_old())
    with Load.of_sets(group.finder(), PAUSE_S) as direct:
        former, first, second = group.primary_first()
        upgrade_member(first, setup.ours)
        group.hand_over(first)
        sidecar = start_sidecar(setup, group)
        counters = Counters(setup, commands, (sidecar.machine.address, sidecar.port))
        counters.advance()
        for member in (former, second):
            group.hand_over(member)
            direct.advance()
            wait_for("the sidecar reports that it has no primary", lambda: not sidecar.serves(), pause=POLL_S)
            group.hand_over(first)
            counters.advance()
            upgrade_member(member, setup.ours)
            group.hand_over(member)
            counters.advance()
    lost = direct.expect_no_loss()
    group.call("DEL", *(writer.key for writer in direct.writers))
    seen = counters.finish(group)
    sidecar.expect_resumed()
    group.wait_until_healthy()
    return f"at the data ports {lost}; through a sidecar {seen}, none closed"
