"""Upgrades real deployments from an earlier release and back, one process at a time, while four clients write.

  ci/upgrade [sentinel] [cluster] [--ours PROGRAM] [--old PROGRAM]

  there   Before a primary is stopped, it gets SENTINEL FAILOVER or CLUSTER FAILOVER: the old program needs that.
  again   A rolling restart of the new program. Each process gets only SIGTERM, and the next one follows after /readyz.
  back    Each process gets only SIGTERM. The lines that the old program refuses are taken out of its file.

It fails if an acknowledged write is lost, or a primary keeps its role. Without --old, the release 1a4ce6a6 is built from
this repository, unoptimised and only once. A failed run keeps its folder. Takes about a minute.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import cast

from lib.cases import Runner, Setup, case_parser
from lib.checks import expect
from lib.ports import free_port
from lib.probes import probe
from lib.servers import Server
from lib.topologies.cluster import Cluster, Node, start_cluster
from lib.topologies.sentinel import WithSentinel, start_with_sentinel
from lib.waiting import Failed, wait_for, wait_for_value
from lib.writers import PATIENCE_S, Load

RELEASE = "1a4ce6a6"
WRITE_PAUSE_S = 0.001
# So long that a busy machine causes no failover, and that a restart without a handover would show as a long gap.
DOWN_AFTER_MS = 15000
Upgraded = WithSentinel | Cluster
# What CONFIG REWRITE saves of the options that the new program is started with.
NEW_LINES = re.compile(r"^(http-port|shutdown-on-sigterm) .*\n", re.MULTILINE)


def is_primary(server: Server) -> bool:
    # Sentinels close the connections of clients, so a request may have to be repeated.
    return wait_for_value(f"{server.name} answers", lambda: [server.is_primary()], PATIENCE_S)[0]


def in_order(deployment: Upgraded, is_going_back: bool) -> list[Server]:
    """Primaries follow their replicas. Old sentinels ignore a primary's request for a failover, so they go first and come back last."""
    servers = sorted(deployment.servers, key=is_primary)
    sentinels = deployment.sentinels if isinstance(deployment, WithSentinel) else []
    return [*servers, *sentinels] if is_going_back else [*sentinels, *servers]


def hand_over(deployment: Upgraded, server: Server) -> None:
    """What an operator does before stopping a program that lacks `shutdown-on-sigterm failover`."""
    if not is_primary(server):
        return
    if isinstance(deployment, Cluster):
        deployment.hand_over(cast(Node, server))
    else:
        deployment.hand_over()
        deployment.settle()


def start_new(server: Server, program: str) -> None:
    port = free_port()
    server.command[0] = program
    server.start("--http-port", str(port), "--shutdown-on-sigterm", "failover")
    wait_for(f"{server.name} is ready", lambda: probe("127.0.0.1", port, "/readyz"), PATIENCE_S, 0.02)


def there(deployment: Upgraded, server: Server, program: str) -> None:
    hand_over(deployment, server)
    server.terminate()
    start_new(server, program)


def again(_: Upgraded, server: Server, program: str) -> None:
    server.terminate()
    start_new(server, program)


def back(deployment: Upgraded, server: Server, program: str) -> None:
    server.terminate()
    for file in Path(server.home).glob("*.conf"):
        file.write_text(NEW_LINES.sub("", file.read_text()))
    server.command[0] = program
    server.start()
    deployment.settle()


def roll(deployment: Upgraded, load: Load, step: Callable[[Upgraded, Server, str], None], program: str) -> str:
    before, servers = load.acknowledged(), in_order(deployment, is_going_back=step is back)
    primaries = [server for server in servers if is_primary(server)]
    with load:
        for server in servers:
            step(deployment, server, program)
            load.advance(200)
        deployment.settle()
    expect(f"{step.__name__}: the lost writes, of {load.acknowledged()}", load.lost(), 0)
    if kept := [server.name for server in primaries if is_primary(server)]:
        raise Failed(f"{step.__name__}: {kept[0]} has not handed its role over")
    return (
        f"{step.__name__:6} {len(servers)} restarts, {len(primaries)} of them of a primary, "
        f"{load.acknowledged() - before} acknowledged writes, 0 lost, longest gap {load.longest_gap_s() * 1000:.0f} ms"
    )


def there_and_back(setup: Setup, deployment: Upgraded) -> str:
    load = Load.of_sets(deployment.finder(), WRITE_PAUSE_S)
    rolls = [roll(deployment, load, step, program) for step, program in [(there, setup.ours), (again, setup.ours), (back, setup.old)]]
    load.prove_counting()
    return "".join(f"\n    {line}" for line in rolls)


def with_sentinel(setup: Setup) -> str:
    deployment = start_with_sentinel(setup.with_old(), "--appendonly", "yes", down_after_ms=DOWN_AFTER_MS)
    # The new program must read the files as the old one writes them.
    for server in deployment.servers:
        server.call("CONFIG", "REWRITE")
    return there_and_back(setup, deployment)


def in_cluster(setup: Setup) -> str:
    return there_and_back(setup, start_cluster(setup.with_old(), "--appendonly", "yes"))


def main() -> None:
    runner = Runner(case_parser("ci/upgrade", __doc__, RELEASE), {"sentinel": with_sentinel, "cluster": in_cluster})
    runner.run(needs_old=True, own_networks=False)
