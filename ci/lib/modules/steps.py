"""Requests for fixtures/steps.c, and servers that repeat its writes."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lib.cases import Setup
from lib.checks import expect, require
from lib.modules.catalog import Module, build, start, start_replica
from lib.modules.persistence import AOF, wait_for_snapshots
from lib.resp import Refused
from lib.servers import Server, in_step
from lib.waiting import wait_for

# The field of INFO that counts the commands that a replica or a replay has skipped.
SKIPPED_FIELD = "unexpected_error_replies"
TRUST = ("--group-trust-module", "steps")


def build_steps(setup: Setup, *arguments: str) -> Module:
    return build(setup, "steps", f'-DHOLD="{setup.home}/hold"').with_arguments(*arguments)


def steps(text: str) -> list[str]:
    """The request for steps that have commas between them. It declares the key `k`."""
    return ["STEPS.RUN", "k", *text.split(", ")]


def request(text: str) -> list[str]:
    """A text in upper case is a command of the server. Any other has steps."""
    return text.split() if text[0].isupper() else steps(text)


def send(server: Server, *texts: str) -> list[Any]:
    """One pipeline, in which no request may fail."""
    replies = server.connect().pipeline([request(text) for text in texts])
    require(not any(isinstance(reply, Refused) for reply in replies), f"{texts} get {replies}")
    return replies


def now_ms(server: Server) -> int:
    seconds, microseconds = map(int, server.call("TIME"))
    return seconds * 1000 + microseconds // 1000


def let_time_pass(server: Server, duration_ms: int) -> None:
    end_ms = now_ms(server) + duration_ms
    wait_for(f"{duration_ms} ms pass", lambda: now_ms(server) > end_ms)


class Hold:
    """Until `release`, the module's threads in this server wait before they go on with a blocked command."""

    def __init__(self, setup: Setup, server: Server) -> None:
        self.server, self.file = server, Path(f"{setup.home}/hold.{server.process.pid}")
        self.file.touch()

    def wait_until_reached(self) -> None:
        wait_for(f"the command blocks at {self.server.name}", lambda: bool(self.file.read_text()))

    def release(self) -> None:
        self.file.unlink()


class Copies:
    """A primary with an AOF and a replica."""

    def __init__(self, setup: Setup, module: Module, *options: str, replica_program: str = "") -> None:
        self.primary = start(setup, "primary", module, *AOF, *options)
        wait_for_snapshots(self.primary)
        self.replica = start_replica(setup, self.primary, module, program=replica_program)

    @contextmanager
    def lagging(self, lag_ms: int = 5) -> Iterator[None]:
        """The replica gets the writes of this block late, so that any time that it computes differs from the primary's."""
        self.replica.pause()
        yield
        let_time_pass(self.primary, lag_ms)
        self.replica.resume()
        self.catch_up()

    def catch_up(self) -> None:
        in_step(self.primary, self.replica)
        expect("the full resyncs", self.primary.number("sync_full"), 1)

    def replayed(self) -> Server:
        """The primary, with only what its AOF has."""
        self.primary.shut_down("NOSAVE")
        self.primary.start()
        return self.primary

    def each(self) -> Iterator[Server]:
        """The primary restarts only after the caller has looked at the replica."""
        yield self.replica
        yield self.replayed()
