"""Slots move atomically between primaries of Seawall and of Valkey or Redis."""

from collections.abc import Iterator
from contextlib import closing

from lib.clusters import data, writers
from lib.clusters.jobs import Job
from lib.clusters.nodes import Cluster, Node, expect, wait_for
from lib.replication import compare

# Five of the tags to which the load writes are in these slots, which the first shard has at the start.
BOUNDS = [0, 9, 12, 40]
QUIET_SLOT = 30
TAG = data.tag_for(QUIET_SLOT)
# Neither Valkey nor Redis has these types without modules.
MODULE_VALUES = [["JSON.SET", "$", "{}"], ["BF.ADD", "a"], ["TS.ADD", 1, 1]]


def rich_values(has_arrays: bool) -> Iterator[list[object]]:
    """What `data.Samples` lacks. Servers send small and large values in different forms."""
    yield ["SET", "large", "x" * 3_000_000]
    for size in (3, 700):
        numbers = range(1, size + 1)
        yield ["PFADD", f"counter{size}", *numbers]
        yield ["HSET", f"fields{size}", *(word for number in numbers for word in (number, "value"))]
        yield ["HPEXPIREAT", f"fields{size}", data.EXPIRY, "FIELDS", 2, 1, 3]
        yield from (["XADD", f"queue{size}", f"{number}-1", "field", number] for number in numbers)
        if has_arrays:
            yield ["ARSET", f"array{size}", 1000, *numbers]
            yield ["ARINSERT", f"array{size}", "next"]


