"""The bytes between regions: each write must cross each link once, and a PFADD must not send the whole HyperLogLog."""

import itertools
import os
import struct
from collections.abc import Sequence
from contextlib import ExitStack

from lib.cases import Setup
from lib.checks import expect, require
from lib.regions.mesh import THREE, Mesh
from lib.regions.servers import (
    Request,
    confirm,
    figure,
    link,
    send,
    start_region,
    wait_until_equal,
)
from lib.resp import encode
from lib.servers import Server
from lib.topologies.network import Network, one_way
from lib.waiting import POLL_S, wait_for

NAMES = ["eu", "us", "ap", "sa", "af"]
# Without a delay, an acknowledgement could arrive before a region would relay the write.
ONE_WAY_DELAY_S = 0.02
WRITES, VALUE_BYTES = 15_000, 100
MAX_RATIO = 1.2
# The least ratio if the other regions pass each write on.
RELAYED_RATIO = 2
PFADDS, MAX_PFADD_BYTES = 10_000, 2_000_000
IPV4, TCP, SEQUENCE_NUMBERS = 4, 6, 1 << 32


class MeteredNetwork(Network):
    """Counts the bytes that the servers send each other, in both directions. Headers and retransmissions of TCP do not count."""

    def __init__(self, stack: ExitStack, count: int) -> None:
        self.sent_bytes = 0
        # The sequence number after the last byte, by the addresses and ports of a connection's direction.
        self.ends: dict[bytes, int] = {}
        super().__init__(stack, count)

    def on_packet(self, packet: bytes) -> None:
        if packet[0] >> 4 == IPV4 and packet[9] == TCP:
            self.count_segment(packet[12:20], packet[(packet[0] & 15) * 4 :])
        super().on_packet(packet)

    def count_segment(self, addresses: bytes, segment: bytes) -> None:
        ports, first, offset = struct.unpack_from("!4sI4xB", segment)
        if payload_bytes := len(segment) - (offset >> 4) * 4:
            end = first + payload_bytes
            new_bytes = (end - self.ends.get(addresses + ports, first)) % SEQUENCE_NUMBERS
            if new_bytes < SEQUENCE_NUMBERS // 2:
                self.ends[addresses + ports] = end
                self.sent_bytes += new_bytes


class Metered:
    """Linked regions of one server, each on a machine of its own."""

    def __init__(self, setup: Setup, count: int) -> None:
        self.network = MeteredNetwork(setup.stack, count)
        machines = self.network.machines
        self.network.delays_s = dict.fromkeys(one_way(machines, machines), ONE_WAY_DELAY_S)
        self.servers = [start_region(setup, name, machine=machine) for name, machine in zip(NAMES, machines, strict=False)]
        link(*self.servers)

    def confirm(self) -> None:
        for server in self.servers:
            confirm(server, len(self.servers) - 1)

    def merges(self) -> int:
        return sum(figure(server, "merges") for server in self.servers)

    def bytes_for(self, requests: Sequence[Request], writers: int, pipeline: int) -> int:
        """The writers take turns, each with one pipeline."""
        self.confirm()
        before, merges = self.network.sent_bytes, self.merges()
        for server, first in zip(itertools.cycle(self.servers[:writers]), range(0, len(requests), pipeline)):
            send_pipeline(server, requests[first : first + pipeline])
        self.confirm()
        sent = self.network.sent_bytes - before
        expect("the merges under load", self.merges() - merges, 0)
        wait_until_equal(*self.servers)
        return sent


def send_pipeline(server: Server, requests: Sequence[Request]) -> None:
    if len(requests) == 1:
        server.call(*requests[0])
    else:
        send(server, requests)


def ratio_of(regions: Metered, writers: int, pipeline: int) -> float:
    """The bytes on all links, against the bytes of the clients' requests times the number of peers."""
    requests = [("SET", f"key:{number:07}", os.urandom(VALUE_BYTES)) for number in range(WRITES)]
    sent = regions.bytes_for(requests, writers, pipeline)
    require(sent >= WRITES * VALUE_BYTES * (len(regions.servers) - 1), f"only {sent:,} bytes were counted")
    return sent / sum(len(encode(request)) for request in requests) / (len(regions.servers) - 1)


def run_writes(setup: Setup, count: int) -> str:
    regions = Metered(setup, count)
    shapes = itertools.product([("one writer", 1), ("all write", count)], [("pipelines of 100", 100), ("single requests", 1)])
    ratios = {f"{who}, {how}": ratio_of(regions, writers, pipeline) for (who, writers), (how, pipeline) in shapes}
    seen = "; ".join(f"{shape}: {ratio:.2f}" for shape, ratio in ratios.items())
    pipelined = max(ratio for shape, ratio in ratios.items() if "pipelines" in shape)
    require(pipelined <= MAX_RATIO, f"the links carry more than {MAX_RATIO} of the writes times the peers: {seen}")
    # Heartbeats grow with the time that single requests take, so those ratios depend on the machine's speed.
    require(max(ratios.values()) < RELAYED_RATIO, f"the writes cross links more than once: {seen}")
    return seen


def run_hyperloglog(setup: Setup) -> str:
    regions = Metered(setup, 2)
    sent = regions.bytes_for([("PFADD", "visitors", f"visitor:{number}") for number in range(PFADDS)], writers=1, pipeline=1)
    count = regions.servers[1].call("PFCOUNT", "visitors")
    seen = f"{PFADDS:,} single PFADDs have sent {sent:,} bytes, and the peer counts {count:,}"
    require(sent <= MAX_PFADD_BYTES and abs(count - PFADDS) < PFADDS * 0.03, seen)
    return seen


def run_relay(setup: Setup) -> str:
    """`ap` leaves out the writes that `us` gets from `eu` directly. It must pass them on when that link fails."""
    mesh = Mesh(setup, THREE)
    mesh.eu.call("INCR", "visits")
    confirm(mesh.eu, 2)
    mesh.proxies["us", "eu"].stalled = True
    mesh.eu.call("INCR", "visits")
    confirm(mesh.eu)
    mesh.cut([("us", "eu"), ("eu", "us")])
    mesh.eu.call("INCR", "visits")
    wait_for("us gets the writes of eu through ap", lambda: mesh.us.call("GET", "visits") == b"3", pause=POLL_S)
    return "the writes from before and after the failure of a direct link have come through the third region"
