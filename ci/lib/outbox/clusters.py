"""The page's worker beside a cluster of either kind, whose primaries are killed while its slots move."""

import itertools
import random
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

from lib.checks import expect
from lib.discovery import SLOTS
from lib.outbox.page import FEED, RULES, Data, Postgres, is_drained, running_postgres
from lib.resp import Connection, Refused
from lib.servers import Server
from lib.topologies.cluster import Cluster, start_cluster
from lib.topologies.site import THREE, Site
from lib.topologies.strong_cluster import StrongCluster, start_strong_cluster
from lib.waiting import Failed, wait_for

OPTIONS = ["--change-feed", RULES, "--appendonly", "yes", "--maxmemory-policy", "allkeys-random"]
TOPOLOGIES: dict[str, Callable[[Site], Cluster | StrongCluster]] = {
    "strong-cluster": lambda site: start_strong_cluster(site, *OPTIONS, shards=(THREE,) * 3),
    "cluster": lambda site: start_cluster(site, *OPTIONS, "--cluster-node-timeout", "2000"),
}
# After a marker the worker compares all keys, which would hide a missing entry. So the second round has no flush.
ROUND_S = 35
TTL_MAX_MS = 3000
TIMEOUT_S = 2
# A round with less has not shown enough.
LEAST = {"primaries killed": 2, "workers killed": 3, "slot moves": 3, "keys expired": 50, "keys evicted": 50}


