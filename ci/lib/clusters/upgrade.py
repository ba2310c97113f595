"""A rolling upgrade from Redis 7.0 to Seawall and back, on the same files, while an application uses the cluster."""
import collections, contextlib, os, subprocess, threading

from lib.clusters import data
from lib.clusters.nodes import expect, wait_for
from lib.clusters.router import Router


class Application:
    """Runs application.py, and records the writes that it reports."""

    def __init__(self, cluster, python):
        self.cluster, self.record, self.count = cluster, collections.defaultdict(set), 0
        words = [python, os.path.join(os.path.dirname(__file__), "application.py"), *(str(node.port) for node in cluster.nodes)]
        with open(os.path.join(cluster.home, "application.log"), "w") as log:
            self.process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=log)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for key, member in map(bytes.split, self.process.stdout):
            self.record[key.decode()].add(member)
            self.count += 1

    def advance(self):
        goal = self.count + 50
        wait_for("the application makes progress", lambda: self.count > goal or self.process.poll() is not None)
        expect("the exit status of the application (see application.log)", self.process.poll(), None)

    def close(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def verify(self):
        self.cluster.step("comparison with the acknowledged writes")
        with contextlib.closing(Router(self.cluster)) as router:
            for key, members in self.record.items():
                expect(f"lost members of {key}", members - set(router.call("SMEMBERS", key)), set())


def replace_all(cluster, program, application):
    """Replicas first. Returns the number of full resyncs that the restarts caused."""
    resyncs = 0
    for node in sorted(cluster.nodes, key=lambda node: node.is_primary()):
        if node.is_primary():
            cluster.hand_over(node)
        cluster.step(f"{node.name} changes to {program}")
        before = full_resyncs(cluster)
        node.shut_down("SAVE")
        application.advance()
        node.command = [program]
        cluster.restart(node)
        application.advance()
        resyncs += full_resyncs(cluster) - before
    return resyncs


def full_resyncs(cluster):
    return sum(primary.number("sync_full") for primary in cluster.primaries())


def run(cluster, ours, redis, python, appendonly):
    cluster.create([redis] * 6, "--appendonly", appendonly)
    samples = data.Samples(cluster)
    with contextlib.closing(Application(cluster, python)) as application:
        application.advance()
        there = replace_all(cluster, ours, application)
        samples.verify()
        back = replace_all(cluster, redis, application)
    cluster.manage("check", cluster.nodes[0].address)
    data.verify(cluster, samples, application)
    return f"{application.count} writes, {there} full resyncs there and {back} back"
