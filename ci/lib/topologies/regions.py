"""Active-active regions. Each region is a topology of its own."""

from collections.abc import Mapping, Sequence

from lib.servers import Server
from lib.topologies.group import Group
from lib.topologies.replicated import Replicated
from lib.topologies.site import Launch
from lib.waiting import wait_for

TIMEOUT_S = 120
POLL_S = 0.2
# A region has one shard.
Region = Replicated | Group


def region_options(name: str, places: Mapping[str, Sequence[Launch]]) -> list[str]:
    """Makes a server a part of one region, with all others as its peers. The launches must have ports."""
    options = ["--region", name]
    for peer, launches in places.items():
        if peer != name:
            options += ["--region-peer", peer, *(launch.endpoint for launch in launches)]
    return options


class Regions:
    def __init__(self, regions: Mapping[str, Region]) -> None:
        self.regions = regions
        self.servers = [server for region in regions.values() for server in region.servers]

    def primaries(self) -> list[Server]:
        return [region.primary() for region in self.regions.values()]

    def wait_until_linked(self) -> None:
        """Waits until each region is healthy, and all peers confirm its writes. Clients may write meanwhile."""
        peers = len(self.regions) - 1

        def are_confirmed() -> bool | str:
            waiting = (it for it in self.primaries() if it.call("REGION", "WAIT", peers, 5000) < peers)
            return not any(waiting) or "".join(f"\n  {it.name}: {it.fields('regions')}" for it in self.primaries())

        for server in self.servers:
            server.expect_alive()
        for region in self.regions.values():
            region.wait_until_healthy()
        wait_for("all peers confirm the writes of each region", are_confirmed, TIMEOUT_S, POLL_S)
