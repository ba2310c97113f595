"""Regions that start with their peers in the configuration, and whose links can each be cut, stalled or slowed down."""

import itertools
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from lib.cases import Setup
from lib.ports import free_port
from lib.regions.servers import (
    figure,
    start_region,
    wait_for_newest_format,
    wait_for_state,
    wait_until_equal,
    wait_until_serving,
)
from lib.replication.proxy import Proxy

# The names of the region that dials and reads, and of the one that sends its writes.
Direction = tuple[str, str]
TWO, THREE = ("eu", "us"), ("eu", "us", "ap")


class StallingProxy(Proxy):
    """Stalls once, when `stall_at` bytes have passed."""

    stall_at = 0

    def shaped(self, data: bytes) -> bytes:
        data = super().shaped(data)  # type: ignore[no-untyped-call]
        if 0 < self.stall_at <= self.passed:
            self.stall_at, self.stalled = 0, True
        return data


def start_proxy(setup: Setup, port: int, bytes_per_s: int | None = None) -> StallingProxy:
    proxy = StallingProxy(port, bytes_per_s)
    setup.stack.callback(proxy.close)
    return proxy


class Mesh:
    """Each region is one server with an HTTP port. The two regions of `unlisted` do not list each other."""

    def __init__(self, setup: Setup, names: Sequence[str], *options: str, bytes_per_s: int | None = None, unlisted: Sequence[str] = ()) -> None:
        ports = {name: free_port() for name in names}
        directions = [(reader, sender) for reader, sender in itertools.permutations(names, 2) if {reader, sender} != set(unlisted)]
        self.proxies = {(reader, sender): start_proxy(setup, ports[sender], bytes_per_s) for reader, sender in directions}
        self.servers = {
            name: start_region(setup, name, *self.peer_options(name), "--http-port", str(free_port()), *options, port=ports[name]) for name in names
        }
        self.eu, self.us = self.servers["eu"], self.servers["us"]
        self.wait_until_linked()
        wait_for_newest_format(*self.servers.values())

    def peer_options(self, name: str) -> list[str]:
        lines = (("--region-peer", sender, f"127.0.0.1:{it.port}") for (reader, sender), it in self.proxies.items() if reader == name)
        return list(itertools.chain(*lines))

    def wait_until_linked(self) -> None:
        for reader, sender in self.proxies:
            wait_for_state(self.servers[reader], sender, "streaming")
        wait_until_serving(*self.servers.values())

    def wait_until_equal(self) -> None:
        wait_until_equal(*self.servers.values())

    def merges(self) -> int:
        return sum(figure(server, "merges") for server in self.servers.values())

    def around(self, name: str) -> list[Direction]:
        return [direction for direction in self.proxies if name in direction]

    def cut(self, directions: Sequence[Direction]) -> None:
        for direction in directions:
            self.proxies[direction].cut(back=False)
        for reader, sender in directions:
            wait_for_state(self.servers[reader], sender, "connecting")

    def heal(self) -> None:
        for proxy in self.proxies.values():
            proxy.mend()

    @contextmanager
    def cut_off(self, name: str) -> Iterator[None]:
        """The regions are equal before and after the block."""
        self.wait_until_equal()
        self.cut(self.around(name))
        yield
        self.heal()
        self.wait_until_equal()
