"""Machines whose packets to each other can be dropped or delayed, in each direction separately.

Those packets pass through TUN devices and a thread of this process, since not every kernel has netem. The test itself
reaches every machine over a bridge, so its clients can write on both sides of a partition.
"""

import fcntl
import heapq
import itertools
import os
import select
import socket
import struct
import threading
import time
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress

from lib.commands import run
from lib.namespaces import Sandbox, add_bridge
from lib.servers import Machine

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MTU = 9000
IDLE_S = 0.1
# The addresses of a packet's source and destination.
Route = tuple[str, str]


def one_way(sources: Iterable[Machine], destinations: Sequence[Machine]) -> set[Route]:
    return {(source.address, it.address) for source in sources for it in destinations}


def both_ways(some: Sequence[Machine], others: Sequence[Machine]) -> set[Route]:
    return one_way(some, others) | one_way(others, some)


def open_device(stack: ExitStack, sandbox: Sandbox, sandboxes: Sequence[Sandbox]) -> int:
    """A TUN device that gets all packets from this sandbox to the others."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    stack.callback(os.close, device)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI))
    run("ip", "link", "set", "wan", "netns", sandbox.holder.pid)
    lines = [f"address add {sandbox.ip}/32 dev wan", f"link set wan mtu {MTU} up"]
    lines += [f"route add {other.ip}/32 dev wan" for other in sandboxes if other is not sandbox]
    run("nsenter", f"--net={sandbox.path}", "ip", "-batch", "-", stdin="\n".join(lines) + "\n")
    return device


class Network:
    """The caller must be in a network namespace of its own. `cuts` and `delays_s` may be changed at any time."""

    def __init__(self, stack: ExitStack, count: int) -> None:
        add_bridge()
        sandboxes = [Sandbox(stack, 11 + number) for number in range(count)]
        self.machines = [it.machine() for it in sandboxes]
        self.devices = {it.ip: open_device(stack, it, sandboxes) for it in sandboxes}
        self.cuts: set[Route] = set()
        self.delays_s: dict[Route, float] = {}
        self.dropped = self.delayed = 0
        # A heap of due time, serial number, device and packet.
        self.in_flight: list[tuple[float, int, int, bytes]] = []
        self.serials, self.stop = itertools.count(), threading.Event()
        thread = threading.Thread(target=self.forward, daemon=True)
        thread.start()
        stack.callback(thread.join)
        stack.callback(self.stop.set)

    def around(self, machines: Sequence[Machine]) -> set[Route]:
        """The routes between these machines and all others."""
        return both_ways(machines, [it for it in self.machines if it not in machines])

    def heal(self) -> None:
        self.cuts, self.delays_s = set(), {}

    def forward(self) -> None:
        while not self.stop.is_set():
            timeout_s = max(self.in_flight[0][0] - time.monotonic(), 0) if self.in_flight else IDLE_S
            for device in select.select(self.devices.values(), [], [], timeout_s)[0]:
                self.on_packet(os.read(device, MTU))
            self.deliver_due()

    def on_packet(self, packet: bytes) -> None:
        route = socket.inet_ntoa(packet[12:16]), socket.inet_ntoa(packet[16:20])
        if route in self.cuts:
            self.dropped += 1
        elif packet[0] >> 4 == 4 and route[1] in self.devices:
            delay_s = self.delays_s.get(route, 0)
            self.delayed += delay_s > 0
            heapq.heappush(self.in_flight, (time.monotonic() + delay_s, next(self.serials), self.devices[route[1]], packet))

    def deliver_due(self) -> None:
        while self.in_flight and self.in_flight[0][0] <= time.monotonic():
            _, _, device, packet = heapq.heappop(self.in_flight)
            # TCP repeats a packet that the kernel had no room for.
            with suppress(OSError):
                os.write(device, packet)
