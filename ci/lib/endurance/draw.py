"""Draws a plan and its rounds from a seed.

Each trait is on or off by itself, as in swarm testing: a plan with few traits shows a small difference that other loads
would hide, and one with many shows how they interact. Each part has its own generator, so a new trait leaves the others as
they are.
"""

import math
from collections.abc import Callable, Sequence
from random import Random

from lib.endurance.caches import CacheShape, production_caches
from lib.endurance.plan import (
    KB,
    MB,
    ROUND_S,
    Cache,
    ClientPause,
    Event,
    Expiring,
    LargeDeletion,
    Load,
    LongLived,
    Plan,
    ReplicaStop,
    Resync,
    Save,
    Shrinking,
    SlowCommands,
    SlowReaders,
    WriteBurst,
)
from lib.endurance.requests import (
    KEPT_MAX,
    NEWER_SHRINK_COMMANDS,
    SHRINK_COMMANDS,
    SLOW_COMMANDS,
)

CONFIGURATION_TRAITS = ("databases", "maxmemory", "aof", "tuning")
LOAD_TRAITS = ("long-lived", "cache", "expiring-keys", "expiring-fields", "shrinking")
EVENT_TRAITS = ("slow-commands", "slow-readers", "saves", "large-deletions", "replica", "write-bursts", "pauses")
TRAITS = CONFIGURATION_TRAITS + LOAD_TRAITS + EVENT_TRAITS

# The chance that a round has an event whose trait is on.
EVENT_CHANCE = 0.7
# These bounds keep a run within a small machine's CPU time and memory.
CACHE_BYTES_MAX = 32 * MB
CACHE_BYTES_PER_S_MAX = 2 * MB
SHRINKING_ELEMENTS_PER_S_MAX = 8000
# The memory of an empty server, its clients, and the keys that events other than large deletions write.
BASE_MEMORY_BYTES = 12 * MB

