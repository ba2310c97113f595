"""The load from which the compiler learns what is common. It optimises code that never runs here for size, not for speed."""

import random
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from lib.mixed_load import generator
from lib.mixed_load.deployment import deployed
from lib.mixed_load.latency import resync, save
from lib.resp import Refused, encode
from lib.servers import Server
from lib.topologies.cluster import even_shares, start_cluster
from lib.topologies.group import start_group
from lib.topologies.site import PLAIN, Site, temporary_site
from lib.waiting import Failed

# Each line is a request. {n} is one of many numbers, {few} one of few, and {small} one of very few.
# Keys with {few} become small collections, and keys without a number become large ones.
ONE_KEY = """
SET key:{n} {value}
SET key:{n} {value} EX 600
SET lock:{n} {value} NX PX 50
GET key:{n}
GET key:{n}
GET key:{n}
EXISTS key:{n}
EXPIRE key:{n} 600
TTL key:{n}
DEL key:{n}
INCR count:{n}
INCRBY count:{n} {few}
APPEND log:{few} {n}
SETBIT bits {n} 1
BITCOUNT bits
PFADD visitors:{small} {n}
PFCOUNT visitors:{small}
LPUSH list {value}
RPUSH list {value} {value}
LRANGE list 0 99
LPOP list
RPOP list
RPUSH list:{few} {value}
LTRIM list:{few} -20 -1
LLEN list:{few}
HSET hash:{few} field{small} {value}
HSET hash field{n} {value}
HGET hash field{n}
HMGET hash:{few} field1 field2 field3
HGETALL hash:{few}
HINCRBY hash:{few} count 1
HDEL hash:{few} field{small}
SADD set member:{n}
SADD set member:{n} member:{n}
SISMEMBER set member:{n}
SPOP set
SADD set:{few} member:{small}
SADD numbers:{few} {n}
SMEMBERS set:{few}
SREM set:{few} member:{small}
ZADD scores {n} member:{n}
ZINCRBY scores 1.5 member:{n}
ZSCORE scores member:{n}
ZRANK scores member:{n}
ZRANGE scores {few} {few_and_9} WITHSCORES
ZRANGEBYSCORE scores {n} +inf LIMIT 0 10
ZADD scores:{few} {n} member:{small}
ZREM scores:{few} member:{small}
ZPOPMIN scores:{few}
GEOADD places 13.{n} 52.{few} place:{few}
GEOSEARCH places FROMLONLAT 13.{n} 52.5 BYRADIUS 2 km ASC COUNT 5
XADD stream MAXLEN ~ 5000 * kind login user {n}
XREADGROUP GROUP workers worker{small} COUNT 1 NOACK STREAMS stream >
XREVRANGE stream + - COUNT 5
EVALSHA {sha} 1 limit:{n}
JSON.SET document:{few} $ {{"id":{n},"name":"{value}","tags":["a","b"],"price":{few}.5}}
JSON.GET document:{few} $.name
JSON.NUMINCRBY document:{few} $.id 1
TS.ADD series:{small} * {few}.5 ON_DUPLICATE LAST
TS.REVRANGE series:{small} - + COUNT 3 AGGREGATION avg 100
BF.ADD bloom {n}
BF.EXISTS bloom {n}
CF.ADD cuckoo {n}
ARSET array {n} {value}
ARGET array {n}
PUBLISH channel:{small} {value}
PING
""".strip().splitlines()
SEVERAL_KEYS = [
    "MSET " + " ".join(f"key:{{n}}{digit} {{value}}" for digit in range(10)),
    "MGET " + " ".join(f"key:{{n}}{digit}" for digit in range(10)),
    "SCAN {n} COUNT 10",
    "MULTI",
    "INCR count:{n}",
    "EXPIRE count:{n} 600",
    "EXEC",
]
# These are slow, and are sent less often.
VECTORS = ["VADD vectors VALUES 64 {vector} item:{n}", "VSIM vectors VALUES 64 {vector} COUNT 5"]
SCRIPT = "redis.call('SET', KEYS[1], tostring(tonumber(redis.call('GET', KEYS[1]) or 0) + 1), 'EX', 60) return {1, 'ok'}"
# How often each line is sent, by the length of the pipeline.
REPETITIONS = {1: 500, 16: 1500, 64: 5000}
MIXED_REQUESTS = {1: 100_000, 16: 300_000}
MIXED_SCALE = 0.25


