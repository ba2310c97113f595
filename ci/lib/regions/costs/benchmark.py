"""What each part of the benchmark is given, and what it returns."""

import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from lib.cases import Setup
from lib.checks import expect
from lib.performance.instructions import Counted
from lib.performance.markdown import number
from lib.regions.servers import (
    OPTIONS,
    add_peer,
    confirm,
    figure,
    wait_for_newest_format,
)
from lib.servers import Server, in_step
from lib.topologies.site import Launch, temporary_site
from lib.waiting import wait_for

TIMEOUT_S = 600
REGION, PLAIN, OLD = "region", "plain", "old"
# Options of callgrind. The periodic task reads the allocator's statistics, which makes two counts differ by 2 %.
WITHOUT_CRON = "--toggle-collect=seawall_node::cron::run::{{closure}} --collect-atstart=yes"


@dataclass(frozen=True)
class Benchmark:
    ours: str
    old: str
    scale: float
    rounds: int

    def scaled(self, count: int) -> int:
        return int(count * self.scale)

    @contextmanager
    def setup(self) -> Iterator[Setup]:
        with temporary_site(shlex.quote(self.ours)) as site:
            yield Setup(site.command, site.home, site.stack, self.ours, self.old)


@dataclass(frozen=True)
class Row:
    title: str
    figure: float
    against: str
    baseline: float
    # The highest ratio that the design allows.
    target: float | None = None

    def cells(self) -> list[str]:
        ratio = self.figure / self.baseline
        target = "" if self.target is None else f"{self.target:g}" + (", missed" if ratio > self.target else "")
        return [self.title, number(self.figure), self.against, number(self.baseline), f"{ratio:.3f}", target]


def start(setup: Setup, variant: str, name: str, *more: str) -> Server:
    return setup.start(name, *more, launch=Launch(command=command_of(setup, variant, name)))


def start_counted(setup: Setup, variant: str, name: str) -> Counted:
    server = Counted(name, f"{WITHOUT_CRON} {command_of(setup, variant, name)}", setup.home)
    setup.stack.callback(server.kill)
    return server


def command_of(setup: Setup, variant: str, name: str) -> str:
    return shlex.join([setup.old if variant == OLD else setup.ours, *OPTIONS, *(["--region", name] if variant == REGION else [])])


@dataclass(frozen=True)
class Link:
    """Two regions, or a primary and its replica."""

    variant: str
    sender: Server
    reader: Server

    def open(self, port: int = 0) -> None:
        """Returns when the reader has all keys. It dials `port` instead of the sender's, if one is given."""
        if self.variant == REGION:
            add_peer(self.sender, self.reader)
            add_peer(self.reader, self.sender, port)
            wait_for_newest_format(self.sender, self.reader)
        else:
            self.reader.follow(port or self.sender.port)
            wait_for("the replica has loaded", lambda: self.reader.call("ROLE")[3] == b"connected", TIMEOUT_S)
        self.catch_up()

    def catch_up(self) -> None:
        if self.variant == REGION:
            confirm(self.sender, timeout_s=TIMEOUT_S)
            wait_for("the merged keys are updated", lambda: not figure(self.reader, "pending_keys"), TIMEOUT_S)
        else:
            in_step(self.sender, self.reader, patience=TIMEOUT_S)

    def full_syncs(self) -> int:
        return figure(self.reader, "merges") if self.variant == REGION else self.sender.number("sync_full")

    def expect_equal(self) -> None:
        self.catch_up()
        expect("the reader's digest", self.reader.call("DEBUG", "DIGEST"), self.sender.call("DEBUG", "DIGEST"))


def start_link(setup: Setup, variant: str, *options: str) -> Link:
    return Link(variant, start(setup, variant, "eu", *options), start(setup, variant, "us", *options))
