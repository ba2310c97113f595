"""Delays chosen messages, with a proxy before the client port of each server."""

import socket
import threading
from collections.abc import Sequence
from contextlib import suppress

from lib.ports import free_port

HOST = "127.0.0.1"
# More than any word has, since a word may be cut between two reads.
OVERLAP_BYTES = 32


class DelayingProxies:
    """A message with one of `words` waits until `release`, and so does all that follows it in its direction."""

    def __init__(self) -> None:
        self.words: Sequence[bytes] = ()
        # A client that has sent one of these is not delayed.
        self.exempt_words: Sequence[bytes] = ()
        self.is_holding, self.is_released = threading.Event(), threading.Event()
        self.loses = False

    def release(self, loses: bool = False) -> None:
        """With `loses`, the connections that wait end instead."""
        self.words, self.loses = (), loses
        self.is_released.set()

    def proxy(self, port: int) -> int:
        """The port at which the server is reached through these proxies, until this program ends."""
        listener = socket.create_server((HOST, free_port()))
        threading.Thread(target=self.accept, args=(listener, port), daemon=True).start()
        return listener.getsockname()[1]

    def accept(self, listener: socket.socket, port: int) -> None:
        while True:
            client, _ = listener.accept()
            try:
                server = socket.create_connection((HOST, port))
            except OSError:
                client.close()
                continue
            for ends in ((client, server), (server, client)):
                threading.Thread(target=self.pass_on, args=(*ends, ends[0] is client), daemon=True).start()

    def pass_on(self, sender: socket.socket, receiver: socket.socket, is_client: bool) -> None:
        recent, is_exempt = b"", False
        with suppress(OSError):
            receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := sender.recv(65536):
                recent = recent[-OVERLAP_BYTES:] + data
                is_exempt |= is_client and any(word in recent for word in self.exempt_words)
                if not is_exempt and any(word in recent for word in self.words):
                    self.is_holding.set()
                    if self.is_released.wait() and self.loses:
                        break
                # The end of a connection must not overtake a message that waits in the other direction.
                with suppress(OSError):
                    receiver.sendall(data)
        if self.is_holding.is_set():
            self.is_released.wait()
        with suppress(OSError):
            receiver.shutdown(socket.SHUT_WR)