class Trial:
    """Each write is to a key that is written at most twice, so that a later entry seldom makes up for a lost one."""

    def __init__(self, cluster: Cluster | StrongCluster, home: Path, postgres: Postgres, seed: int) -> None:
        self.cluster, self.home, self.postgres = cluster, home, postgres
        self.chance, self.numbers = random.Random(seed), itertools.count()
        self.counts: Counter[str] = Counter()
        # The worker begins at a node that is never killed.
        self.entry = next(it for it in reversed(cluster.servers) if it not in cluster.primaries())
        self.worker = self.start_worker()

    def start_worker(self) -> subprocess.Popen[bytes]:
        environment = {"CLUSTER_URL": f"redis://{self.entry.endpoint}", **self.postgres.environment("postgres")}
        with (self.home / "worker.log").open("ab") as log:
            return subprocess.Popen(["bin/python3", "worker.py"], cwd=self.home, env=environment, stdout=log, stderr=log)

    def call(self, server: Server, *words: object) -> object:
        with closing(Connection(server.port, TIMEOUT_S)) as connection:
            return connection.call(*words)

    def owners(self) -> list[tuple[range, Server, bytes]]:
        """The ranges of slots, each with its primary and that one's ID."""
        rows = self.call(self.entry, "CLUSTER", "SLOTS")
        by_port = {server.port: server for server in self.cluster.servers}
        return [(range(row[0], row[1] + 1), by_port[row[2][1]], row[2][2]) for row in rows] if isinstance(rows, list) else []

    def requests(self) -> Iterator[tuple[object, ...]]:
        for number in itertools.islice(self.numbers, 20):
            yield ("SET", f"order:{number}", number, *(("PX", self.chance.randrange(1, TTL_MAX_MS)) if number % 5 == 0 else ()))
            if number % 3 == 0:
                earlier = f"order:{max(0, number - 3001)}"
                yield ("DEL", earlier) if number % 2 else ("APPEND", earlier, "+")

    def write(self) -> None:
        """Sends each request to all primaries, of which at most one takes it."""
        requests = list(self.requests())
        for server in {server for _, server, _ in self.owners()}:
            with suppress(OSError), closing(Connection(server.port, TIMEOUT_S)) as connection:
                self.counts["writes"] += sum(not isinstance(it, Refused) for it in connection.pipeline(requests))

    def move_slots(self) -> None:
        owners = self.owners()
        slots, source, _ = self.chance.choices(owners, [len(it[0]) for it in owners])[0]
        target = self.chance.choice([node_id for _, server, node_id in owners if server is not source] or [b""])
        last = min(slots[-1], slots[0] + SLOTS // 16)
        self.call(source, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slots[0], last, "NODE", target)
        time.sleep(1)
        self.counts["slot moves"] += any(last in it and node_id == target for it, _, node_id in self.owners())

    def kill_primary(self) -> None:
        victim = self.chance.choice([server for _, server, _ in self.owners() if server is not self.entry])
        victim.kill()
        self.counts["primaries killed"] += 1
        time.sleep(self.chance.uniform(0, 5))
        self.cluster.restart(victim)

    def kill_worker(self) -> None:
        if self.worker.poll() is not None:
            raise Failed("the worker has ended by itself: see worker.log")
        self.worker.kill()
        self.worker.wait()
        self.counts["workers killed"] += 1
        time.sleep(self.chance.uniform(0, 3))
        self.worker = self.start_worker()

    def evict(self) -> None:
        """Lets a primary evict for a moment."""
        server = self.chance.choice(self.owners())[1]
        memory = dict(line.split(":") for line in str(self.call(server, "INFO", "memory")).split("\\r\\n") if ":" in line)
        dataset = int(memory["used_memory_dataset"])
        self.call(server, "CONFIG", "SET", "maxmemory", int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"]) - dataset // 20)
        time.sleep(0.2)
        self.call(server, "CONFIG", "SET", "maxmemory", 0)

    def flush(self) -> None:
        self.call(self.chance.choice(self.owners())[1], "FLUSHDB")
        self.counts["flushes"] += 1

    def play(self, has_flushes: bool) -> None:
        ended = threading.Event()

        def repeat(action: Callable[[], None], pause_s: float) -> None:
            while not ended.wait(self.chance.uniform(pause_s / 2, pause_s)):
                with suppress(OSError, Refused, IndexError):
                    action()

        actions = [(self.write, 0.05), (self.move_slots, 1), (self.kill_primary, 10), (self.kill_worker, 5), (self.evict, 6)]
        with ThreadPoolExecutor(8) as pool:
            jobs = [pool.submit(repeat, *it) for it in actions + [(self.flush, 8)] * has_flushes]
            time.sleep(ROUND_S)
            ended.set()
        for job in jobs:
            job.result()

    def heal(self) -> list[Server]:
        """Returns the primaries, when no key changes any more and the worker has caught up."""
        for server in self.cluster.servers:
            server.disconnect()
            server.set("maxmemory", 0)
        self.cluster.settle()

        def is_at_rest() -> bool:
            primaries = {server for _, server, _ in self.owners()}
            has_ttls = any("expires=0" not in line for it in primaries for line in it.fields("keyspace").values())
            return not has_ttls and all(is_drained(it.call("XINFO", "GROUPS", FEED)) for it in primaries)

        time.sleep(TTL_MAX_MS / 1000)
        wait_for("the worker catches up", is_at_rest, 90, 0.5)
        return list({server for _, server, _ in self.owners()})

    def compare(self) -> None:
        primaries = self.heal()
        stored: Data = {}
        for server in primaries:
            keys = server.call("KEYS", "order:*")
            stored |= zip(keys, server.connect().pipeline([("GET", key) for key in keys]), strict=True)
        expect("the keys that differ in PostgreSQL", sorted({key for key, _ in stored.items() ^ self.postgres.rows().items()})[:20], [])
        events = Counter(entry[1][1].decode() for it in primaries for entry in it.call("XRANGE", FEED, "-", "+") if b"origin" not in entry[1])
        self.counts["keys in the end"], self.counts["markers of a new primary"] = len(stored), events["failover"] + events["restart"]
        self.counts["keys expired"], self.counts["keys evicted"], self.counts["gaps"] = events["expired"], events["evicted"], events["gap"]


def check_cluster(site: Site, home: Path, topology: str, seed: int) -> str:
    with running_postgres(home) as postgres:
        trial = Trial(TOPOLOGIES[topology](site), home, postgres, seed)
        try:
            for has_flushes in (True, False):
                trial.play(has_flushes)
                trial.compare()
        finally:
            trial.worker.kill()
    if short := [name for name, least in {**LEAST, "flushes": 1}.items() if trial.counts[name] < least]:
        raise Failed(f"inconclusive, since there were too few {', '.join(short)}: {dict(trial.counts)}")
    return "PostgreSQL is equal to the store after " + ", ".join(f"{count} {name}" for name, count in sorted(trial.counts.items()))
