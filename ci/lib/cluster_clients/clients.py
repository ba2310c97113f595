"""Runs the programs in tests/clients/resharding.

Each adds rising numbers to 32 sets in turn, and sleeps for 20 ms after each. Before a write it reads the last number that was
acknowledged. It prints a line for each write: the number, and then `ok`, `stale` if that read has found nothing, or the error.
"""

from itertools import pairwise

from lib.cluster_clients.cluster import TIMEOUT_S
from lib.group_clients.libraries import Library
from lib.group_clients.library_client import LibraryClient, wait_until_steady
from lib.topologies.strong_cluster import StrongCluster
from lib.waiting import Failed

# Fewer than the writes that count as steady, so a steady client reaches all its shards.
KEYS = 32


class Clients:
    """One process for each library. It is given the members of the first shard, and is never restarted."""

    def __init__(self, cluster: StrongCluster, libraries: list[Library]) -> None:
        self.cluster, ports = cluster, [member.port for member in cluster.shards[0].servers]
        self.writers = [LibraryClient(cluster.site, library, library.name, ports) for library in libraries]
        self.wait_until_steady()

    def wait_until_steady(self) -> None:
        wait_until_steady(self.writers, TIMEOUT_S)

    def check_writes(self) -> int:
        """Returns the number of acknowledged writes."""
        return sum(map(self.check_writer, self.writers))

    def check_writer(self, writer: LibraryClient) -> int:
        if "stale" in errors(writer, 0):
            raise Failed(f"{writer.key} has not found a write that was acknowledged")
        acknowledged = set(writer.acknowledged())
        sets = self.cluster.read("SMEMBERS", [f"{writer.key}:{number}" for number in range(KEYS)])
        if lost := acknowledged - {int(number) for members in sets.values() for number in members}:
            raise Failed(f"{len(lost)} of {len(acknowledged)} acknowledged writes of {writer.key} are lost, first {min(lost)}")
        return len(acknowledged)


def errors(writer: LibraryClient, since: float) -> list[str]:
    return [write.outcome for write in writer.writes if write.ended_at > since and write.outcome != "ok"]


def longest_gap_s(writer: LibraryClient, since: float) -> float:
    times = writer.acknowledged().values()
    return max(later - earlier for earlier, later in pairwise(times) if later > since)
