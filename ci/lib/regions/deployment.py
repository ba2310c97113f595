"""Three regions on seven machines: `eu` is one server, `us` has replicas and sentinels, and `ap` is a group."""

from collections.abc import Sequence

from lib.cases import Setup
from lib.regions.servers import OPTIONS, wait_for_newest_format
from lib.topologies.group import start_group
from lib.topologies.network import Network
from lib.topologies.regions import Regions, region_options
from lib.topologies.replicated import start_replicated
from lib.topologies.sentinel import start_with_sentinel
from lib.topologies.site import Launch

MACHINES = 7
FIRST_PORT = 7001
DOWN_AFTER_MS = 3000
# Some partitions outlast a link, and some do not. The AOF is rewritten often, so that restarts load snapshots too.
SETTINGS = "--appendonly yes --repl-timeout 5 --repl-ping-replica-period 1 --auto-aof-rewrite-min-size 256kb"


def start_three_regions(setup: Setup, network: Network, more: Sequence[str]) -> Regions:
    launches = [Launch(port=port, machine=machine) for port, machine in enumerate(network.machines, FIRST_PORT)]
    places = {"eu": launches[:1], "us": launches[1:4], "ap": launches[4:]}
    options = {name: [*region_options(name, places), *OPTIONS, *SETTINGS.split(), *more] for name in places}
    eu = start_replicated(setup.within("eu"), *options["eu"], launches=places["eu"])
    ap = start_group(setup.within("ap"), *options["ap"], launches=places["ap"])
    sentinels = [Launch(machine=launch.machine) for launch in places["us"]]
    us = start_with_sentinel(setup.within("us"), *options["us"], down_after_ms=DOWN_AFTER_MS, launches=places["us"], sentinels=sentinels)
    for server in us.servers:
        server.call("CONFIG", "REWRITE")
    regions = Regions({"eu": eu, "us": us, "ap": ap})
    regions.wait_until_linked()
    wait_for_newest_format(*regions.servers)
    return regions
