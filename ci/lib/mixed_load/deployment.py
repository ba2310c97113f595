"""A primary with an AOF, a replica, and as much data as `maxmemory` allows."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from lib.mixed_load import generator
from lib.servers import Server, in_step
from lib.topologies.replicated import start_replicated
from lib.topologies.site import Launch, temporary_site
from lib.waiting import Failed, wait_for

MAXMEMORY_BYTES = 256 << 20
# Redis's buffers for clients, the AOF and the replica count too. With less, they would leave no memory for keys.
LEAST_MAXMEMORY_BYTES = 24 << 20
# The load uses this many times the keys that fit.
KEYS_PER_CACHED_KEY = 5
PATIENCE_S = 300
PRIMARY_OPTIONS = [
    *("--appendonly", "yes", "--appendfsync", "everysec", "--maxmemory-policy", "allkeys-lru"),
    # Rewrites are asked for, so that all servers make equally many.
    *("--auto-aof-rewrite-percentage", "0"),
]
# A real replica does not share the primary's disk.
REPLICA_OPTIONS = ["--repl-diskless-load", "swapdb"]


@dataclass(frozen=True)
class FullCache:
    """A primary that evicts, and its replica."""

    primary: Server
    replica: Server
    # The value for the load's --keys.
    keys: int

    def wait_until_idle(self) -> None:
        wait_for(f"{self.primary.name} has saved", lambda: not self.primary.is_saving(), PATIENCE_S, 0.05)
        in_step(self.primary, self.replica, patience=PATIENCE_S)
        for name, value in self.primary.fields("persistence").items():
            if name.endswith("_status") and value == "err":
                raise Failed(f"{self.primary.name} has {name}:err")

    def start_full_resync(self) -> None:
        """A promoted replica has a replication ID that the primary does not know."""
        self.replica.call("REPLICAOF", "NO", "ONE")
        self.replica.follow(self.primary.port)

    def counter(self, name: str) -> int:
        return int(self.primary.fields("stats")[name])


@contextmanager
def deployed(name: str, command: str, scale: float, cores: tuple[int, int] | None = None) -> Iterator[FullCache]:
    """`cores` are the only ones for the primary and for the replica."""
    maxmemory = max(int(MAXMEMORY_BYTES * scale), LEAST_MAXMEMORY_BYTES)
    cached_keys = maxmemory // generator.MEAN_VALUE_BYTES
    primary_core, replica_core = cores or (None, None)
    launches = [Launch([*PRIMARY_OPTIONS, "--maxmemory", str(maxmemory)], core=primary_core), Launch(REPLICA_OPTIONS, core=replica_core)]
    with temporary_site(command) as site:
        primary, replica = start_replicated(site, launches=launches).servers
        primary.name, replica.name = name, f"the replica of {name}"
        deployment = FullCache(primary, replica, cached_keys * KEYS_PER_CACHED_KEY)
        deployment.wait_until_idle()
        try:
            generator.send(primary.port, keys=deployment.keys, fill=cached_keys, requests=cached_keys // 2, pipeline=16, seed=0)
        except Failed as error:
            raise Failed(f"while filling {name}: {error}") from None
        deployment.wait_until_idle()
        yield deployment
