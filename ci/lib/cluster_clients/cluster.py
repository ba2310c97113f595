"""The strong cluster of the run. It begins as a group that has data and knows no slots."""

from lib.checks import require
from lib.topologies.group import Group, Member, start_group
from lib.topologies.site import Site
from lib.topologies.strong_cluster import ENABLED, StrongCluster

TIMEOUT_S = 120
FIRST_DATA = {f"first:{number}": b"%01000d" % number for number in range(2000)}
FIRST_LIBRARY = "#!lua name=first\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}"
# With this rate and these data a move takes long enough for a kill to meet it.
CLUSTER_OPTIONS = [*ENABLED, "--slot-migration-max-bytes-per-second", "200000"]


def start_from_group(site: Site) -> StrongCluster:
    group = start_group(site)
    group.call("MSET", *(word for pair in FIRST_DATA.items() for word in pair))
    group.call("FUNCTION", "LOAD", FIRST_LIBRARY)
    for member in reversed(group.primary_first()):
        member.shut_down()
        member.options += CLUSTER_OPTIONS
        member.start()
        group.settle()
    return StrongCluster(site, [group])


def start_shard(cluster: StrongCluster) -> Group:
    return start_group(cluster.site, *CLUSTER_OPTIONS, name=f"group-{len(cluster.shards) + 1}")


def primary_with_job(cluster: StrongCluster, job: str) -> Member | None:
    return next((it for it in cluster.primaries() if f"shard_job:{job}".encode() in it.call("SHARD", "INFO")), None)


def check_data(cluster: StrongCluster) -> None:
    require(cluster.read("GET", list(FIRST_DATA)) == FIRST_DATA, "the keys that the first group had have changed")
    counts = [primary.call("DBSIZE") for primary in cluster.primaries()]
    require(2 * min(counts) >= max(counts), f"the shards are not balanced: they have {counts} keys")
