"""Three Seawall servers under load from redis-benchmark: a group, a shard, or a primary with two replicas."""

import shlex
import subprocess
from contextlib import ExitStack
from pathlib import Path

from lib.commands import run
from lib.demo.deployments import PORTS, StrongMode
from lib.group_costs.load import CLIENTS, KEYS, VALUE, Cost, measure
from lib.ports import consecutive_ports
from lib.servers import Server, all_up
from lib.waiting import Failed, wait_for

BENCHMARK = "redis-benchmark"
BENCHMARK_TIMEOUT_S = 600
ANY_KEY = "key:__rand_int__"
BUSY_FIELDS = ("aof_rewrite_in_progress", "aof_rewrite_scheduled", "rdb_bgsave_in_progress")


class Seawall:
    def __init__(self, title: str, primary: Server, servers: list[Server]) -> None:
        self.title, self.primary, self.servers = title, primary, servers
        for server in servers:
            # The CPU time of a rewrite would fall into one round, and etcd does not compact either.
            server.set("auto-aof-rewrite-percentage", 0)
        wait_for(f"{title}: no files are being saved", lambda: not any(it.number(f) for it in servers for f in BUSY_FIELDS))
        primary.connect().pipeline([("SET", key, VALUE) for key in KEYS])
        wait_for(f"{title}: all servers have the keys", lambda: all(keys(it) == len(KEYS) for it in servers))

    def write(self, count: int) -> Cost:
        goals = [changes(server) + count for server in self.servers]

        def arrived() -> bool | str:
            missing = [goal - changes(server) for goal, server in zip(goals, self.servers, strict=True)]
            return not any(missing) or f"missing: {missing}"

        def catch_up() -> None:
            wait_for(f"{self.title}: all servers have applied the writes", arrived)

        return measure(self.servers, count, lambda: self.send(count, "SET", ANY_KEY, VALUE.decode()), catch_up)

    def read(self, count: int) -> Cost:
        before = self.primary.number("keyspace_hits")
        cost = measure(self.servers, count, lambda: self.send(count, "GET", ANY_KEY), lambda: None)
        if (hits := self.primary.number("keyspace_hits") - before) != count:
            raise Failed(f"{self.title}: {hits} of {count} reads have found their key")
        return cost

    def send(self, count: int, *request: str) -> None:
        words = [BENCHMARK, "-h", self.primary.machine.address, "-p", str(self.primary.port), "--csv"]
        words += ["-c", str(CLIENTS), "-n", str(count), "-r", str(len(KEYS)), *request]
        # It ends with status 1 at the first error reply.
        done = subprocess.run(words, capture_output=True, text=True, timeout=BENCHMARK_TIMEOUT_S, check=False)
        if done.returncode:
            raise Failed(f"{self.title}: {BENCHMARK} has failed: {done.stderr.strip()}")


def changes(server: Server) -> int:
    return int(server.fields("persistence")["rdb_changes_since_last_save"])


def keys(server: Server) -> int:
    """From INFO, because a follower refuses DBSIZE."""
    return int(server.fields("keyspace").get("db0", "keys=0").split(",")[0].removeprefix("keys="))


def start_group(stack: ExitStack, program: str, home: Path) -> Seawall:
    group = StrongMode(stack, program, home, consecutive_ports(PORTS))
    group.settle()
    return Seawall("group", group.primary(), group.members)


def start_shard(stack: ExitStack, program: str, home: Path) -> Seawall:
    """One of three shards of a strong cluster. It has all keys, so that its batches are as large as those of the group."""
    groups = [StrongMode(stack, program, home, consecutive_ports(PORTS), lambda: ["--cluster-enabled", "yes"]) for _ in range(3)]
    first, *others = (f"127.0.0.1:{group.primary().port}" for group in groups)
    run(*shlex.split(program), "cluster", "create", first)
    run(*shlex.split(program), "cluster", "add", first, *others)
    groups[0].settle()
    return Seawall("strong cluster", groups[0].primary(), groups[0].members)


def start_replicated(stack: ExitStack, program: str, home: Path) -> Seawall:
    options = ["--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"]
    servers = []
    for name in ("primary", "replica-1", "replica-2"):
        servers.append(Server(name, program, str(home / name), *options))
        stack.callback(servers[-1].kill)
    primary, *replicas = servers
    for replica in replicas:
        replica.follow(primary.port)
    all_up(*replicas)
    return Seawall("primary and replicas", primary, servers)
