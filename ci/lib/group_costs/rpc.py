"""Just enough of protobuf, gRPC and HTTP/2 for small calls to etcd.

The client has to be light. If it sent too slowly, etcd would form smaller batches, and each request would seem to cost more.
"""

import selectors
import socket
import struct
from collections.abc import Iterable, Iterator, Sequence

from lib.waiting import PATIENCE, Failed

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
# Types of frames, and their flags.
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
FRAME_HEAD = struct.Struct(">IBI")
MESSAGE_HEAD = struct.Struct(">BI")
# Bytes that a server may send on one connection. The window is never opened again.
WINDOW = 1 << 30
# HPACK: the number of the newest entry in the dynamic table.
NEWEST_ENTRY = 62


def field(number: int, value: bytes) -> bytes:
    """A field of protobuf with fewer than 128 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


def varint(data: Iterator[int]) -> int:
    value = 0
    for place, byte in enumerate(data):
        value |= (byte & 0x7F) << 7 * place
        if byte < 0x80:
            break
    return value


def decode(message: bytes) -> tuple[dict[int, int], dict[int, bytes]]:
    """The numbers and the strings of a message of protobuf, by field."""
    numbers, strings, data = {}, {}, iter(message)
    while tag := varint(data):
        if tag & 7 == 0:
            numbers[tag >> 3] = varint(data)
        else:
            strings[tag >> 3] = bytes(next(data) for _ in range(varint(data)))
    return numbers, strings


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return FRAME_HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


def header_blocks(method: str) -> tuple[bytes, bytes]:
    """The headers of a first call, and of later ones. Those refer to the first, as with any client of gRPC."""
    headers = {":method": "POST", ":scheme": "http", ":path": method, ":authority": "localhost"}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    first = b"".join(b"\x40%c%s%c%s" % (len(name), name.encode(), len(text), text.encode()) for name, text in headers.items())
    return first, bytes(0x80 | NEWEST_ENTRY + age for age in reversed(range(len(headers))))


class Channel:
    """A connection for calls of one method."""

    def __init__(self, port: int, method: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.method = method
        self.headers, self.later_headers = header_blocks(method)
        self.next_stream = 1
        self.open_calls: dict[int, bytes] = {}
        self.input = b""
        self.output = PREFACE + frame(SETTINGS, 0, 0) + frame(WINDOW_UPDATE, 0, 0, WINDOW.to_bytes(4, "big"))

    def close(self) -> None:
        self.socket.close()

    def begin(self, request: bytes) -> None:
        self.output += frame(HEADERS, END_HEADERS, self.next_stream, self.headers)
        self.output += frame(DATA, END_STREAM, self.next_stream, MESSAGE_HEAD.pack(0, len(request)) + request)
        self.open_calls[self.next_stream] = b""
        self.headers = self.later_headers
        self.next_stream += 2

    def flush(self) -> None:
        if self.output:
            self.socket.sendall(self.output)
            self.output = b""

    def frames(self) -> Iterator[tuple[int, int, int, bytes]]:
        """Reads once. Yields type, flags, stream and payload of each complete frame."""
        if not (received := self.socket.recv(65536)):
            raise ConnectionError("etcd has closed the connection")
        self.input += received
        while len(self.input) >= FRAME_HEAD.size:
            length_and_kind, flags, stream = FRAME_HEAD.unpack_from(self.input)
            end = FRAME_HEAD.size + (length_and_kind >> 8)
            if len(self.input) < end:
                break
            payload, self.input = self.input[FRAME_HEAD.size : end], self.input[end:]
            yield length_and_kind & 0xFF, flags, stream, payload

    def replies(self) -> Iterator[bytes]:
        """Reads once. Yields the reply of each call that has ended."""
        for kind, flags, stream, payload in self.frames():
            if kind == DATA:
                self.open_calls[stream] += payload
            elif kind == HEADERS and flags & END_STREAM:
                # A call that fails ends without a message.
                if not (message := self.open_calls.pop(stream)):
                    raise Failed(f"etcd has answered {self.method} with an error")
                yield message[MESSAGE_HEAD.size :]
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self.output += frame(kind, ACK, 0, payload if kind == PING else b"")
            elif kind == GOAWAY or (kind == RST_STREAM and stream in self.open_calls):
                raise Failed(f"etcd has broken off {self.method}: {payload!r}")


def call_all(clients: Sequence[Channel], requests: Iterable[bytes]) -> Iterator[bytes]:
    """Yields the replies. Each client has one call open at a time, and several may share a channel."""
    waiting = iter(requests)
    for channel, first in zip(clients, waiting, strict=False):
        channel.begin(first)
    with selectors.DefaultSelector() as selector:
        for channel in set(clients):
            channel.flush()
            selector.register(channel.socket, selectors.EVENT_READ, channel)
        while any(channel.open_calls for channel in clients):
            if not (ready := selector.select(PATIENCE)):
                raise Failed(f"etcd has not answered for {PATIENCE:.0f} s")
            for key, _ in ready:
                yield from advance(key.data, waiting)


def advance(channel: Channel, waiting: Iterator[bytes]) -> Iterator[bytes]:
    """Yields the replies that have come, and begins a call for each."""
    for reply in channel.replies():
        yield reply
        if (request := next(waiting, None)) is not None:
            channel.begin(request)
    channel.flush()
