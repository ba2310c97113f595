"""Sends requests from any number of clients, and drains the replies while it watches the server's process."""

import os
import selectors
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto

from lib.extremes.requests import bulk
from lib.resp import encode
from lib.servers import Server
from lib.usage import cpu_s, main_thread_cpu_s

MARKER = b"end of the replies"
# RESET ends a transaction, a subscription and CLIENT REPLY OFF, each of which would keep the marker away.
TRAILER = encode(["RESET"]) + encode(["ECHO", MARKER])
LAST_REPLY = bulk(MARKER)
KEPT_BYTES = 1 << 16
POLL_S = 0.003
BUSY_POLL_S = 0.02
# A server hangs if it sleeps this long and owes a reply.
SILENCE_S = 20

_buffer = memoryview(bytearray(1 << 20))


class End(Enum):
    DONE = auto()
    DIED = auto()
    HUNG = auto()
    # The server has used up the CPU time of a case.
    ABANDONED = auto()


class Client:
    """Keeps only the beginning and the end of what it receives."""

    def __init__(self, port: int, requests: bytes, reads: bool) -> None:
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Closed connections must not use up the machine's ports.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.setblocking(False)
        self.socket.connect_ex(("127.0.0.1", port))
        self.unsent = memoryview(requests)
        self.reads = reads
        self.closed = False
        self.head = self.tail = b""

    @property
    def answered(self) -> bool:
        return self.tail == LAST_REPLY

    def events(self) -> int:
        if self.closed or self.answered:
            return 0
        return selectors.EVENT_READ * self.reads | selectors.EVENT_WRITE * bool(self.unsent)

    def on_ready(self, events: int) -> None:
        try:
            if events & selectors.EVENT_READ:
                self._receive()
            if events & selectors.EVENT_WRITE:
                self.unsent = self.unsent[self.socket.send(self.unsent) :]
        except BlockingIOError:
            pass
        except OSError:
            self.closed = True

    def _receive(self) -> None:
        received = _buffer[: self.socket.recv_into(_buffer)]
        self.closed = not received
        self.head += received[: KEPT_BYTES - len(self.head)]
        self.tail = (self.tail + received[-len(LAST_REPLY) :])[-len(LAST_REPLY) :]


class Pinger:
    """Bounds the longest wait of a PING, in CPU time of the server's main thread.

    If this process is not scheduled for a while, the bounds move apart, but both stay true.
    """

    def __init__(self, server: Server) -> None:
        self.pid = server.process.pid
        self.connection = server.connect()
        self.at_least_s = self.at_most_s = 0.0
        self._send(main_thread_cpu_s(self.pid))

    def _send(self, now_s: float) -> None:
        self.before_sending_s = now_s
        self.connection.socket.sendall(b"PING\r\n")
        self.after_sending_s = main_thread_cpu_s(self.pid)

    def poll(self) -> None:
        before_s = main_thread_cpu_s(self.pid)
        answered = self.connection.has_input()
        after_s = main_thread_cpu_s(self.pid)
        self.at_most_s = max(self.at_most_s, after_s - self.before_sending_s)
        if not answered:
            self.at_least_s = max(self.at_least_s, before_s - self.after_sending_s)
            return
        # CLIENT KILL may have closed the connection. A death is noticed by the exchange.
        with suppress(OSError):
            self.before_sending_s = after_s
            self.connection.reply()
            self._send(after_s)


@dataclass
class Exchange:
    server: Server
    limit_cpu_s: float
    clients: int = 1
    reads: bool = True
    # The clients leave when the server has nothing to do, with or without their replies.
    may_wait: bool = False
    # The clients stay until the server has nothing to do.
    stays: bool = False
    pinger: Pinger | None = None

    def run(self, requests: bytes) -> tuple[End, list[Client]]:
        requests += TRAILER
        clients = [Client(self.server.port, requests, self.reads) for _ in range(self.clients)]
        try:
            with selectors.DefaultSelector() as selector:
                for client in clients:
                    selector.register(client.socket, client.events(), client)
                return self._watch(selector) if self.server.alive() else End.DIED, clients
        finally:
            for client in clients:
                client.socket.close()

    def _watch(self, selector: selectors.BaseSelector) -> End:
        pid = self.server.process.pid
        start_s, idle_polls, busy = cpu_s(pid), 0, False
        while selector.get_map() or self.stays:
            moved = _transfer(selector, BUSY_POLL_S if busy and not self.pinger else POLL_S)
            busy = not moved and not _sleeps(pid)
            idle_polls = 0 if moved else idle_polls + (not busy)
            if not self.server.alive():
                return End.DIED
            if self.pinger:
                self.pinger.poll()
            if idle_polls >= 3 and (self.may_wait or not selector.get_map()):
                break
            if idle_polls * POLL_S > SILENCE_S:
                return End.HUNG
            if cpu_s(pid) - start_s > self.limit_cpu_s:
                return End.ABANDONED
        return End.DONE


def _transfer(selector: selectors.BaseSelector, timeout_s: float) -> bool:
    ready = selector.select(timeout_s)
    for key, events in ready:
        key.data.on_ready(events)
        if wanted := key.data.events():
            selector.modify(key.fileobj, wanted, key.data)
        else:
            selector.unregister(key.fileobj)
    return bool(ready)


def _sleeps(pid: int) -> bool:
    """A thread that waits for a core or a disk does not sleep, so the load of the machine does not matter."""
    try:
        return _thread_sleeps(pid, str(pid)) and all(_thread_sleeps(pid, it) for it in os.listdir(f"/proc/{pid}/task"))
    except OSError:
        return False


def _thread_sleeps(pid: int, thread: str) -> bool:
    with open(f"/proc/{pid}/task/{thread}/stat", "rb", buffering=0) as stat:
        return b") S " in stat.read(64)
