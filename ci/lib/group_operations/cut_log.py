"""Two members have acknowledged writes, and one of them loses the end of its log. The other returns last."""

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from lib.cases import Setup
from lib.resp import encode
from lib.topologies.group import GROUP_TIMEOUT_S, Group, Member, start_group
from lib.waiting import Failed, wait_for

KEY = "numbers"
WRITING_S = 0.4
FIRST_WRITE = encode(["SADD", KEY, 0])

# Returns what is left of an increment. The number is the position of the first write in it.
Damage = Callable[[bytes, int], bytes]
DAMAGES: dict[str, Damage] = {
    "within-command": lambda log, first: log[: first + len(FIRST_WRITE) // 2],
    "before-checksum": lambda log, first: log[: first + len(FIRST_WRITE)],
    # The file ends with a checksum, as if nothing more had been written.
    "between-commands": lambda log, first: log[:first],
    "zeros": lambda log, first: log[:first].ljust(len(log), b"\0"),
}


def wait_for_saved_state(group: Group, member: Member) -> None:
    """A member saves its committed offset once a second. Right after that, the offset tells least about what follows."""
    file = Path(member.home, "group.state")
    before = file.read_bytes()
    with suppress(Failed):
        wait_for("the state is saved", lambda: group.call("INCR", "ticks") and file.read_bytes() != before, GROUP_TIMEOUT_S)


def write_briefly(group: Group) -> range:
    """Returns the numbers that were acknowledged."""
    count, end = 0, time.monotonic() + WRITING_S
    while not count or time.monotonic() < end:
        group.call("SADD", KEY, count)
        count += 1
    return range(count)


def damage_log(member: Member, damage: Damage) -> None:
    files = [file for file in Path(member.home).glob("appendonlydir/*.incr.aof") if FIRST_WRITE in file.read_bytes()]
    if len(files) != 1:
        raise Failed(f"{len(files)} increments of {member.name} have the first acknowledged write")
    log = files[0].read_bytes()
    files[0].write_bytes(damage(log, log.index(FIRST_WRITE)))


def elects_primary(group: Group) -> bool:
    with suppress(Failed):
        return bool(group.primary(timeout_s=3 * GROUP_TIMEOUT_S))
    return False


def leave_one_copy(group: Group, damage: Damage) -> tuple[Member, range]:
    """Returns the only member that has the writes, and the writes. That member is down, and the others run."""
    intact, damaged, behind = group.primary_first()
    behind.kill()
    wait_for_saved_state(group, damaged)
    acknowledged = write_briefly(group)
    damaged.kill()
    intact.kill()
    damage_log(damaged, damage)
    damaged.start()
    behind.start()
    return intact, acknowledged


def run_cut_log(setup: Setup, damage: Damage) -> str:
    group = start_group(setup)
    intact, acknowledged = leave_one_copy(group, damage)
    meanwhile = "the other two " + ("elected a primary" if elects_primary(group) else "waited for the intact member")
    intact.start()
    try:
        group.call("INCR", "ticks")
        group.expect_set(KEY, acknowledged)
    except Failed as error:
        raise Failed(f"{error}; {meanwhile}") from None
    return f"{len(acknowledged)} acknowledged writes, 0 lost; {meanwhile}"
