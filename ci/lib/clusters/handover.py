"""Repeated CLUSTER FAILOVER under load from clients of all kinds."""
from lib.clusters import data, writers
from lib.clusters.nodes import expect


def all_writers():
    producers = [writers.Producer(f"{tag}queue") for tag in data.TAGS[:3]]
    kinds = [writers.Plain, writers.Transaction, writers.Script, writers.Function, writers.Expiring]
    return [*(kind() for kind in kinds), *producers, *map(writers.Consumer, producers)]


def run(cluster, ours, rounds, may_retry):
    """On a busy machine a failover can time out. That is a failure unless `may_retry` is set."""
    cluster.create([ours] * 6)
    for primary in cluster.primaries():
        primary.call("FUNCTION", "LOAD", writers.LIBRARY)
    load, attempts = writers.Load(cluster, *all_writers()), 0
    with load.running():
        for number in range(rounds):
            attempts += cluster.hand_over(cluster.owner(data.FIRST_SLOTS[number % 3]))
            load.advance()
    data.verify(cluster, load)
    if not may_retry:
        expect("attempts of CLUSTER FAILOVER", attempts, rounds)
    return f"{load.summary()}, {attempts} attempts for {rounds} failovers"
