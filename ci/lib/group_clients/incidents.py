"""What is done to a group, and in the same way to Redis with its sentinels."""

import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from functools import partial

from lib.commands import run
from lib.servers import Server
from lib.topologies.group import Group, start_group
from lib.topologies.sentinel import WithSentinel, start_with_sentinel
from lib.topologies.site import Site

# The default of group-timeout.
DOWN_AFTER_MS = 2000
# Jedis tries to reach a sentinel again at this interval.
RETRY_S = 5
# Long enough for each library to ask a member that has given up waiting for an election.
ALONE_S = RETRY_S + DOWN_AFTER_MS / 1000 + 1
Deployment = Group | WithSentinel


def deploy(site: Site, is_ours: bool) -> Deployment:
    """Redis syncs each write, as members do."""
    if is_ours:
        return start_group(site)
    return start_with_sentinel(site, "--appendonly", "yes", "--appendfsync", "always", down_after_ms=DOWN_AFTER_MS)


def processes_of(deployment: Deployment, machine: int) -> list[Server]:
    """A server and a sentinel together take the place of a member."""
    sentinel = [deployment.sentinels[machine]] if isinstance(deployment, WithSentinel) else []
    return [deployment.servers[machine], *sentinel]


def restart_order(deployment: Deployment) -> list[int]:
    """The numbers of the machines, with that of the primary last."""
    primary = deployment.primary()
    return sorted(range(len(deployment.servers)), key=lambda number: deployment.servers[number] is primary)


def kill_all(deployment: Deployment) -> list[list[Server]]:
    """Returns the processes of each machine, in the order of `restart_order`."""
    machines = [processes_of(deployment, number) for number in restart_order(deployment)]
    kill([process for machine in reversed(machines) for process in machine])
    return machines


def kill(processes: list[Server]) -> None:
    """All are stopped first, so that none acts on the end of another."""
    for process in processes:
        process.pause()
    for process in processes:
        process.signal(signal.SIGKILL)
        process.process.wait()


def start(machine: list[Server]) -> None:
    for process in machine:
        process.start()


def start_former_primary(deployment: Deployment, machine: list[Server]) -> None:
    server, *sentinels = machine
    start(sentinels)
    deployment.restart(server)


def start_apart(first: list[Server], second: list[Server]) -> None:
    """Starts two machines, and blocks their ports for data for a while. Clients reach their sentinel ports."""
    # The rule for local addresses must come after those that block.
    run("ip", "-batch", "-", stdin="rule add pref 2 lookup local\nrule del pref 0\n")
    start(first)
    run("ip", "rule", "add", "pref", 1, "dport", first[0].port, "prohibit")
    first[0].pause()
    start(second)
    run("ip", "rule", "add", "pref", 1, "dport", second[0].port, "prohibit")
    first[0].resume()
    time.sleep(ALONE_S)
    run("ip", "-batch", "-", stdin="rule add pref 0 lookup local\nrule del pref 1\nrule del pref 1\nrule del pref 2\n")


# ---- Each incident yields the moment from which the time is measured. The clients must recover before it continues.


@contextmanager
def fail_over(deployment: Deployment) -> Iterator[float]:
    former = deployment.primary()
    deployment.begin_failover()
    began = time.monotonic()
    deployment.primary(other_than=former)
    deployment.settle()
    yield began


@contextmanager
def kill_primary(deployment: Deployment, with_sentinel: bool = False) -> Iterator[float]:
    machine = processes_of(deployment, restart_order(deployment)[-1])
    processes = machine if with_sentinel else machine[:1]
    kill(processes)
    yield time.monotonic()
    start_former_primary(deployment, processes)
    # Before the next kill, the libraries have reached all sentinel ports again.
    time.sleep(RETRY_S)


@contextmanager
def restart_at_once(deployment: Deployment) -> Iterator[float]:
    first, second, former = kill_all(deployment)
    start(first + second)
    began = time.monotonic()
    start(former)
    yield began


@contextmanager
def restart_one_by_one(deployment: Deployment) -> Iterator[float]:
    first, second, former = kill_all(deployment)
    start(first)
    time.sleep(ALONE_S)
    start(second)
    began = time.monotonic()
    time.sleep(RETRY_S)
    start_former_primary(deployment, former)
    yield began


@contextmanager
def restart_apart(deployment: Deployment) -> Iterator[float]:
    first, second, former = kill_all(deployment)
    start_apart(first, second)
    yield time.monotonic()
    start_former_primary(deployment, former)


@dataclass(frozen=True)
class Incident:
    apply: Callable[[Deployment], AbstractContextManager[float]]
    rounds: int = 1
    quick_rounds: int = 1
    # Whether the clients are given only the sentinel port of the machine that starts first.
    has_one_address: bool = False


INCIDENTS = {
    "failover": Incident(fail_over, rounds=6, quick_rounds=3),
    "kill": Incident(kill_primary, rounds=3),
    "kill-machine": Incident(partial(kill_primary, with_sentinel=True), rounds=3, quick_rounds=0),
    "restart": Incident(restart_at_once),
    "one-by-one": Incident(restart_one_by_one, quick_rounds=0),
    "one-address": Incident(restart_one_by_one, has_one_address=True),
    "apart": Incident(restart_apart),
}
