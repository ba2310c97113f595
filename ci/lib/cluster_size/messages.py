"""The nodes of a mock cluster, and what they say: on the bus, and in nodes.conf."""

import hashlib
import struct
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass

HOST = "127.0.0.1"
SLOTS = 16384
PING, PONG, MEET = 0, 1, 2
PRIMARY, REPLICA, SUSPECTED, MYSELF = 1, 2, 4, 16
HEADER = struct.Struct(">4sIHHHHQQQ40s2048s40s46sH30sHHHB3s")
ENTRY = struct.Struct(">40sII46sHHHHH")


@dataclass(frozen=True)
class Node:
    id: str
    port: int
    bus_port: int
    epoch: int
    # A replica has those of its primary.
    slots: range
    primary: str | None

    @property
    def flags(self) -> int:
        return REPLICA if self.primary else PRIMARY

    def line(self, is_myself: bool) -> str:
        flags = ("myself," if is_myself else "") + ("slave" if self.primary else "master")
        slots = "" if self.primary else f" {self.slots[0]}-{self.slots[-1]}"
        place = f"{HOST}:{self.port}@{self.bus_port},,shard-id={self.epoch:040x}"
        return f"{self.id} {place} {flags} {self.primary or '-'} 0 0 {self.epoch} connected{slots}\n"

    def entry(self, is_suspected: bool) -> bytes:
        """What gossip says about it. One that is not suspected has just answered."""
        now = int(time.time())
        asked, answered, flags = (now, 0, self.flags | SUSPECTED) if is_suspected else (0, now, self.flags)
        return ENTRY.pack(self.id.encode(), asked, answered, HOST.encode(), self.port, self.bus_port, flags, 0, 0)

    def message(self, kind: int, current_epoch: int, gossip: bytes) -> bytes:
        bitmap = ((1 << self.slots.stop) - (1 << self.slots.start)).to_bytes(SLOTS // 8, "little")
        frame = (b"RCmb", HEADER.size + len(gossip), 1, self.port, kind, len(gossip) // ENTRY.size)
        claim = (current_epoch, self.epoch, 1, self.id.encode(), bitmap, (self.primary or "").encode())
        return HEADER.pack(*frame, *claim, b"", 0, b"", 0, self.bus_port, self.flags | MYSELF, 0, b"") + gossip


def cluster_of(real_ports: tuple[int, int], mock_ports: Sequence[int]) -> list[Node]:
    """The real primary comes first, and has no replica. Then come the other primaries, and then a replica for each."""
    shards = len(mock_ports) // 2 + 1
    ports = [real_ports, *((port, port) for port in mock_ports)]
    ids = [hashlib.sha1(str(number).encode()).hexdigest() for number in range(len(ports))]

    def node(number: int) -> Node:
        shard = number if number < shards else number - shards + 1
        slots = range(shard * SLOTS // shards, (shard + 1) * SLOTS // shards)
        return Node(ids[number], *ports[number], shard + 1, slots, None if number == shard else ids[shard])

    return [node(number) for number in range(len(ports))]


def current_epoch(nodes: Sequence[Node]) -> int:
    return max(node.epoch for node in nodes)


def nodes_conf(nodes: Sequence[Node]) -> str:
    """That of the first node."""
    lines = "".join(node.line(node is nodes[0]) for node in nodes)
    return f"{lines}vars currentEpoch {current_epoch(nodes)} lastVoteEpoch 0\n"


class Gossip:
    """As in Redis and Valkey, a message tells of a tenth of the nodes, and of all that are suspected."""

    def __init__(self, nodes: Sequence[Node], silent: Collection[Node], are_suspected: bool) -> None:
        self.healthy = b"".join(node.entry(False) for node in nodes if node not in silent)
        self.suspects = b"".join(node.entry(True) for node in silent if are_suspected)
        self.wanted_bytes = max(3, len(nodes) // 10) * ENTRY.size
        self.start = 0

    def next(self) -> bytes:
        self.start = (self.start + self.wanted_bytes) % len(self.healthy)
        part = self.healthy[self.start : self.start + self.wanted_bytes]
        return part + self.healthy[: self.wanted_bytes - len(part)] + self.suspects
