"""Sends the loads of a plan to one side. Each has its own connection and a fixed rate."""

from dataclasses import replace

from lib.endurance import requests
from lib.endurance.monitors import ExpiryMonitor
from lib.endurance.plan import KB, Cache, Expiring, Load, LongLived, Shrinking
from lib.endurance.requests import CacheRequests
from lib.endurance.rules import Measure
from lib.endurance.side import Client, Side
from lib.resp import Refused

# A pipeline of the first data has about this size, so that it does not count as a peak of memory.
PIPELINE_BYTES = 256 * KB
# A value is measured this long after it was shortened, which leaves time for fields to expire.
SHRUNK_AGE_S = 2


def write_first_data(side: Side, load: Load) -> None:
    with Client(side, load.db) as client:
        if isinstance(load, LongLived):
            client.send_all(requests.long_lived(load), PIPELINE_BYTES * load.keys // load.memory_bytes())
        elif isinstance(load, Cache):
            # The most popular keys come last, so that a full cache keeps them.
            sets = map(CacheRequests(load, side.plan.seed).first_set, reversed(range(load.keys)))
            client.send_all(sets, PIPELINE_BYTES * load.keys // load.memory_bytes())


def run_load(side: Side, load: Load, expiry: ExpiryMonitor) -> None:
    """Returns when the run ends."""
    with Client(side, load.db) as client:
        match load:
            case Cache():
                run_cache(client, load)
            case Expiring():
                run_expiring(client, load, expiry)
            case Shrinking():
                run_shrinking(client, load)


def run_cache(client: Client, load: Cache) -> None:
    cache = CacheRequests(load, client.side.plan.seed)
    for numbers in client.side.batches(load.per_s):
        drawn = cache.draw(len(numbers))
        replies = client.send([request for _, request in drawn])
        reads = [(rank, reply) for (rank, request), reply in zip(drawn, replies, strict=True) if request[0] == "GET"]
        client.side.meter.note_samples(Measure("miss_percent"), [0 if isinstance(reply, bytes) else 100 for _, reply in reads])
        if missed := [rank for rank, reply in reads if reply is None]:
            client.send([cache.set(rank) for rank in missed])


def run_expiring(client: Client, load: Expiring, expiry: ExpiryMonitor) -> None:
    measure = Measure("expired_age_s", f"{load.kind} in database {load.db}")
    for numbers in client.side.batches(load.per_s):
        place = requests.expiring_place(load, numbers[0], is_watched=True)
        expiry.before_write(place, measure)
        replies = client.send(requests.expiring(load, numbers))
        expiry.after_write(place, load.ttl_ms, is_written=not isinstance(replies[0], Refused))


def run_shrinking(client: Client, load: Shrinking) -> None:
    measure = Measure("shrunk_value_bytes", f"{load.kind} after {load.shrink}")
    # A path hash has a hash for each path, so the size of one plain hash is no measure for it.
    is_comparable = load.kind != "pathhash"
    older = requests.OLDER_SHRINK_COMMANDS.get(load.kind)
    if older and client.send([("COMMAND", "INFO", load.shrink)]) == [[None]]:
        load = replace(load, kind=older[0], shrink=older[1])
    templates = requests.grow_and_shrink(load)
    for numbers in client.side.batches(load.per_s):
        changes = [request for number in numbers for request in requests.shrinking(load, templates, number)]
        earlier_key = requests.shrinking_key(load, numbers[0] - SHRUNK_AGE_S * load.per_s)
        *_, size_bytes = client.send([*changes, ("MEMORY", "USAGE", earlier_key)])
        if is_comparable and isinstance(size_bytes, int):
            client.side.meter.note_samples(measure, [size_bytes])
