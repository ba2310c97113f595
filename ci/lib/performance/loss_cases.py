"""The faults whose losses docs/failovers.md shows, by the part of ci/performance that measures them."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Case:
    title: str
    # The arguments of ci/jepsen.
    scenario: str
    # The arguments for the same fault in strong mode, if that is measured too.
    strong_scenario: str = ""
    # A run whose faults repeat has a length, which --scale multiplies, and a number of operations a second.
    # Other runs keep those of their scenario.
    seconds: int = 0
    rate: int = 0


POWER_LOSSES = "--topology single --operations 6000 --rate 300 --fault 'power-loss 1 at 5 for 2' --fault 'power-loss 1 at 14 for 2'"
MIXED_FAULTS = "--topology sentinel --down-after-ms 2000 --operations 5000 --nemesis partition,kill,pause --every 8"

# The README shows the cases of `losses`.
CASES = {
    "losses": [
        Case("Sentinel: the primary is cut off for 35 s of 40, and clients reach both sides", "sentinel-2013", "group-2013"),
        Case("Sentinel: the same, but some clients are cut off with the primary", "sentinel-inside", "group-2013 --clients-sit nodes"),
        Case("Cluster: a partition or a kill about every 5 s", "cluster", seconds=300, rate=200),
    ],
    "losses-sentinel": [
        Case("The primary is cut off with a replica and some clients, and has `min-replicas-to-write 1`", "min-replicas-1"),
        Case("The same partition with `min-replicas-to-write 2`", "min-replicas-2"),
        Case("The same partition with `WAIT 2 1000` after each write", "sentinel-wait"),
        Case("SENTINEL FAILOVER is sent three times", "sentinel-handover"),
        Case("The primary dies, one replica restarts empty, and the other stalls for 6 s", "sentinel-empty"),
        Case("A partition, a kill or a pause comes about every 8 s", MIXED_FAULTS),
    ],
    "losses-cluster": [Case("A primary is cut off with its clients for 40 s", "cluster-minority")],
    "losses-replicas": [
        Case("Clients rely on plain replies", "replicated", seconds=60, rate=250),
        Case("Clients send `WAIT 1 500` after each write", "replicated --wait 1,500", seconds=60, rate=250),
    ],
    "losses-single": [
        Case("`appendfsync always`", f"{POWER_LOSSES} --persistence always"),
        Case("`appendfsync always`, on a disk that keeps only what POSIX promises", f"{POWER_LOSSES} --persistence always --disks posix"),
        Case("`appendfsync everysec`", f"{POWER_LOSSES} --persistence everysec"),
        Case("`appendfsync everysec` with WAITAOF", f"{POWER_LOSSES} --persistence everysec --waitaof 1,0,2000 --in-flight 100"),
    ],
    "losses-operators": [
        Case("All sentinels restart with their files from before a failover", "reset-sentinels"),
        Case("The primary restarts with its file from before a failover", "reset-servers"),
        Case("The primary restarts as its own replica", "follow-self"),
        Case("REPLICAOF swaps the roles of a primary and its replica", "swap-roles"),
        Case("Each machine restarts in turn", "rolling-restart"),
    ],
}
