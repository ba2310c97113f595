"""The DNS of the pods. As CoreDNS does, it keeps each answer for a while, also "no such name". It forwards nothing."""

import socket
import struct
import threading
import time
from contextlib import suppress

from lib.namespaces import BRIDGE_ADDRESS
from lib.package_tests.case import Case

# The default of CoreDNS, and what many clusters set.
SHORT_CACHE_S, LONG_CACHE_S = 5, 30
HEADER_BYTES = 12
TYPE_A = b"\0\1"
ANSWER_FLAGS, NO_SUCH_NAME = 0x8580, 3


class NameServer:
    def __init__(self, case: Case) -> None:
        self.addresses: dict[str, str] = {}
        self.cache_s = SHORT_CACHE_S
        # The answer for each name, and when it expires.
        self.cache: dict[str, tuple[str | None, float]] = {}
        self.resolv_conf = case.home / "resolv.conf"
        self.resolv_conf.write_text(f"nameserver {BRIDGE_ADDRESS}\n")
        self.socket = case.stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.socket.bind((BRIDGE_ADDRESS, 53))
        self.socket.settimeout(1)
        threading.Thread(target=self.serve, daemon=True).start()

    def look_up(self, name: str) -> str | None:
        address, expiry = self.cache.get(name, (None, 0))
        if time.monotonic() >= expiry:
            address = self.addresses.get(name)
            self.cache[name] = (address, time.monotonic() + self.cache_s)
        return address

    def serve(self) -> None:
        while self.socket.fileno() >= 0:
            with suppress(OSError):
                query, sender = self.socket.recvfrom(512)
                self.socket.sendto(self.answer(query), sender)

    def answer(self, query: bytes) -> bytes:
        name, end = read_name(query)
        address, record = self.look_up(name), b""
        if address and query[end : end + 2] == TYPE_A:
            record = struct.pack("!HHHIH", 0xC000 | HEADER_BYTES, 1, 1, self.cache_s, 4) + socket.inet_aton(address)
        header = struct.pack("!5H", ANSWER_FLAGS | (0 if address else NO_SUCH_NAME), 1, bool(record), 0, 0)
        return query[:2] + header + query[HEADER_BYTES : end + 4] + record


def read_name(query: bytes) -> tuple[str, int]:
    """The name that is asked for, and the offset after it."""
    labels, offset = [], HEADER_BYTES
    while length := query[offset]:
        labels.append(query[offset + 1 : offset + 1 + length].decode().lower())
        offset += 1 + length
    return ".".join(labels), offset + 1