class Trial:
    def __init__(self, cluster: Cluster, is_valkey: bool, has_databases: bool) -> None:
        self.cluster = cluster
        self.theirs, self.ours = cluster.nodes[:2]
        self.databases = [0, 2, 3] if has_databases else [0]
        self.has_arrays = self.theirs.call("COMMAND", "INFO", "ARSET") != [None]
        for node in cluster.primaries():
            # Redis takes functions along.
            if is_valkey or node is not self.ours:
                node.call("FUNCTION", "LOAD", writers.LIBRARY)
        for database in self.databases:
            self.fill(database)
        self.samples, self.record = data.Samples(cluster), self.quiet_keys(self.theirs)
        kinds = [writers.Plain, writers.Transaction, writers.Script, writers.Expiring]
        producer = writers.Producer(data.TAGS[0] + "queue")
        more = [OtherDatabase()] if has_databases else []
        self.load = writers.Load(cluster, *(kind() for kind in kinds), producer, writers.Consumer(producer), *more)

    def fill(self, database: int) -> None:
        with closing(self.theirs.connect()) as link:
            link.call("SELECT", database)
            for command, key, *arguments in rich_values(self.has_arrays):
                link.call(command, f"{TAG}{database}{key}", *arguments)
            for key in link.call("KEYS", f"{TAG}*queue*"):
                link.call("XGROUP", "CREATE", key, "group", 0)
                link.call("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 2, "STREAMS", key, ">")
                link.call("XDEL", key, "3-1")

    def quiet_keys(self, node: Node) -> dict[tuple[int, bytes], object]:
        reader, found = compare.Reader(node, True), {}
        with closing(reader.link) as link:
            link.call("READONLY")
            for database in self.databases:
                link.call("SELECT", database)
                keys = link.call("CLUSTER", "GETKEYSINSLOT", QUIET_SLOT, 1000)
                kinds = reader.kinds(keys)
                for key, *seen in zip(keys, kinds, reader.contents(keys, kinds), strict=True):
                    found[database, key] = seen
        return found

    def shard_of(self, primary: Node) -> list[Node]:
        return [primary, *self.cluster.replicas_of(primary)]

    def verify(self, owner: Node, other: Node) -> None:
        self.cluster.settle()
        for node in self.shard_of(other):
            wait_for(f"{node.name} has trimmed", lambda node=node: not any(keys_in(node, slot) for slot in range(12, 41)))
        data.verify(self.cluster, self.samples, self.load)
        for node in self.shard_of(owner):
            found = self.quiet_keys(node)
            for key in found | self.record:
                expect(f"{key} at {node.name}", found.get(key), self.record.get(key))

    def move(self, source: Node, target: Node, pulls: bool) -> None:
        self.cluster.step(f"a move from {source.name} to {target.name}, by {'IMPORT' if pulls else 'MIGRATESLOTS'}")
        with self.load.running():
            Job(source, target, BOUNDS, pulls).expect_success()
        self.verify(target, source)

    def cancel_import(self) -> None:
        self.cluster.step("a cancelled import")
        before = self.ours.call("DBSIZE")
        self.theirs.set("rdb-key-save-delay", 300000)
        job = Job(self.theirs, self.ours, [QUIET_SLOT, QUIET_SLOT, 2000, 2000], pulls=True)
        wait_for("the target has keys", lambda: keys_in(self.ours, QUIET_SLOT))
        self.theirs.set("rdb-key-save-delay", 0)
        expect("the keys that the shard shows", {node.call("DBSIZE") for node in self.shard_of(self.ours)}, {before})
        job.cancel()
        expect("the end of the job", (job.succeeds(), job.state()), (False, b"canceled"))
        self.verify(self.theirs, self.ours)

    def refuse_unknown_types(self) -> None:
        for command, *arguments in MODULE_VALUES + ([] if self.has_arrays else [["ARSET", 0, "a"]]):
            self.cluster.step(f"a move with a value of {command}")
            self.ours.call(command, f"{TAG}unknown", *arguments)
            self.expect_failure("target")
            expect("the key at the source", self.ours.call("DEL", f"{TAG}unknown"), 1)
            self.verify(self.ours, self.theirs)

    def expect_failure(self, reason: str) -> None:
        job = Job(self.ours, self.theirs, BOUNDS, pulls=False)
        expect("success", job.succeeds(), False)
        self.cluster.log(job.message())
        expect(f"{reason!r} in {job.message()!r}", reason in job.message(), True)

    def remove_their_replica(self) -> None:
        self.cluster.step("a move of several databases to a Valkey that has a replica")
        self.expect_failure("must have no replicas")
        self.cluster.replicas_of(self.theirs)[0].call("CLUSTER", "REPLICATE", self.cluster.nodes[2].id)
        self.cluster.settle()

    def check_secret(self) -> None:
        self.cluster.step("the internal secret")
        self.expect_failure("cluster-accept-internal-secret")
        job = Job(self.ours, self.theirs, BOUNDS, pulls=True)
        wait_for("Redis is refused", lambda: "cluster-accept-internal-secret" in job.message())
        job.cancel()
        self.ours.set("cluster-accept-internal-secret", "yes")

    def notice_failed_command(self) -> None:
        self.cluster.step("a move with a change that Redis cannot apply")
        self.ours.set("slot-migration-max-bytes-per-second", 1000)
        before, job = self.theirs.info("db0").split(",")[0], Job(self.ours, self.theirs, BOUNDS, pulls=False)
        wait_for("Redis has imported keys", lambda: self.theirs.info("db0").split(",")[0] != before)
        self.ours.call("SETBIT", f"{TAG}bits", 1, 1)
        self.ours.set("slot-migration-max-bytes-per-second", 0)
        expect("the end of the job", (job.succeeds(), "could not apply" in job.message()), (False, True))
        expect("the key at the source", self.ours.call("DEL", f"{TAG}bits"), 1)
        self.verify(self.ours, self.theirs)


class OtherDatabase(writers.Plain):
    def send(self, router: writers.Router, key: str, request: list[object]) -> object:
        return router.send(key, ["MULTI"], ["SELECT", 1], request, ["SELECT", 0], ["EXEC"])[1]

    def write(self, router: writers.Router, number: int) -> None:
        key = self.key(number)
        self.send(router, key, ["RPUSH", key, number])
        self.record[key].append(number)

    def verify(self, router: writers.Router) -> None:
        for key, numbers in self.record.items():
            writers.expect_numbers(key, self.send(router, key, ["LRANGE", key, 0, -1]), numbers)


def keys_in(node: Node, slot: int) -> int:
    return node.call("CLUSTER", "COUNTKEYSINSLOT", slot)


def run(cluster: Cluster, ours: str, theirs: str, is_valkey: bool, is_crossed: bool) -> str:
    """If `is_crossed` is set, each primary has a replica of the other kind."""
    replicas = [ours, theirs, ours] if is_crossed else [theirs, ours, theirs]
    databases = ["--cluster-databases", "4", "--cluster-allow-replica-migration", "no"] if is_valkey and not is_crossed else []
    for program in [theirs, ours, theirs, *replicas]:
        lacking = ["--rename-command", "SETBIT", ""] if program == theirs else []
        cluster.start_node(program, "--appendonly", "yes", *databases, *lacking)
    cluster.create([])
    trial = Trial(cluster, is_valkey, bool(databases))
    resyncs = [node.number("sync_full") for node in cluster.nodes[:2]]
    trial.cancel_import()
    trial.move(trial.theirs, trial.ours, pulls=True)
    expect("the number of libraries", len(trial.ours.call("FUNCTION", "LIST")), 1)
    if not is_valkey:
        trial.check_secret()
    if databases:
        trial.remove_their_replica()
    if not is_crossed:
        trial.refuse_unknown_types()
    if not is_valkey and not is_crossed:
        trial.notice_failed_command()
    trial.move(trial.ours, trial.theirs, pulls=False)
    # The same with the commands of the other server.
    trial.move(trial.theirs, trial.ours, pulls=not is_valkey)
    trial.move(trial.ours, trial.theirs, pulls=not is_valkey)
    expect("full resyncs", [node.number("sync_full") for node in cluster.nodes[:2]], resyncs)
    return trial.load.summary()
