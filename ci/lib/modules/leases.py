"""A group with a trusted module that sets relative TTLs stays together under faults, and still detects data that differ."""

import itertools
import os
import time
from collections.abc import Callable
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.modules.catalog import HERE, compile_module, log_of
from lib.modules.persistence import snapshot
from lib.modules.steps import TRUST, build_steps, steps
from lib.resp import Connection
from lib.topologies.group import GROUP_TIMEOUT_S, Group, Member, start_group
from lib.waiting import POLL_S, wait_for
from lib.writers import Load, Writer

DURATION_S = float(os.environ.get("LEASES_DURATION_S", "60"))
# These give about 200 writes a second, if the gaps of the faults are counted.
WRITERS, PAUSE_S = 8, 0.02
KEYS_PER_WRITER = 200
LONG_TTL_MS, SHORT_TTL_MS = 86_400_000, 150
# A primary logs this about a member that differs, and the member about itself.
DIFFERENCES = ("has other data than", "The data differ", "cannot be applied")


class LeaseWriter(Writer):
    """Each write sets a key that outlasts the case, and one that soon expires."""

    def key_for(self, number: int) -> str:
        return f"{self.key}:{number % KEYS_PER_WRITER}"

    def send(self, primary: Connection, number: int) -> None:
        long, short = self.key_for(number), f"short:{self.key}:{number % 10}"
        primary.call(*steps(f"typed {long} {number}, expire {long} {LONG_TTL_MS}, typed {short} 1, expire {short} {SHORT_TTL_MS}, verbatim"))

    def stored(self, primary: Connection) -> set[int]:
        """A later number replaces an earlier one."""
        newest = [primary.call("STEPS.GET", self.key_for(number)) or 0 for number in range(KEYS_PER_WRITER)]
        return {number for number in self.acknowledged if number <= newest[number % KEYS_PER_WRITER]}


def kill(group: Group, load: Load, rank: int) -> None:
    (member := group.primary_first()[rank]).kill()
    load.advance(50)
    member.start()


def pause(group: Group, load: Load, rank: int) -> None:
    (member := group.primary_first()[rank]).pause()
    load.advance(50)
    member.resume()


def rewrite_and_kill_all(group: Group, load: Load) -> None:
    """Each member loads a base, and repeats the module's later commands. The rewrites also keep the starts short."""
    for member in group.servers:
        snapshot(member, "BGREWRITEAOF")
    load.advance(50)
    group.restart_all()


FAULTS: list[Callable[[Group, Load], None]] = [
    partial(kill, rank=0),
    partial(pause, rank=1),
    lambda group, _: group.hand_over(),
    partial(pause, rank=0),
    partial(kill, rank=2),
    rewrite_and_kill_all,
]


def differences(member: Member) -> list[str]:
    return [line for line in log_of(member).splitlines() if any(text in line for text in DIFFERENCES)]


def compare_all_keys(group: Group) -> None:
    """Waits for a pass of the group's comparison that ends with all members, and fails if any has ever differed."""
    group.settle()
    primary = group.primary()
    before = primary.figure("comparisons")
    group.wait_for("the members are compared", lambda: group.primary().figure("comparisons") != before or bool(differences(primary)))
    for member in group.servers:
        require(not (lines := differences(member)), f"{member.name} reports {len(lines)} differences: {lines[:2]}")


def expect_same_expiries(group: Group, writers: list[LeaseWriter]) -> None:
    group.read_at_each("PING")
    keys = [writer.key_for(number) for writer in writers for number in range(KEYS_PER_WRITER)]
    first, *others = ([member.call("PEXPIRETIME", key) for key in keys] for member in group.servers)
    require(max(first) > 0 and others == [first] * len(others), "the members have different expiry times")


def under_faults(setup: Setup) -> str:
    group = start_group(setup, *build_steps(setup, "typed").options(), *TRUST)
    writers = [LeaseWriter(key, group.finder(GROUP_TIMEOUT_S)) for key in map(str, range(WRITERS))]
    faults, count, began = itertools.cycle(FAULTS), 0, time.monotonic()
    with Load(writers, PAUSE_S) as load:
        while count < len(FAULTS) or time.monotonic() < began + DURATION_S:
            compare_all_keys(group)
            next(faults)(group, load)
            count += 1
    duration_s = time.monotonic() - began
    compare_all_keys(group)
    expect_same_expiries(group, writers)
    return f"no member differs in {duration_s:.0f} s with {count} faults; {load.expect_no_loss()}"


def diverging(setup: Setup, text: str) -> str:
    """`text` has steps that one follower repeats in another way than the other members."""
    group = start_group(setup, *build_steps(setup, "typed").options(), *TRUST)
    _, follower, _ = group.primary_first()
    group.call(*steps(text.format(pid=follower.process.pid)))
    wait_for(f"{follower.name} is repaired", lambda: follower.figure("repairs") or follower.describe(), 60, POLL_S)
    for read, reply in [("STEPS.GET", 1), ("PTTL", -1)]:
        expect(f"{read} at the members", list(group.read_at_each(read, "k").values()), [reply] * 3)
    return "the group detects the follower, and repairs it"


def two_trusted(setup: Setup) -> str:
    second = compile_module(HERE / "fixtures/steps.c", setup.home / "other.so", '-DNAME="other"').with_arguments("typed")
    group = start_group(setup, *build_steps(setup, "typed").options(), *second.options(), *TRUST, "--group-trust-module", "other")
    for name in ("steps", "other"):
        group.call(f"{name}.RUN", name, f"typed {name} 1", "verbatim")
        expect(f"the values of {name}", list(group.read_at_each(f"{name}.GET", name).values()), [1] * 3)
    return "two lines group-trust-module add up"


CASES: dict[str, Case] = {
    "faults": under_faults,
    "diverging/key": partial(diverging, text="verbatim, except {pid}, typed k 1"),
    "diverging/type": partial(diverging, text="verbatim, typed k 1, only {pid}, set k 1"),
    "diverging/expiry": partial(diverging, text=f"verbatim, typed k 1, only {{pid}}, expire k {LONG_TTL_MS}"),
    "two-trusted": two_trusted,
}
