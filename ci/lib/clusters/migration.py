"""Replicas of Seawall follow the atomic slot migrations of their primaries, which are Valkey or Redis."""
from lib.clusters import data, writers
from lib.clusters.nodes import expect, wait_for

# With a delay for each, these keys keep a job open for minutes.
KEYS = 300


class Job:
    """The migration of one slot, to which it first writes keys."""

    def __init__(self, cluster, is_valkey, slot, source, target):
        self.cluster, self.is_valkey, self.slot, self.source, self.target = cluster, is_valkey, slot, source, target
        self.replica, tag = cluster.replicas_of(target)[0], data.tag_for(slot)
        # Large values make the source send before it has saved all.
        source.call("MSET", *(word for number in range(KEYS) for word in (f"{tag}moved{number}", "x" * 20000)))

    def start(self):
        if self.is_valkey:
            self.source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", self.slot, self.slot, "NODE", self.target.id)
        else:
            self.target.call("CLUSTER", "MIGRATION", "IMPORT", self.slot, self.slot)

    def keys_at(self, node):
        return node.call("CLUSTER", "COUNTKEYSINSLOT", self.slot)

    def start_slowly(self):
        """Returns when the target's replica has a part of the keys, which it must hide."""
        before = self.replica.call("DBSIZE")
        self.source.set("rdb-key-save-delay", 300000)
        self.start()
        wait_for("the replica has imported keys", lambda: self.keys_at(self.replica) > 0)
        self.source.set("rdb-key-save-delay", 0)
        expect("the keys that the replica shows", self.replica.call("DBSIZE"), before)

    def cancel(self):
        if self.is_valkey:
            self.source.call("CLUSTER", "CANCELSLOTMIGRATIONS")
        else:
            self.target.call("CLUSTER", "MIGRATION", "CANCEL", "ALL")

    def wait_until_moved(self):
        wait_for("the target has the slot", lambda: self.slot in self.target.slots() and self.keys_at(self.source) == 0)
        self.cluster.settle()
        self.cluster.catch_up()

    def wait_until_undone(self):
        wait_for("the imported keys are deleted", lambda: self.keys_at(self.replica) == 0)
        expect("the keys at the source", self.keys_at(self.source), KEYS)


def resync_fully(primary, replica):
    before = primary.number("sync_full")
    primary.call("DEBUG", "CHANGE-REPL-ID")
    primary.call("CLIENT", "KILL", "TYPE", "replica")
    wait_for("a full resync", lambda: primary.number("sync_full") > before and replica.link_up())


def run(cluster, ours, theirs, is_valkey):
    cluster.create([theirs] * 3 + [ours] * 3, "--enable-debug-command", "yes", "--appendonly", "yes")
    source, target, third = map(cluster.owner, data.FIRST_SLOTS)
    samples, load = data.Samples(cluster), writers.Load(cluster, writers.Plain(), writers.Transaction(), writers.Expiring())
    resyncs = [node.number("sync_full") for node in (source, target)]

    cluster.step("a migration under load")
    with load.running():
        job = Job(cluster, is_valkey, data.FIRST_SLOTS[0], source, target)
        job.start()
        wait_for("the target has the slot", lambda: job.slot in target.slots())
    job.wait_until_moved()
    data.verify(cluster, samples, load)

    cluster.step("a cancelled migration")
    job = Job(cluster, is_valkey, 3300, source, target)
    job.start_slowly()
    job.cancel()
    job.wait_until_undone()
    expect("full resyncs", [node.number("sync_full") for node in (source, target)], resyncs)

    cluster.step("a full resync and a promotion during a migration")
    job = Job(cluster, is_valkey, 12345, third, target)
    job.start_slowly()
    resync_fully(target, job.replica)
    expect("the replica has imported keys", job.keys_at(job.replica) > 0, True)
    target.kill()
    job.replica.call("CLUSTER", "FAILOVER", "FORCE")
    job.wait_until_undone()
    cluster.restart(target)
    cluster.hand_over(source)
    data.verify(cluster, samples, load)
    return load.summary()
