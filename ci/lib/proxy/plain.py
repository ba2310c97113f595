"""Clients without a library, as threads. The replies of each must count from 1."""

import threading
from collections.abc import Callable, Sequence
from contextlib import closing

from lib.checks import expect
from lib.resp import Connection, encode
from lib.topologies.site import Site
from lib.waiting import POLL_S, wait_for

PAUSE_S = 0.005
PIPELINE = 10
PUSH = "local count = redis.call('INCR', KEYS[1]); redis.call('RPUSH', KEYS[2], count); return count"
PUBLISH = "local count = redis.call('INCR', KEYS[1]); redis.call('PUBLISH', ARGV[1], count); return count"
Connect = Callable[[], Connection]
Request = Sequence[object]


class Client(threading.Thread):
    """Repeats its requests on one connection. It ends with the site, or when that connection fails."""

    def __init__(self, site: Site, connect: Connect, *requests: Request) -> None:
        super().__init__(daemon=True)
        self.connect, self.requests, self.stop = connect, requests, threading.Event()
        self.replies: list[object] = []
        self.error: OSError | None = None
        self.connections = 0
        site.stack.callback(self.stop.set)
        self.start()

    def run(self) -> None:
        try:
            with closing(self.connect()) as connection:
                self.connections += 1
                while not self.stop.wait(PAUSE_S):
                    self.exchange(connection)
        except OSError as error:
            self.on_error(error)

    def on_error(self, error: OSError) -> None:
        self.error = error

    def exchange(self, connection: Connection) -> None:
        connection.socket.sendall(b"".join(map(encode, self.requests)))
        for _ in self.requests:
            self.record(connection.reply())

    def record(self, reply: object) -> None:
        """The count is the last element of a reply to EXEC or BLPOP, and of a message."""
        if reply not in ("OK", "QUEUED"):
            self.replies.append(int(reply[-1]) if isinstance(reply, list) else reply)

    def check(self) -> None:
        wrong = next(((number, reply) for number, reply in enumerate(self.replies, 1) if reply != number), None)
        expect(f"the number of the first wrong reply to {self.requests[0]}, and that reply", wrong, None)
        expect(f"the error of the connection for {self.requests[0]}", self.error, None)


class ReconnectingClient(Client):
    """When its connection is closed, it assumes that its unanswered requests did not run."""

    def run(self) -> None:
        while not self.stop.wait(PAUSE_S):
            super().run()

    def on_error(self, error: OSError) -> None:
        if isinstance(error, TimeoutError):
            self.error = error


class Subscriber(Client):
    def exchange(self, connection: Connection) -> None:
        while not self.stop.is_set():
            self.record(connection.reply())


def start_clients(site: Site, connect: Connect, name: object, kind: type[Client] = Client) -> list[Client]:
    return [
        kind(site, connect, ["INCR", f"single:{name}"]),
        kind(site, connect, *[["INCR", f"pipeline:{name}"]] * PIPELINE),
        kind(site, connect, ["MULTI"], ["INCR", f"transaction:{name}"], ["EXEC"]),
        kind(site, connect, ["EVAL", PUSH, 2, f"pushed:{name}", f"queue:{name}"]),
        kind(site, connect, ["BLPOP", f"queue:{name}", 0]),
    ]


def start_with_subscriber(site: Site, connect: Connect, name: object) -> list[Client]:
    """The subscription is confirmed before the first message is published."""
    request = ["SUBSCRIBE", f"channel:{name}"]
    subscribed = connect()
    subscribed.call(*request)
    publisher = Client(site, connect, ["EVAL", PUBLISH, 1, f"published:{name}", request[1]])
    return [Subscriber(site, lambda: subscribed, request), publisher, *start_clients(site, connect, name)]


def advance(clients: Sequence[Client]) -> None:
    """Waits until each client has more replies than it can have had under way. All must be right."""
    goals = {client: len(client.replies) + 2 * PIPELINE for client in clients}

    def is_reached() -> bool | str:
        behind = [str(it.requests[0]) for it, goal in goals.items() if len(it.replies) < goal]
        for client in clients:
            client.check()
        return ", ".join(behind) or True

    wait_for("each client makes progress", is_reached, pause=POLL_S)


def summary(clients: Sequence[Client]) -> str:
    return f"{sum(len(it.replies) for it in clients)} exact replies to {len(clients)} clients"