EVICTING_POLICIES = ("allkeys-lru", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-ttl")
TUNING = {
    "hz": ("10", "25", "100"),
    "active-expire-effort": ("1", "4", "10"),
    "lazyfree-lazy-expire": ("no", "yes"),
    "lazyfree-lazy-eviction": ("no", "yes"),
    "lazyfree-lazy-user-del": ("no", "yes"),
    "lazyfree-lazy-server-del": ("no", "yes"),
    "repl-diskless-sync": ("yes", "no"),
}

Parameters = list[tuple[str, str]]


def generator(seed: int, part: str) -> Random:
    """A text as seed gives the same numbers in each process, unlike `hash`."""
    return Random(f"{seed} {part}")


def between(random: Random, low: float, high: float) -> float:
    return round(random.uniform(low, high), 1)


def draw_plan(seed: int, seconds: float) -> Plan:
    rounds = math.ceil(seconds / ROUND_S)
    traits = draw_traits(generator(seed, "traits"))
    databases = generator(seed, "databases").choice((4, 16, 16, 64) if "databases" in traits else (1, 16, 16))
    # The last database is left to large values, so that FLUSHDB can delete them.
    dbs = range(min(databases - 1, 8) if "databases" in traits else 1)
    loads = draw_loads(seed, traits, dbs, rounds * ROUND_S)
    large_value_bytes = generator(seed, "large value").choice((16, 32, 48, 64)) * MB if "large-deletions" in traits else 0
    parameters = [("databases", str(databases)), *draw_parameters(seed, traits)]
    if "maxmemory" in traits:
        parameters += draw_maxmemory(generator(seed, "maxmemory"), loads, large_value_bytes)
    slows_writers = "replica" in traits and generator(seed, "slows writers").random() < 0.5
    idle_s = generator(seed, "compression").choice((None, None, None, 1, 10))
    return Plan(seed, rounds, traits, databases, tuple(parameters), tuple(loads), large_value_bytes, slows_writers, idle_s)


def draw_traits(random: Random) -> frozenset[str]:
    chance = random.choice((0.35, 0.5, 0.7))
    while True:
        traits = frozenset(trait for trait in TRAITS if random.random() < chance)
        if len(traits.difference(CONFIGURATION_TRAITS)) >= 2:
            return traits


# ---- The configuration.


def draw_parameters(seed: int, traits: frozenset[str]) -> Parameters:
    parameters = []
    if "aof" in traits:
        parameters += [("appendonly", "yes"), ("appendfsync", generator(seed, "aof").choice(("everysec", "no")))]
    if "replica" in traits:
        # A small limit lets a few seconds of writes do what takes minutes with the default of 256 MB.
        limit_mb = generator(seed, "replica").choice((16, 16, 32, 32, 64, 256))
        parameters.append(("client-output-buffer-limit", f"replica {limit_mb}mb {limit_mb // 4}mb 60"))
    if "tuning" in traits:
        parameters += [(name, generator(seed, name).choice(values)) for name, values in TUNING.items()]
    return parameters


def draw_maxmemory(random: Random, loads: Sequence[Load], large_value_bytes: int) -> Parameters:
    """The limit is well below the data or well above. Near them, a few bytes for a key would decide who evicts."""
    evictable_bytes = sum(load.memory_bytes() for load in loads if isinstance(load, Cache | LongLived))
    other_bytes = sum(load.memory_bytes() for load in loads) - evictable_bytes + BASE_MEMORY_BYTES
    # If a large value could be evicted, chance would decide whether one key goes or thousands.
    can_be_full = evictable_bytes > 2 * other_bytes and not large_value_bytes
    if can_be_full and random.random() < 0.6:
        limit_bytes, policy = other_bytes + evictable_bytes // 3, random.choice(EVICTING_POLICIES)
    else:
        limit_bytes = 2 * (other_bytes + evictable_bytes + large_value_bytes)
        policy = random.choice((*EVICTING_POLICIES, "noeviction", "noeviction"))
    return [("maxmemory", f"{limit_bytes // MB}mb"), ("maxmemory-policy", policy)]


# ---- The loads.


def draw_loads(seed: int, traits: frozenset[str], dbs: range, run_s: int) -> list[Load]:
    draws: dict[str, Callable[[Random], Sequence[Load]]] = {
        "long-lived": lambda random: [draw_long_lived(random, dbs)],
        "cache": lambda random: [draw_cache(random, dbs, run_s)],
        "expiring-keys": lambda random: [draw_expiring(random, dbs, "keys")],
        "expiring-fields": lambda random: [draw_expiring(random, dbs, random.choice(("fields", "shared fields")))],
        "shrinking": lambda random: [
            *(draw_shrinking(random, dbs, kind) for kind in random.sample(list(SHRINK_COMMANDS), 2)),
            draw_shrinking(random, dbs, random.choice(list(NEWER_SHRINK_COMMANDS))),
        ],
    }
    return [load for trait in LOAD_TRAITS if trait in traits for load in draws[trait](generator(seed, trait))]


def draw_long_lived(random: Random, dbs: range) -> LongLived:
    kind = random.choice(("keys", "keys", "keys", "fields"))
    keys = random.choice((100_000, 200_000, 400_000) if kind == "keys" else (100_000, 200_000))
    return LongLived(random.choice(dbs), kind, keys, value_bytes=random.choice((16, 50, 100)))


def draw_cache_shape(random: Random) -> CacheShape:
    if random.random() < 0.7:
        return random.choice(production_caches())
    reads = random.choice((0.5, 0.9))
    return CacheShape(
        source="synthetic",
        key_bytes=random.choice((16, 40)),
        value_bytes=random.choice((30, 300, 1000, 5000)),
        zipf_alpha=random.choice((0, 0.7, 1.0)),
        ttls_s=((1, 0.9), (0.1, 0.1)),
        operations=(("get", reads), ("set", round(1 - reads, 1))),
    )


def draw_cache(random: Random, dbs: range, run_s: int) -> Cache:
    shape = draw_cache_shape(random)
    entry_bytes = shape.key_bytes + shape.value_bytes
    # The commonest TTL becomes a multiple of the run's length, and the others keep their proportions to it.
    commonest_s, _ = max(shape.ttls_s, key=lambda pair: pair[1])
    scale = random.choice((0.1, 0.3, 0.7, 2)) * run_s / commonest_s
    return Cache(
        db=random.choice(dbs),
        source=shape.source,
        keys=min(random.choice((50_000, 150_000)), CACHE_BYTES_MAX // entry_bytes),
        key_bytes=shape.key_bytes,
        value_bytes=shape.value_bytes,
        zipf_alpha=shape.zipf_alpha,
        per_s=min(random.choice((500, 1000, 2000)), CACHE_BYTES_PER_S_MAX // entry_bytes),
        ttls_ms=tuple((max(100, round(ttl_s * scale * 1000)), share) for ttl_s, share in shape.ttls_s),
        operations=shape.operations,
    )


def draw_expiring(random: Random, dbs: range, kind: str) -> Expiring:
    return Expiring(
        db=random.choice(dbs),
        kind=kind,
        per_s=random.choice((40, 400, 1000, 2000)),
        ttl_ms=random.choice((200, 1000, 3000, 8000)),
        value_bytes=random.choice((10, 60, 200, 500)),
    )


def draw_shrinking(random: Random, dbs: range, kind: str) -> Shrinking:
    elements = random.choice((30, 100, 100, 400, 1000))
    return Shrinking(
        db=random.choice(dbs),
        kind=kind,
        shrink=random.choice((SHRINK_COMMANDS | NEWER_SHRINK_COMMANDS)[kind]),
        keys=random.choice((500, 2000, 5000)),
        per_s=min(100, SHRINKING_ELEMENTS_PER_S_MAX // elements),
        elements=elements,
        kept=random.choice((1, 2, KEPT_MAX)),
        element_bytes=random.choice((12, 30, 50, 100)),
    )


# ---- The events. Their times are close together, so that those of one round overlap.


def draw_round(plan: Plan, number: int) -> list[Event]:
    """The events of a round, in the order of their starts. The first round has the number 1."""

    def has(trait: str, event: str = "") -> bool:
        return trait in plan.traits and generator(plan.seed, f"has {event or trait} {number}").random() < EVENT_CHANCE

    def random(event: str) -> Random:
        return generator(plan.seed, f"{event} {number}")

    events: list[Event] = []
    if has("slow-commands"):
        events.append(draw_slow_commands(random("slow commands")))
    if has("slow-readers"):
        events.append(draw_slow_readers(random("slow readers")))
    if has("saves"):
        events.append(draw_save(random("save")))
    if has("large-deletions"):
        events.append(draw_large_deletion(random("large deletion"), plan))
    if has("replica") or ("replica" in plan.traits and number == 1):
        events.append(draw_resync(random("resync"), plan, any(isinstance(event, LargeDeletion) for event in events)))
    if has("write-bursts"):
        events.append(draw_write_burst(random("write burst")))
    if has("pauses", "client pause"):
        events.append(draw_client_pause(random("client pause")))
    if has("pauses", "replica stop") and "replica" in plan.traits:
        events.append(draw_replica_stop(random("replica stop")))
    return sorted(events, key=lambda event: event.start_s)


def draw_slow_commands(random: Random) -> SlowCommands:
    clients = random.choice((5, 20, 50))
    return SlowCommands(
        start_s=between(random, 0, 1),
        duration_s=between(random, 4, 6),
        command=random.choice(SLOW_COMMANDS),
        clients=clients,
        # One command of each client then takes a fraction of a second in all, which leaves longer waits visible.
        elements=min(random.choice((3000, 10_000, 20_000)), 500_000 // clients),
    )


def draw_slow_readers(random: Random) -> SlowReaders:
    clients, value_bytes = random.choice((5, 15, 30)), random.choice((8, 20, 50, 200, 1000)) * KB
    values_per_client = random.choice((60, 120, 240)) * MB // clients // value_bytes
    keys_per_request = min(random.choice((1, 1, 20, 100)), values_per_client)
    return SlowReaders(
        start_s=between(random, 0, 4),
        # Even the shortest delay spans several samples of memory, so chance does not decide whether the peak is seen.
        delay_s=random.choice((0.6, 2, 4)),
        clients=clients,
        # The requests must fit into a socket's buffer, since the client does not read while it sends them.
        requests=min(1000, values_per_client // keys_per_request),
        keys_per_request=keys_per_request,
        value_bytes=value_bytes,
    )


def draw_save(random: Random) -> Save:
    return Save(between(random, 0.5, 3), random.choice(("BGSAVE", "BGREWRITEAOF")))


def draw_large_deletion(random: Random, plan: Plan) -> LargeDeletion:
    element_bytes = random.choice((1, 4, 32)) * KB
    commands = ["UNLINK", "DEL", "SET", "PEXPIRE"] + (["FLUSHDB ASYNC", "FLUSHDB SYNC"] if plan.databases > 1 else [])
    return LargeDeletion(
        # A resync of this round has begun by then, so the snapshots of both sides hold the value.
        start_s=between(random, 2.5, 4),
        db=plan.databases - 1,
        kind=random.choice(list(SHRINK_COMMANDS)),
        elements=plan.large_value_bytes // element_bytes,
        element_bytes=element_bytes,
        command=random.choice(commands),
    )


def draw_resync(random: Random, plan: Plan, has_large_value: bool) -> Resync:
    """A slow link carries the loads, and takes several seconds for the snapshot. Only events can overload it for long."""
    start_s = between(random, 0.3, 1.2)
    if random.random() < 0.25:
        return Resync(start_s, 0)
    snapshot_bytes = sum(load.data_bytes() for load in plan.loads) + (plan.large_value_bytes if has_large_value else 0)
    stream_bytes_per_s = sum(load.written_bytes_per_s() for load in plan.loads)
    return Resync(start_s, round(max(MB, 1.5 * stream_bytes_per_s, snapshot_bytes / random.uniform(5, 9))))


def draw_write_burst(random: Random) -> WriteBurst:
    return WriteBurst(
        start_s=between(random, 0, 4),
        duration_s=between(random, 4, 6),
        bytes_per_s=random.choice((4, 12, 24)) * MB,
        value_bytes=random.choice((8, 32, 128)) * KB,
    )


def draw_client_pause(random: Random) -> ClientPause:
    return ClientPause(between(random, 0, 8), random.choice((100, 400, 1000)), random.choice(("WRITE", "ALL")))


def draw_replica_stop(random: Random) -> ReplicaStop:
    return ReplicaStop(between(random, 1.5, 5), between(random, 0.5, 5))