def train(program: Path, scale: float = 1) -> None:
    command = shlex.quote(str(program))
    train_replicated(command, scale)
    for step in (train_alone, train_threads, train_cluster, train_group):
        with temporary_site(command) as site:
            step(site, scale)


def train_replicated(command: str, scale: float) -> None:
    """The mixed load with an AOF, a replica and evictions. Saves and a resync run under load, and the AOF is loaded."""
    with deployed("the primary", command, MIXED_SCALE * scale) as deployment:
        primary = deployment.primary
        send_mixed(primary, scale, keys=deployment.keys)
        with generator.started(primary.port, keys=deployment.keys, rate=5000, requests=int(25_000 * scale)) as load:
            save(deployment)
            resync(deployment)
            primary.call("BGREWRITEAOF")
            generator.figures_of(load)
        primary.set("maxmemory", 0)
        send_lines(primary, ONE_KEY + SEVERAL_KEYS, scale / 4)
        deployment.wait_until_idle()
        deployment.replica.shut_down("NOSAVE")
        restart_and_end(primary, "NOSAVE")


def train_alone(site: Site, scale: float) -> None:
    server = site.start("server")
    send_lines(server, ONE_KEY + SEVERAL_KEYS, scale)
    send_lines(server, VECTORS, scale / 10)
    send_mixed(server, scale)
    restart_and_end(server, "SAVE")


def train_threads(site: Site, scale: float) -> None:
    server = site.start("server", "--io-threads", "2", "--io-threads-always-active", "yes")
    send_mixed(server, scale)
    end_in_order([server])


def train_cluster(site: Site, scale: float) -> None:
    """One shard with a replica."""
    primary, replica = start_cluster(site, launches=[PLAIN, PLAIN], slots=even_shares(1)).servers
    send_lines(primary, ONE_KEY, scale / 4)
    send_mixed(primary, scale / 2)
    end_in_order([replica, primary])


def train_group(site: Site, scale: float) -> None:
    primary, *followers = start_group(site, "--auto-aof-rewrite-percentage", "0").primary_first()
    send_mixed(primary, scale / 4)
    end_in_order([*followers, primary])


def end_in_order(servers: Sequence[Server]) -> None:
    """A server that is killed writes no counts."""
    for server in servers:
        server.shut_down("NOSAVE", "NOW")


def restart_and_end(server: Server, how: str) -> None:
    server.shut_down(how)
    server.start()
    server.shut_down("NOSAVE")


def send_mixed(server: Server, scale: float, keys: int = 100_000) -> None:
    for pipeline, requests in MIXED_REQUESTS.items():
        generator.send(server.port, keys=keys, requests=int(requests * scale), pipeline=pipeline, seed=pipeline)


def send_lines(server: Server, lines: Sequence[str], scale: float) -> None:
    chance, connection, sha = random.Random(1), server.connect(), server.call("SCRIPT", "LOAD", SCRIPT).decode()
    # If the group exists, the error does no harm.
    connection.pipeline([["XGROUP", "CREATE", "stream", "workers", "$", "MKSTREAM"]])
    for pipeline, repetitions in REPETITIONS.items():
        requests = [request for _ in range(int(repetitions * scale) + 1) for request in drawn(lines, chance, sha)]
        for first in range(0, len(requests), pipeline):
            batch = requests[first : first + pipeline]
            for request, reply in zip(batch, connection.exchange(b"".join(map(encode, batch)), len(batch)), strict=True):
                if isinstance(reply, Refused):
                    raise Failed(f"{' '.join(request)[:100]}: {reply}")
    connection.close()


def drawn(lines: Sequence[str], chance: random.Random, sha: str) -> Iterator[list[str]]:
    """Each line once. They share {few} and {small}, so that a line finds the key that an earlier one has made."""
    few, small = chance.randrange(500), chance.randrange(8)
    vector = " ".join(f"{chance.gauss(0, 1):.3f}" for _ in range(64))
    for line in lines:
        n, value = chance.randrange(10_000), "v" * chance.choice((3, 16, 32, 32, 60))
        yield line.format(n=n, few=few, few_and_9=few + 9, small=small, value=value, sha=sha, vector=vector).split()
