"""A proxy damages bytes on a link. The reader must not apply them, and must get the right ones on a new link."""

import random
import struct
from collections.abc import Callable
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect, expect_in, require
from lib.regions.servers import (
    SMALL_BACKLOG,
    VALUE,
    add_peer,
    confirm,
    contents,
    figure,
    fill,
    send_text,
    start_region,
    wait_for_state,
    wait_until_equal,
)
from lib.replication.proxy import Proxy
from lib.waiting import Failed

MARKER = "marker"
# Each gets the bytes from the damaged position on.
DAMAGES: dict[str, Callable[[bytes], bytes]] = {
    "a flipped bit": lambda rest: bytes([rest[0] ^ 1]) + rest[1:],
    "a lost byte": lambda rest: rest[1:],
    "a run of 0xff": lambda rest: b"\xff" * 8 + rest[8:],
    "inserted bytes": lambda rest: b"9" * 10 + rest,
}
# A long frame begins with its length, which fits into 32 bits, and the complement of that.
HEADER_BYTES = 16
OVERSIZED, OVERSIZED_HEADER = "an oversized frame", struct.pack("<qq", 3 << 30, ~(3 << 30))


class DamagingProxy(Proxy):
    """Does the `damage` once, to the next bytes that have the marker."""

    def __init__(self, target: int, seed: int) -> None:
        self.chance, self.damage, self.last_damage = random.Random(seed), "", "no damage"
        super().__init__(target)  # type: ignore[no-untyped-call]

    def shaped(self, data: bytes) -> bytes:
        if not self.damage or MARKER.encode() not in data:
            return data
        name, self.damage = self.damage, ""
        if name == OVERSIZED:
            self.last_damage = name
            return OVERSIZED_HEADER + data
        at = self.chance.randrange(min(HEADER_BYTES, len(data)) if self.chance.random() < 0.4 else len(data))
        self.last_damage = f"{name} at byte {at} of {data!r:.200}"
        return data[:at] + DAMAGES[name](data[at:])


class DamagedLink:
    """`us` reads from `eu` through the proxy."""

    def __init__(self, setup: Setup, seed: int) -> None:
        self.eu, self.us = (start_region(setup, name, "--repl-timeout", "3", *SMALL_BACKLOG) for name in ("eu", "us"))
        self.proxy = DamagingProxy(self.eu.port, seed)
        setup.stack.callback(self.proxy.close)
        add_peer(self.eu, self.us)
        add_peer(self.us, self.eu, self.proxy.port)
        wait_until_equal(self.eu, self.us)

    def damage_batch(self, damage: str) -> None:
        self.proxy.damage = damage
        send_text(self.eu, f"MULTI; SET {MARKER} value; INCRBY counter 7; RPUSH list entry; EXEC")
        self.expect_recovery()

    def damage_merge(self, damage: str) -> None:
        merges = figure(self.us, "merges")
        self.proxy.cut(back=False)
        wait_for_state(self.us, "eu", "connecting")
        fill(self.eu, 2000, MARKER, f"{merges}{VALUE}")
        self.proxy.damage = damage
        self.expect_recovery()
        require(figure(self.us, "merges") > merges, "us has got the keys without a merge")

    def expect_recovery(self) -> None:
        written = contents(self.eu)
        self.proxy.mend()
        try:
            confirm(self.eu)
            wait_until_equal(self.eu, self.us)
            require(contents(self.us) == written, "both regions have lost what was written")
        except Failed as failure:
            raise Failed(f"after {self.proxy.last_damage}: {failure}") from None
        expect("the damage that was not done", self.proxy.damage, "")


def run_damage(setup: Setup, seed: int, step: Callable[[DamagedLink, str], None], repeats: int) -> str:
    link = DamagedLink(setup, seed)
    connections = link.proxy.connections
    for damage in list(DAMAGES) * repeats:
        step(link, damage)
    return f"seed {seed}, damaged {len(DAMAGES) * repeats} times, {link.proxy.connections - connections} new links"


def run_oversized(setup: Setup) -> str:
    link = DamagedLink(setup, 0)
    link.damage_batch(OVERSIZED)
    expect_in("the reader's log", Path(link.us.log).read_text(), OVERSIZED)
    return "refused by name, and the batch has come on a new link"
