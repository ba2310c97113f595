"""Keys of every type that are written once, and the checks of a cluster's data."""
import contextlib, itertools

from lib.clusters.nodes import expect, slot_of, wait_for
from lib.clusters.router import Router
from lib.replication import compare
from lib.waiting import Failed

# The first slot of each of three new shards.
FIRST_SLOTS = [0, 5461, 10923]
# The year 2100, in Unix milliseconds.
EXPIRY = 4102444800000


def tag_for(slot):
    return next(f"{{{number}}}" for number in itertools.count() if slot_of(str(number)) == slot)


# The tools move a shard's lowest slots first, so even a short reshard moves keys with these hash tags.
TAGS = [tag_for(first + offset) for offset in (0, 3, 8, 15, 25, 2000) for first in FIRST_SLOTS]


def samples():
    """Each key's name, the request that writes it, and the request that reads it. The two sizes have different encodings."""
    for size in (3, 600):
        words = [f"word{number}" for number in range(size)]
        pairs = [part for pair in enumerate(words) for part in pair]
        yield f"string{size}", ["SET", "".join(words)], ["GET"]
        yield f"list{size}", ["RPUSH", *words], ["LRANGE", 0, -1]
        yield f"set{size}", ["SADD", *words], ["SORT", "ALPHA"]
        yield f"integers{size}", ["SADD", *range(size)], ["SORT"]
        yield f"hash{size}", ["HSET", *pairs], ["HMGET", *range(size)]
        yield f"zset{size}", ["ZADD", *pairs], ["ZRANGE", 0, -1, "WITHSCORES"]
        yield f"stream{size}", ["XADD", "1-1", *pairs], ["XRANGE", "-", "+"]


class Samples:
    def __init__(self, cluster):
        self.cluster = cluster
        with contextlib.closing(Router(cluster)) as router:
            for tag, (name, (command, *arguments), _) in itertools.product(TAGS, samples()):
                router.call(command, tag + name, *arguments)
                if tag in TAGS[::2]:
                    router.call("PEXPIREAT", tag + name, EXPIRY)
        self.record = dict(self.read())

    def read(self):
        """MIGRATE sends a relative TTL and so shifts the expiry a little. It is rounded to hours for that reason."""
        with contextlib.closing(Router(self.cluster)) as router:
            for tag, (name, _, (command, *arguments)) in itertools.product(TAGS, samples()):
                key = tag + name
                yield key, (round(router.call("EXPIRETIME", key) / 3600), router.call(command, key, *arguments))

    def verify(self):
        self.cluster.step("comparison with the keys written at the start")
        for key, found in self.read():
            expect(f"expiry and content of {key}", found, self.record[key])


def compare_replica(primary, replica):
    left, right = compare.Reader(primary, False), compare.Reader(replica, False)
    with contextlib.closing(left.link), contextlib.closing(right.link):
        right.link.call("READONLY")
        keys, slots = sorted(compare.keys_of(left.link) | compare.keys_of(right.link)), primary.slots()
        expect(f"keys outside the slots of {primary.name}", [key for key in keys if slot_of(key.decode()) not in slots], [])
        for first in range(0, len(keys), compare.AT_ONCE):
            for key in compare.suspects(left, right, keys[first:first + compare.AT_ONCE]):
                if difference := compare.confirmed(left, right, key, patient=True):
                    raise Failed(f"{primary.name} and {replica.name} differ in {key.decode()}: {difference}")
        expect(f"functions of {replica.name}", compare.functions_of(right.link), compare.functions_of(left.link))
    wait_for(f"{replica.name} has as many keys as {primary.name}", lambda: primary.call("DBSIZE") == replica.call("DBSIZE"))


def verify(cluster, *records):
    """Compares the primaries with the records, and the replicas with their primaries."""
    for record in records:
        record.verify()
    cluster.step("comparison of replicas with primaries")
    cluster.catch_up()
    for primary in cluster.primaries():
        for replica in cluster.replicas_of(primary):
            compare_replica(primary, replica)
