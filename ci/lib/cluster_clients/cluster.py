"""A strong cluster on loopback, which only `seawall cluster` and `seawall rebalance` change."""

import shlex
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from lib.group_operations.group import Group, Member
from lib.ports import free_port
from lib.waiting import Failed

TIMEOUT_S = 120
POLL_S = 0.05
FIRST_DATA = {f"first:{number}": b"%01000d" % number for number in range(2000)}
FIRST_LIBRARY = "#!lua name=first\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}"
# With this rate and these data a move takes long enough for a kill to meet it.
CLUSTER_OPTIONS = ["--cluster-enabled", "yes", "--slot-migration-max-bytes-per-second", "200000"]


def address(group: Group) -> str:
    return f"127.0.0.1:{group.running()[0].port}"


class Cluster:
    """It begins as a group that has data and knows no slots."""

    def __init__(self, stack: ExitStack, program: str, home: Path) -> None:
        self.stack, self.program, self.home = stack, program, home
        self.shards = [self.start_group([])]
        self.shards[0].call("MSET", *(word for pair in FIRST_DATA.items() for word in pair))
        self.shards[0].call("FUNCTION", "LOAD", FIRST_LIBRARY)
        for member in reversed(self.shards[0].primary_first()):
            member.shut_down()
            member.options += CLUSTER_OPTIONS
            member.start()
            self.shards[0].wait_until_caught_up()
        self.finish(self.start_tool("cluster create"))

    def start_group(self, more: list[str]) -> Group:
        ports, members = [free_port() for _ in range(3)], []
        for port in ports:
            options = ["--appendonly", "yes", "--group-sentinel-port", str(free_port()), *more]
            options += ["--group", f"group-{ports[0]}", *(f"127.0.0.1:{it}" for it in ports)]
            members.append(Member(f"member {port}", shlex.quote(self.program), str(self.home / f"member-{port}"), *options, port=port))
            self.stack.callback(members[-1].kill)
        group = Group(members)
        group.wait_until_caught_up()
        return group

    def add_shard(self) -> None:
        self.shards.append(self.start_group(CLUSTER_OPTIONS))
        self.finish(self.start_tool("cluster add", address(self.shards[-1])))

    def remove_shard(self) -> None:
        """Removes the last one, and ends its servers."""
        self.finish(self.start_tool("cluster remove", address(self.shards[-1])))
        for member in self.shards.pop().members:
            member.kill()

    def start_tool(self, command: str, *more: str) -> subprocess.Popen[bytes]:
        words = [self.program, *command.split(), address(self.shards[0]), *more]
        with (self.home / "tools.log").open("a") as log:
            print("$", *words, file=log, flush=True)
            tool = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stack.callback(tool.kill)
        return tool

    def finish(self, tool: subprocess.Popen[bytes]) -> None:
        if tool.wait(TIMEOUT_S):
            raise Failed(f"{tool.args!r} has ended with {tool.returncode}:\n{(self.home / 'tools.log').read_text()[-600:]}")

    def primary_with_job(self, job: str) -> Member | None:
        primaries = (shard.primary() for shard in self.shards)
        return next((it for it in primaries if f"shard_job:{job}".encode() in it.call("SHARD", "INFO")), None)

    def read(self, command: str, keys: Sequence[str]) -> dict[str, Any]:
        """Asks all shards for each key. Exactly one must answer."""
        replies = [shard.primary().connect().pipeline([(command, key) for key in keys]) for shard in self.shards]
        values = {}
        for key, *answers in zip(keys, *replies, strict=True):
            served = [it for it in answers if not isinstance(it, Exception)]
            if len(served) != 1:
                raise Failed(f"{len(served)} shards serve {key}: {answers!r:.300}")
            values[key] = served[0]
        return values

    def check_data(self) -> None:
        if self.read("GET", list(FIRST_DATA)) != FIRST_DATA:
            raise Failed("the keys that the first group had have changed")
        counts = [shard.primary().call("DBSIZE") for shard in self.shards]
        if 2 * min(counts) < max(counts):
            raise Failed(f"the shards are not balanced: they have {counts} keys")
