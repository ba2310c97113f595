"""Client libraries count through failovers: exactly through a sidecar, and not through HAProxy."""

import itertools
from collections.abc import Iterator, Mapping, Sequence

from lib.cases import Setup
from lib.checks import require
from lib.proxy.deployment import FAULTS, Fault, deploy, fail_over, hand_over
from lib.proxy.workloads import Counters
from lib.waiting import Failed

Commands = Mapping[str, Sequence[str]]


def faults(count: int) -> Iterator[Fault]:
    """This many kills, stops and cuts. The handovers between them do not count."""
    for fault in itertools.cycle(FAULTS):
        if fault is not hand_over and not count:
            return
        count -= fault is not hand_over
        yield fault


def through_sidecar(setup: Setup, commands: Commands, count: int) -> str:
    deployment, planned = deploy(setup), list(faults(count))
    counters = Counters(setup, commands, deployment.address)
    counters.advance()
    for number, fault in enumerate(planned, 1):
        try:
            fail_over(deployment, fault, counters.advance)
        except Failed as failure:
            raise Failed(f"fault {number}, {fault.__name__}: {failure}") from None
    seen = counters.finish(deployment.group)
    deployment.sidecar.expect_resumed()
    resumed = deployment.sidecar.metric("proxy_resumed_connections")
    return f"{count} faults and {len(planned) - count} handovers, {seen}, {resumed} connections resumed, no error, none closed"


def through_haproxy(setup: Setup, commands: Commands, count: int) -> str:
    """The control, which shows that these faults do harm and that the load notices it."""
    deployment = deploy(setup, has_haproxy=True)
    counters = Counters(setup, commands, deployment.address, "retry")
    counters.advance()
    for fault in faults(count):
        fail_over(deployment, fault, counters.advance_anyhow)
    counters.stop_writers()
    surplus, errors = sum(counters.surplus(deployment.group).values()), sum(len(it.errors()) for it in counters.programs)
    require(surplus or errors, "no write was doubled and no error was seen, so these faults prove nothing")
    missed = sum(max(lacking, 0) for lacking in counters.unread().values())
    return f"{count} faults, counts too high by {surplus}, {errors} errors, readers lack {missed} items"
