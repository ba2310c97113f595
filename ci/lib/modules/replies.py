"""Seawall and a reference server load the same module, get the same requests, and must send the same bytes."""

import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from lib.cases import Setup
from lib.checks import require
from lib.commands import run
from lib.modules import catalog
from lib.modules.catalog import HOME, PEERS, Module, peer_program, start
from lib.modules.scripts import Player, Step, read_script
from lib.resp import Refused
from lib.servers import Server
from lib.waiting import Failed

# These tests of FalkorDB's client name other servers.
FOREIGN_TESTS = ("test_db", "test_async_db", "test_sentinel")
CLIENT_TESTS = 84
FLAGS_WITH_ALLOW_BUSY = re.compile(rb"(\d+)((?:\r\n\+\w+)*)\r\n\+allow_busy")
SINGLE_MODULES = {**catalog.FALKORDB_BUILDS, "knot": catalog.KNOT, "cell": catalog.CELL}
FAMILIES = [*SINGLE_MODULES, *(f"{product}-{kind}" for kind in ("hello", "crate") for product in PEERS)]


@dataclass(frozen=True)
class Subject:
    name: str
    module: Module
    steps: Sequence[Step]


def subjects_of(family: str) -> Iterator[Subject]:
    if family in SINGLE_MODULES:
        yield Subject(family, SINGLE_MODULES[family], list(read_script(family.partition("-")[0], family)))
        return
    product, kind = family.split("-")
    named = catalog.hello if kind == "hello" else catalog.crate_example
    pattern = named("*", product).path
    for path in sorted(pattern.parent.glob(pattern.name)):
        name = path.stem.removeprefix(f"lib{product}_")
        steps = list(read_script(kind, name, f"{product}/{name}"))
        require(steps, f"requests/{kind}.txt has nothing for {name}")
        yield Subject(f"{product}-{name}", named(name, product), steps)


def listed(server: Server, module: Module) -> dict[bytes, Any]:
    """The module's entry in MODULE LIST."""
    entries = [dict(zip(entry[::2], entry[1::2], strict=True)) for entry in server.call("MODULE", "LIST")]
    return next((entry for entry in entries if entry.get(b"path") == bytes(module.path)), {})


def describing_steps(peer: Server, module: Module, protocol: int) -> Iterator[Step]:
    """Clients of a cluster route by what COMMAND says."""
    listing = ["COMMAND", "LIST", "FILTERBY", "MODULE", listed(peer, module)[b"name"].decode()]
    yield Step("sorted", listing)
    for command in sorted(peer.call(*listing)):
        # In RESP3, Redis and Seawall send the subcommands as a set, and Valkey as an array.
        if protocol == 2 or module.reference != PEERS["valkey"]:
            yield Step("", ["COMMAND", "INFO", command.decode()])
        # For Knot's arguments, Redis gives the name of the next argument as the display text.
        if module != catalog.KNOT:
            yield Step("", ["COMMAND", "DOCS", command.decode()])


def without_allow_busy(description: bytes) -> bytes:
    """Seawall ignores this flag of a command, since no module's code may run within a suspended script."""
    return FLAGS_WITH_ALLOW_BUSY.sub(lambda flags: b"%d%s" % (int(flags[1]) - 1, flags[2]), description)


def difference(step: Step, seen: bytes, expected: bytes) -> str | None:
    if step.prefix == "differs":
        return None if step.words[0].encode() in seen and seen != expected else f"{step}: {seen!r}, and the reference has {expected!r}"
    if expected.startswith(b"-") != (step.prefix == "error"):
        return f"{step}: the script does not expect the reference's {expected[:200]!r}"
    if step.words[:2] == ["COMMAND", "INFO"]:
        expected = without_allow_busy(expected)
    first = max(0, len(os.path.commonprefix([seen, expected])) - 50)
    return None if seen == expected else f"{step}: from byte {first}, {seen[first:][:200]!r} instead of {expected[first:][:200]!r}"


def compare(setup: Setup, subject: Subject, protocol: int) -> Iterator[str | None]:
    """Yields for each comparison what differs."""
    name, module = f"{subject.name}-{protocol}", subject.module
    ours, peer = start(setup, name, module), start(setup, f"{name}-reference", module, program=peer_program(module.reference))
    yield None if listed(ours, module) == listed(peer, module) else f"MODULE LIST has {listed(ours, module)}, not {listed(peer, module)}"
    players = [Player(server, protocol) for server in (ours, peer)]
    for step in [*describing_steps(peer, module, protocol), *subject.steps]:
        yield difference(step, *(player.play(step) for player in players))
    peer.kill()
    ours.shut_down("NOSAVE")


def outcomes(setup: Setup, subject: Subject) -> Iterator[str | None]:
    """A module that fails does not keep the others from being tried."""
    try:
        for protocol in (2, 3):
            yield from (found and f"{subject.name}, RESP{protocol}: {found}" for found in compare(setup, subject, protocol))
    except (Failed, Refused, OSError) as error:
        yield f"{subject.name}: {error}"


def same_replies(setup: Setup, family: str) -> str:
    require(subjects := list(subjects_of(family)), f"no module of {family} is installed")
    results = [outcome for subject in subjects for outcome in outcomes(setup, subject)]
    differences = [result for result in results if result]
    require(not differences, "\n    ".join([f"{len(differences)} of {len(results)} steps differ", *differences]))
    on_purpose = 2 * sum(step.prefix == "differs" for subject in subjects for step in subject.steps)
    peer = " or ".join(sorted({subject.module.reference for subject in subjects}))
    return f"modules: {len(subjects)}, steps as in {peer}: {len(results) - on_purpose}, different on purpose: {on_purpose}"


def client_tests(setup: Setup, module: Module) -> str:
    """They expect the default port."""
    server, client = start(setup, "client-tests", module, port=6379), HOME / "falkordb-client"
    ignored = [f"--ignore=tests/{name}.py" for name in FOREIGN_TESTS]
    options = ["--quiet", "--tb=short", "-p", "no:cacheprovider", "--asyncio-mode=auto", "--runxfail"]
    summary = run(client / "bin/python", "-m", "pytest", *options, *ignored, "tests", cwd=client).splitlines()[-1]
    require(summary.startswith(f"{CLIENT_TESTS} passed"), f"expected {CLIENT_TESTS} tests: {summary}")
    server.shut_down("NOSAVE")
    return f"{CLIENT_TESTS} tests pass"
