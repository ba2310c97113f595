"""What a seed draws: a plan for the whole run, and the events of each round."""

from dataclasses import dataclass

KB = 1 << 10
MB = 1 << 20
ROUND_S = 15
# Events count their times from the end of a round's preparation. A save or resync is timed until this moment at most.
EVENTS_END_S = 11.5
# A generous guess at what a server needs for a key or a field with a TTL, beside its name and its value.
OVERHEAD_BYTES = 100
# The names of keys and fields have about this length, except in a cache, which has its own.
NAME_BYTES = 20


@dataclass(frozen=True)
class LongLived:
    """Keys that are written before the first round. They, or their one field, have a TTL that outlasts the run."""

    db: int
    kind: str
    keys: int
    value_bytes: int

    def data_bytes(self) -> int:
        return self.keys * (NAME_BYTES + self.value_bytes)

    def memory_bytes(self) -> int:
        return self.data_bytes() + self.keys * OVERHEAD_BYTES * (2 if self.kind == "fields" else 1)

    def written_bytes_per_s(self) -> float:
        return 0


@dataclass(frozen=True)
class Cache:
    """A look-aside cache, whose client sets each key that it has missed. `ttls_ms` and `operations` come with their shares."""

    db: int
    source: str
    keys: int
    key_bytes: int
    value_bytes: int
    zipf_alpha: float
    per_s: int
    ttls_ms: tuple[tuple[int, float], ...]
    operations: tuple[tuple[str, float], ...]

    def data_bytes(self) -> int:
        return self.keys * (self.key_bytes + self.value_bytes)

    def memory_bytes(self) -> int:
        return self.data_bytes() + self.keys * OVERHEAD_BYTES

    def written_bytes_per_s(self) -> float:
        """At worst, each read is a miss."""
        return self.per_s * (self.key_bytes + self.value_bytes + OVERHEAD_BYTES)


@dataclass(frozen=True)
class Expiring:
    """New keys or hash fields with a short TTL, which no client reads.

    The kind is `keys`, `fields` for a new hash with each field, or `shared fields` for one hash with all fields.
    """

    db: int
    kind: str
    per_s: int
    ttl_ms: int
    value_bytes: int

    def data_bytes(self) -> int:
        return self.per_s * self.ttl_ms // 1000 * (NAME_BYTES + self.value_bytes)

    def memory_bytes(self) -> int:
        """A server may take two seconds to remove what has expired."""
        return self.per_s * (self.ttl_ms + 2000) // 1000 * (NAME_BYTES + self.value_bytes + 2 * OVERHEAD_BYTES)

    def written_bytes_per_s(self) -> float:
        return self.per_s * (NAME_BYTES + self.value_bytes + OVERHEAD_BYTES)


@dataclass(frozen=True)
class Shrinking:
    """Each of `keys` values in turn grows to `elements`, and the command `shrink` then cuts it to `kept`."""

    db: int
    kind: str
    shrink: str
    keys: int
    per_s: int
    elements: int
    kept: int
    element_bytes: int

    def data_bytes(self) -> int:
        return self.keys * (NAME_BYTES + self.kept * self.element_bytes)

    def memory_bytes(self) -> int:
        return self.data_bytes() + self.keys * (self.kept + 1) * OVERHEAD_BYTES

    def written_bytes_per_s(self) -> float:
        return self.per_s * self.elements * 2 * (self.element_bytes + NAME_BYTES)


Load = LongLived | Cache | Expiring | Shrinking


@dataclass(frozen=True)
class Plan:
    seed: int
    rounds: int
    traits: frozenset[str]
    databases: int
    # Each is the name of a parameter with its value. Only the primary gets them.
    parameters: tuple[tuple[str, str], ...]
    loads: tuple[Load, ...]
    # The size is the same in all rounds, so that `maxmemory` can allow for it.
    large_value_bytes: int
    # Seawall has a replica and keeps its default, which slows writers down where Redis drops the replica.
    slows_writers: bool
    # Seawall's primary compresses the values that were not used for this number of seconds. None if it compresses none.
    compression_idle_s: int | None = None


@dataclass(frozen=True)
class SlowCommands:
    """Each client repeats a command that takes time in proportion to `elements`."""

    start_s: float
    duration_s: float
    command: str
    clients: int
    elements: int


@dataclass(frozen=True)
class SlowReaders:
    """Each client sends all its requests at once, and begins to read the replies after `delay_s`."""

    start_s: float
    delay_s: float
    clients: int
    requests: int
    keys_per_request: int
    value_bytes: int


@dataclass(frozen=True)
class Save:
    start_s: float
    command: str


@dataclass(frozen=True)
class LargeDeletion:
    """The value is written while the round is prepared, and `command` deletes it."""

    start_s: float
    db: int
    kind: str
    elements: int
    element_bytes: int
    command: str


@dataclass(frozen=True)
class Resync:
    """The replica attaches without data. The link keeps its rate until the next resync, and 0 means no limit."""

    start_s: float
    link_bytes_per_s: int


@dataclass(frozen=True)
class WriteBurst:
    """A client overwrites a few keys, which fills the replication stream and the AOF but not the keyspace."""

    start_s: float
    duration_s: float
    bytes_per_s: int
    value_bytes: int


@dataclass(frozen=True)
class ClientPause:
    start_s: float
    duration_ms: int
    mode: str


@dataclass(frozen=True)
class ReplicaStop:
    """The replica gets SIGSTOP, and SIGCONT after `duration_s`."""

    start_s: float
    duration_s: float


Event = SlowCommands | SlowReaders | Save | LargeDeletion | Resync | WriteBurst | ClientPause | ReplicaStop
