"""CPU time for a request, from clients that send as fast as the server replies."""

from collections.abc import Mapping
from contextlib import ExitStack

from lib import usage
from lib.mixed_load import generator
from lib.mixed_load.deployment import FullCache, deployed
from lib.rounds import medians
from lib.waiting import Failed

# They write about as many bytes as `maxmemory` holds. So the AOF doubles, and a server rewrites it once by default.
REQUESTS = 1_000_000
# The machine's speed drifts. In short turns, all servers meet the same drift.
TURNS = 10
# With fewer, the keys may fit into the memory that the clients of the warm-up have freed.
LEAST_PER_TURN = 5000
PIPELINES = {"single": 1, "pipelined": 16}
COUNTERS = ["evicted_keys", "keyspace_hits", "keyspace_misses", "sync_full"]


def measure(commands: Mapping[str, str], scale: float, rounds: int) -> dict[str, dict[str, dict[str, float]]]:
    """The medians for each name in PIPELINES and each server."""
    with ExitStack() as stack:
        all_ = {name: stack.enter_context(deployed(name, command, scale, usage.two_cores())) for name, command in commands.items()}
        per_turn = max(int(REQUESTS * scale) // TURNS, LEAST_PER_TURN)
        return {test: medians([in_turns(all_, per_turn, pipeline, it) for it in range(rounds)]) for test, pipeline in PIPELINES.items()}


def in_turns(deployments: Mapping[str, FullCache], requests: int, pipeline: int, round_number: int) -> dict[str, dict[str, float]]:
    """What a server does between its turns counts too, such as the last sync of its AOF."""
    pinned = ["taskset", "-c", str(usage.two_cores()[1])]
    before = {name: totals(deployment) for name, deployment in deployments.items()}
    for turn in range(TURNS):
        for deployment in deployments.values():
            if turn == TURNS // 2:
                deployment.primary.call("BGREWRITEAOF")
            seed = (100 * round_number + pipeline) * TURNS + turn
            generator.send(deployment.primary.port, pinned, keys=deployment.keys, requests=requests, pipeline=pipeline, seed=seed)
            deployment.wait_until_idle()
    return {name: figures(name, before[name], totals(deployment), requests * TURNS) for name, deployment in deployments.items()}


def totals(deployment: FullCache) -> dict[str, float]:
    primary, replica = deployment.primary.process.pid, deployment.replica.process.pid
    times = {"primary": usage.cpu_s(primary), "main_thread": usage.main_thread_cpu_s(primary), "replica": usage.cpu_s(replica)}
    return times | {name: deployment.counter(name) for name in COUNTERS}


def figures(name: str, before: Mapping[str, float], after: Mapping[str, float], requests: int) -> dict[str, float]:
    grown = {field: after[field] - before[field] for field in after}
    if not grown["evicted_keys"]:
        raise Failed(f"{name} has evicted no key")
    if grown["sync_full"]:
        raise Failed(f"the replica of {name} has needed a full resync")
    return {f"{part}_us": grown[part] / requests * 1e6 for part in ("primary", "main_thread", "replica")} | {
        "evictions_per_request": grown["evicted_keys"] / requests,
        "hit_ratio": grown["keyspace_hits"] / (grown["keyspace_hits"] + grown["keyspace_misses"]),
    }
