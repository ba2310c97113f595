"""The files in requests/, and how they are sent to a server.

A line `[NAME...]` begins the requests for those modules, and `valkey/NAME` means only that product's build. Any other
line is a request with the quoting of a shell. The reference server must not answer it with an error. It may have a prefix:

  error:       the reference server must answer with an error
  shape:       numbers in the reply may differ
  sorted:      the order within the reply may differ
  keep:        the reply is not compared, and replaces the word $kept from now on
  until: TEXT  the request is repeated until its reply has the text
  block:       the request is sent on a second connection, where it must block
  unblocked:   no request: the reply on that connection
  log: TEXT    no request: the server's log must get the text
  differs: TEXT   Seawall differs on purpose, and its reply must have the text
"""

import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass

from lib.modules.catalog import HERE, log_of
from lib.resp import Connection, encode
from lib.servers import Server
from lib.waiting import Failed, wait_for

PREFIXES = "error|shape|sorted|keep|until|block|unblocked|log|differs"
ELEMENTS_PER_COUNT = {b"*": 1, b"~": 1, b">": 1, b"%": 2}
# FalkorDB ends each result with the time that it took.
QUERY_TIME = re.compile(rb"\$\d+\r\n([^\r]*xecution time): [\d.]+ m")


@dataclass(frozen=True)
class Step:
    prefix: str
    words: list[str]

    def __str__(self) -> str:
        return shlex.join(self.words) or self.prefix


def read_script(file: str, *names: str) -> Iterator[Step]:
    """The steps before the first section, and those of the sections that have one of the names."""
    applies = True
    for line in (HERE / f"requests/{file}.txt").read_text().splitlines():
        if line.startswith("["):
            applies = not set(names).isdisjoint(line.strip("[]").split())
        elif applies and line and not line.startswith("#"):
            ((prefix, rest),) = re.findall(rf"^(?:({PREFIXES}):)?(.*)", line)
            yield Step(prefix, shlex.split(rest))


def read_raw(connection: Connection) -> bytes:
    """The bytes of one reply in RESP2 or RESP3."""
    if not (line := connection.file.readline()):
        raise ConnectionError("the server has closed the connection")
    kind, count = line[:1], line[1:-2]
    if kind in b"$=!" and count != b"-1":
        return line + connection.file.read(int(count) + 2)
    elements = ELEMENTS_PER_COUNT[kind] * int(count) if kind in ELEMENTS_PER_COUNT else 0
    return line + b"".join(read_raw(connection) for _ in range(elements))


def comparable(prefix: str, reply: bytes) -> bytes:
    if prefix == "shape":
        return re.sub(rb"(?<![*%~\d])\d[\d.]*", b"N", reply)
    if prefix == "sorted":
        return reply[:1] + b" ".join(sorted(reply.split(b"\r\n")))
    return QUERY_TIME.sub(rb"\1: N m", reply)


class Player:
    """Sends steps to one server."""

    def __init__(self, server: Server, protocol: int) -> None:
        self.server, self.kept = server, b""
        self.connection, self.blocked = server.connect(), server.connect()
        for connection in (self.connection, self.blocked):
            connection.socket.sendall(encode(["HELLO", protocol]))
            read_raw(connection)

    def request(self, words: list[str]) -> bytes:
        self.connection.socket.sendall(encode(self.kept if word == "$kept" else word for word in words))
        return read_raw(self.connection)

    def play(self, step: Step) -> bytes:
        """Returns what must be the same at all servers."""
        actions = {"keep": self.keep, "until": self.repeat, "block": self.block, "unblocked": self.unblocked, "log": self.wait_for_log}
        try:
            words = step.words[1:] if step.prefix == "differs" else step.words
            return comparable(step.prefix, actions.get(step.prefix, self.request)(words))
        except OSError as error:
            with suppress(Failed):
                wait_for("a crashed server has ended", lambda: not self.server.alive(), 2)
            raise Failed(f"{step} at {self.server.name}: {error}; {self.server.end_of_log()}") from None

    def keep(self, words: list[str]) -> bytes:
        reply = self.request(words)
        self.kept = reply.partition(b"\r\n")[2][:-2] if reply.startswith(b"$") else reply[1:-2]
        return reply if reply.startswith(b"-") else reply[:1]

    def repeat(self, words: list[str]) -> bytes:
        def has_text() -> bool | str:
            return words[0].encode() in (reply := self.request(words[1:])) or repr(reply[:300])

        wait_for(f"{self.server.name} answers {shlex.join(words[1:])} with {words[0]}", has_text, pause=0.05)
        return b""

    def block(self, words: list[str]) -> bytes:
        self.blocked.socket.sendall(encode(words))
        return self.repeat(["blocked_clients:1", "INFO", "clients"])

    def unblocked(self, _: list[str]) -> bytes:
        return read_raw(self.blocked)

    def wait_for_log(self, words: list[str]) -> bytes:
        wait_for(f"the log of {self.server.name} has {words[0]!r}", lambda: words[0] in log_of(self.server))
        return b""
