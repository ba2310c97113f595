"""Runs the steps of a load on one program, and collects what each step has left in the traces.

A step ends only when the servers have nothing more to do, so no line depends on the speed of the machine.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lib.cases import Setup
from lib.modules.catalog import Module, start
from lib.modules.traces.lines import Line, Lines, parse, without_chance
from lib.resp import Connection, Refused, encode
from lib.servers import Server
from lib.waiting import Failed, wait_for

Request = Sequence[object]
TIMEOUT_S = 30
POLL_S = 0.001
# Redis ends a save and expires keys in its cron. A ping in the replication stream could prevent a partial resync.
OPTIONS = ("--hz", "100", "--repl-ping-replica-period", "3600", "--databases", "2")


@dataclass(frozen=True)
class Program:
    path: str
    options: Sequence[str] = ()


@dataclass
class Step:
    title: str
    # By the name of the server. The replies to the step's requests are under `replies`.
    traces: dict[str, Lines] = field(default_factory=dict)
    # The name of the server that is a replica at the end of the step, if any.
    replica: str = ""


def shown(reply: object) -> str:
    """Only the first word of an error counts."""
    if isinstance(reply, list):
        return f"[{','.join(map(shown, reply))}]"
    return f"-{str(reply).split()[0]}" if isinstance(reply, Refused) else repr(reply)


def title_of(requests: Sequence[Request]) -> str:
    """The only long word is the text of a script."""
    return "; ".join(" ".join(word if len(word) < 40 else "SCRIPT" for word in map(str, request)) for request in requests)


def poll(what: str, condition: Callable[[], object]) -> None:
    """A broken connection ends it at once, since no server is started again."""

    def holds() -> object:
        try:
            return condition()
        except ConnectionError as error:
            raise Failed(f"waited for this: {what} ({error})") from None

    wait_for(what, holds, TIMEOUT_S, POLL_S)


class Node:
    """A server with the module. Its `writer` sends the load, and the connection of `server.call` only polls."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.read_bytes = 0
        self.prepare()

    def take_lines(self) -> Lines:
        new = Path(self.server.home, "trace").read_bytes()[self.read_bytes :]
        self.read_bytes += len(new)
        return without_chance(parse(new.decode(errors="replace")))

    def prepare(self) -> None:
        """After each start. Keys expire in the background only in the steps that ask for it."""
        self.server.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.writer = self.server.connect(TIMEOUT_S)
        self.writer.call("PING")

    def status(self) -> dict[str, int]:
        return dict(zip(("pending", "waits", "mark"), self.server.call("TRACE.STATUS"), strict=True))

    def count(self, section: str, name: str) -> int:
        return int(self.server.fields(section)[name])

    def settle(self) -> None:
        """The last request lets the server finish the turn of its loop in which the last callback came."""
        poll("the module has had all callbacks that are due", lambda: self.status()["pending"] == 0)
        self.status()

    def wait_until_freed(self) -> None:
        poll("the values are freed", lambda: self.count("memory", "lazyfree_pending_objects") == 0)


class Driver:
    def __init__(self, setup: Setup, program: Program, module: Module) -> None:
        self.setup, self.program, self.module = setup, program, module
        self.steps: list[Step] = []
        # The first is the one that gets the writes.
        self.nodes: list[Node] = []
        self.has_replica = False
        # The database that the writers have selected.
        self.db = 0
        self.replies: list[Line] = []

    @property
    def primary(self) -> Node:
        return self.nodes[0]

    def start_node(self, name: str) -> Node:
        server = start(self.setup, name, self.module, *OPTIONS, *self.program.options, program=self.program.path)
        self.nodes.append(Node(server))
        return self.nodes[-1]

    @contextmanager
    def step(self, title: str, only: str = "") -> Iterator[None]:
        """With `only`, the step may go several ways, and only the lines of that kind are kept, in no order."""
        self.steps.append(step := Step(title))
        try:
            yield
            self.settle()
        finally:
            step.traces = {node.server.name: node.take_lines() for node in self.nodes}
            step.replica = self.nodes[1].server.name if self.has_replica else ""
            step.traces["replies"], self.replies = tuple(self.replies), []
        if only:
            step.traces = {name: tuple(sorted(line for line in lines if line.kind == only)) for name, lines in step.traces.items()}

    def settle(self) -> None:
        self.primary.settle()
        if self.has_replica:
            self.primary.server.call("TRACE.MARK", len(self.steps))
            poll("the replica has the step's writes", lambda: self.nodes[1].status()["mark"] == len(self.steps))
        for node in self.nodes[1:]:
            node.settle()
        for node in self.nodes:
            node.wait_until_freed()

    def read_replies(self, client: Connection, count: int) -> list[Any]:
        replies = [client.reply() for _ in range(count)]
        self.replies += [Line("reply", (shown(reply),)) for reply in replies]
        return replies

    def send(self, *requests: Request, client: Connection | None = None) -> list[Any]:
        """Sends a pipeline, by default from the primary's writer, and records the replies."""
        client = client or self.primary.writer
        client.socket.sendall(b"".join(map(encode, requests)))
        return self.read_replies(client, len(requests))

    def pipeline(self, *requests: Request) -> None:
        """A step that is one pipeline."""
        with self.step(title_of(requests)):
            self.send(*requests)
