"""Runs the programs in tests/clients/resharding.

Each adds rising numbers to 32 sets in turn, and sleeps for 20 ms after each. Before a write it reads the last number that was
acknowledged. It prints a line for each write: the number, and then `ok`, `stale` if that read has found nothing, or the error.
"""

import time
from itertools import pairwise

from lib.cluster_clients.cluster import POLL_S, TIMEOUT_S, Cluster
from lib.group_clients.libraries import Library
from lib.group_clients.writers import Writer
from lib.waiting import Failed, wait_for

# Fewer than the writes that count as steady, so a steady client reaches all its shards.
KEYS = 32


class Clients:
    """One process for each library. It is given the members of the first shard, and is never restarted."""

    def __init__(self, cluster: Cluster, libraries: list[Library]) -> None:
        self.cluster = cluster
        self.writers: list[Writer] = []
        for library in libraries:
            self.writers.append(Writer(library, library.name, [it.port for it in cluster.shards[0].members], cluster.home))
            cluster.stack.callback(self.writers[-1].kill)
        self.wait_until_steady()

    def wait_until_steady(self) -> None:
        since = time.monotonic()

        def are_steady() -> bool | str:
            return "; ".join(f"{it.key}: {it.state()}" for it in self.writers if not it.is_steady(since)) or True

        wait_for("all clients write steadily", are_steady, TIMEOUT_S, POLL_S)

    def check_writes(self) -> int:
        """Returns the number of acknowledged writes."""
        return sum(map(self.check_writer, self.writers))

    def check_writer(self, writer: Writer) -> int:
        if "stale" in errors(writer, 0):
            raise Failed(f"{writer.key} has not found a write that was acknowledged")
        acknowledged = writer.acknowledged()
        sets = self.cluster.read("SMEMBERS", [f"{writer.key}:{number}" for number in range(KEYS)])
        if lost := acknowledged - {int(number) for members in sets.values() for number in members}:
            raise Failed(f"{len(lost)} of {len(acknowledged)} acknowledged writes of {writer.key} are lost, first {min(lost)}")
        return len(acknowledged)


def errors(writer: Writer, since: float) -> list[str]:
    return [write.outcome for write in writer.writes if write.ended_at > since and write.outcome != "ok"]


def longest_gap_s(writer: Writer, since: float) -> float:
    times = [write.ended_at for write in writer.writes if write.outcome == "ok"]
    return max(later - earlier for earlier, later in pairwise(times) if later > since)
