"""A strong cluster: shards that are Raft groups. Only `seawall cluster` and `seawall rebalance` change it."""

import subprocess
from collections.abc import Sequence
from typing import Any

from lib.commands import start_program
from lib.discovery import Finder, by_slots, connector
from lib.resp import Refused
from lib.topologies.group import Group, Member, start_group
from lib.topologies.site import THREE, Launch, Site
from lib.topologies.topology import CLIENT_TIMEOUT_S, Topology
from lib.waiting import Failed

ENABLED = ("--cluster-enabled", "yes")
SHARD_NAMES = ("one", "two", "three", "four", "five")
TOOL_TIMEOUT_S = 120


def seed_of(shard: Group) -> str:
    """The address by which the tools find a shard."""
    return shard.running()[0].endpoint


class StrongCluster(Topology):
    servers: Sequence[Member]

    def __init__(self, site: Site, shards: Sequence[Group]) -> None:
        """Divides the slots among groups that have `cluster-enabled`."""
        self.site, self.log = site, site.home / "tools.log"
        self.set_shards(shards)
        self.finish(self.start_tool("cluster create", *map(seed_of, shards[1:])))

    def set_shards(self, shards: Sequence[Group]) -> None:
        self.shards, self.servers = list(shards), [member for shard in shards for member in shard.servers]

    def primary(self) -> Member:
        return self.shards[0].primary()

    def primaries(self) -> list[Member]:
        return [shard.primary() for shard in self.shards]

    def settle(self) -> None:
        for shard in self.shards:
            shard.settle()

    def hand_over(self) -> None:
        self.shards[0].hand_over()

    def finder(self, timeout_s: float = CLIENT_TIMEOUT_S) -> Finder:
        return by_slots(lambda: [(it.machine.address, it.port) for it in self.servers], connector(timeout_s))

    def add_shard(self, shard: Group) -> None:
        """The new shard has no slots until a rebalance."""
        self.set_shards([*self.shards, shard])
        self.finish(self.start_tool("cluster add", seed_of(shard)))

    def remove_shard(self) -> None:
        """Removes the last shard, and ends its servers."""
        *others, last = self.shards
        self.finish(self.start_tool("cluster remove", seed_of(last)))
        self.set_shards(others)
        for member in last.servers:
            member.kill()

    def start_tool(self, command: str, *more: str) -> subprocess.Popen[bytes]:
        """Starts a command of the servers' own program, with the first shard as its first argument."""
        words = [*self.servers[0].command, *command.split(), seed_of(self.shards[0]), *more]
        with self.log.open("a") as log:
            print("$", *words, file=log)
        return start_program(self.site.stack, words, self.log)

    def finish(self, tool: subprocess.Popen[bytes]) -> None:
        if tool.wait(TOOL_TIMEOUT_S):
            raise Failed(f"{tool.args!r} has ended with {tool.returncode}:\n{self.log.read_text()[-600:]}")

    def read(self, command: str, keys: Sequence[str]) -> dict[str, Any]:
        """Asks all shards for each key. Exactly one must answer."""
        replies = [primary.connect().pipeline([(command, key) for key in keys]) for primary in self.primaries()]
        values = {}
        for key, *answers in zip(keys, *replies, strict=True):
            served = [it for it in answers if not isinstance(it, Refused)]
            if len(served) != 1:
                raise Failed(f"{len(served)} shards serve {key}: {answers!r:.300}")
            values[key] = served[0]
        return values


def start_strong_cluster(site: Site, *options: str, shards: Sequence[Sequence[Launch]] = (THREE, THREE)) -> StrongCluster:
    """`shards` has the launches of each shard's members. The shards get even shares of the slots."""
    groups = [start_group(site, *ENABLED, *options, name=SHARD_NAMES[number], launches=it) for number, it in enumerate(shards)]
    return StrongCluster(site, groups)
