"""Mock nodes on the bus of one real node. They ping it and answer its PINGs. They send no FAIL, and hold no elections."""

import asyncio
import multiprocessing
import signal
import socket
import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from lib.cluster_size.messages import (
    HOST,
    MEET,
    PING,
    PONG,
    Gossip,
    Node,
    current_epoch,
)

NODE_TIMEOUT_S = 15
PING_PERIOD_S = NODE_TIMEOUT_S / 4
GOSSIP_PERIOD_S = 0.5


def bound(port: int = 0) -> socket.socket:
    """A socket that holds a port of this machine. Until it listens, connections are refused."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, port))
    return holder


def listening() -> socket.socket:
    listener = bound()
    listener.listen()
    return listener


async def read_kind(reader: asyncio.StreamReader) -> int:
    """Reads a message, and returns its type."""
    start = await reader.readexactly(14)
    await reader.readexactly(int.from_bytes(start[4:8]) - len(start))
    return int.from_bytes(start[12:])


class Mocks:
    """They run in a process of their own, so that they delay no client. It takes over the listeners."""

    def __init__(self, nodes: Sequence[Node], listeners: Sequence[socket.socket], victims: Sequence[Node]) -> None:
        self.real, *self.nodes = nodes
        self.victims = set(victims)
        self.epoch = current_epoch(nodes)
        self.gossip = Gossip(self.nodes, (), False)
        self.dead: set[Node] = set()
        self.writers: defaultdict[Node, list[asyncio.StreamWriter]] = defaultdict(list)
        context = multiprocessing.get_context("fork")
        self.must_die = context.Event()
        self.process = context.Process(target=self.main, args=[listeners], daemon=True)
        self.process.start()
        for listener in listeners:
            listener.close()

    def kill_victims(self) -> None:
        """Their connections end at once. The others suspect them after the node timeout."""
        self.must_die.set()

    def end(self) -> None:
        self.process.kill()
        self.process.join()

    def main(self, listeners: Sequence[socket.socket]) -> None:
        # A signal to the whole process group ends the mocks at once, without a traceback for each link.
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)
        asyncio.run(self.run(listeners))

    async def run(self, listeners: Sequence[socket.socket]) -> None:
        pairs = zip(self.nodes, listeners, strict=True)
        servers = {node: await asyncio.start_server(partial(self.answer, node), sock=listener) for node, listener in pairs}
        spacing_s = PING_PERIOD_S / len(self.nodes)
        async with asyncio.TaskGroup() as tasks:
            for number, node in enumerate(self.nodes):
                tasks.create_task(self.ping(node, number * spacing_s))
            while not self.must_die.is_set():
                await self.renew_gossip(False)
            # The ports stay taken, so that the real node reaches no other program there.
            holders = [self.kill(node, servers[node]) for node in self.victims]
            suspected_from = time.monotonic() + NODE_TIMEOUT_S
            while holders:
                await self.renew_gossip(time.monotonic() > suspected_from)

    async def renew_gossip(self, are_suspected: bool) -> None:
        self.gossip = Gossip(self.nodes, self.dead, are_suspected)
        await asyncio.sleep(GOSSIP_PERIOD_S)

    def kill(self, node: Node, server: asyncio.Server) -> socket.socket:
        self.dead.add(node)
        server.close()
        for writer in self.writers.pop(node, []):
            writer.transport.abort()
        return bound(node.bus_port)

    async def answer(self, node: Node, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.writers[node].append(writer)
        with suppress(OSError, EOFError):
            while node not in self.dead:
                if await read_kind(reader) in (PING, MEET):
                    writer.write(node.message(PONG, self.epoch, self.gossip.next()))
        writer.close()

    async def ping(self, node: Node, delay_s: float) -> None:
        await asyncio.sleep(delay_s)
        while node not in self.dead:
            with suppress(OSError, EOFError):
                await self.ping_on_link(node, *await asyncio.open_connection(HOST, self.real.bus_port))
            await asyncio.sleep(PING_PERIOD_S)

    async def ping_on_link(self, node: Node, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.writers[node].append(writer)
        try:
            while node not in self.dead:
                writer.write(node.message(PING, self.epoch, self.gossip.next()))
                await read_kind(reader)
                await asyncio.sleep(PING_PERIOD_S)
        finally:
            writer.close()
