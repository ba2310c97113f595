"""Loads that name far more cold values than the memory holds, or change their sizes. No server may be killed."""

import os
import random
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import chain, islice

from lib.checks import require
from lib.extremes.target import DATA_DB
from lib.flex.confined import Confined, confined, confined_site, machine_bytes, peak_kb
from lib.flex.extremes import ConfinedTarget
from lib.flex.full_disk import small_disk
from lib.flex.load import MB
from lib.flex.setup import Setup, kernel_figure
from lib.performance.rows import Row
from lib.resp import Refused, encode
from lib.servers import Server
from lib.waiting import Failed

RANDOM = random.Random(1).randbytes(2 * MB)
FOR_EACH_KEY = "for _, key in ipairs(KEYS) do redis.call(ARGV[1], key, unpack(ARGV, 2)) end return #KEYS"
# What a queue such as BullMQ does to retry its failed jobs.
RETRY = """local jobs = redis.call('ZRANGE', KEYS[1], 0, -1)
for _, job in ipairs(jobs) do redis.call('HDEL', job, 'reason'); redis.call('LPUSH', KEYS[2], job) end
redis.call('DEL', KEYS[1]) return #jobs"""
WORK = """local job = redis.call('RPOP', KEYS[1]) if not job then return false end
redis.call('HSET', job, 'result', redis.call('HGET', job, 'data'):sub(1, 1000)) return job"""
ADD = "for _ = 1, 1000 do redis.call('XADD', KEYS[1], '*', 'job', string.rep('x', 100)) end"
FROZEN_S = 6

Request = Sequence[object]
# Runs a load, and returns what checks its result.
Case = Callable[[Confined], Callable[[Server], object]]


def value(number: int, size: int) -> bytes:
    start = number * 977 % MB
    return RANDOM[start : start + size]


def names(prefix: str, count: int) -> list[str]:
    return [f"{prefix}:{number}" for number in range(count)]


def send(server: Server, requests: Iterable[Request], depth: int = 50) -> None:
    connection, rest = server.connect(120), iter(requests)
    while batch := list(islice(rest, depth)):
        if refusal := next((it for it in connection.pipeline(batch) if isinstance(it, Refused)), None):
            raise refusal
    connection.close()


def fill_hashes(server: Server, count: int, size: int) -> list[str]:
    keys = names("job", count)
    send(server, (("HSET", key, "reason", number, "data", value(number, size)) for number, key in enumerate(keys)), 10)
    return keys


def all_have(keys: Sequence[str], field: str, expected: bytes | None) -> Callable[[Server], None]:
    def check(server: Server) -> None:
        replies = server.connect().pipeline([("HGET", key, field) for key in keys])
        require(replies == [expected] * len(keys), f"{replies.count(expected)} of {len(keys)} keys have the script's write")

    return check


def wide_deletion(servers: Confined) -> Callable[[Server], None]:
    """one script deletes a field of 6,000 hashes of 30 KB"""
    keys = fill_hashes(servers.primary(), 6000, 30_000)
    servers.primary().call("EVAL", FOR_EACH_KEY, len(keys), *keys, "HDEL", "reason")
    return all_have(keys, "reason", None)


def wide_write(servers: Confined) -> Callable[[Server], None]:
    """one script sets a field of 2,000 hashes of 100 KB"""
    keys = fill_hashes(servers.primary(), 2000, 100_000)
    servers.primary().call("EVAL", FOR_EACH_KEY, len(keys), *keys, "HSET", "state", "retry")
    return all_have(keys, "state", b"retry")


def wide_reads(servers: Confined) -> Callable[[Server], None]:
    """a transaction, a script, MGET and BITOP name 8,000 values of 20 KB"""
    primary, strings = servers.primary(), names("text", 8000)
    keys = fill_hashes(primary, 8000, 20_000)
    send(primary, (("SET", key, value(number, 20_000)) for number, key in enumerate(strings)))
    replies = servers.primary().connect().pipeline([("MULTI",), *(("HGET", key, "reason") for key in keys), ("EXEC",)])
    require(replies[-1] == [b"%d" % number for number in range(len(keys))], f"EXEC replies {str(replies[-1])[:200]}")
    require(servers.primary().call("EVAL", "return #KEYS", len(keys), *keys) == len(keys), "the script has other keys")
    # Each meets the pages that the one before has just freed.
    for request, limit in [(("MGET", *strings), "request-max-memory"), (("BITOP", "OR", "sum", *strings), "maxmemory")] * 3:
        (reply,) = servers.primary().connect().pipeline([request])
        require(isinstance(reply, Refused) and limit in str(reply), f"{request[0]} replies {str(reply)[:200]}")
    some = [value(number, 20_000) for number in range(500)]
    return lambda server: require(server.call("MGET", *strings[:500]) == some, "MGET returns other values")


def overlapping_reads(servers: Confined) -> Callable[[Server], None]:
    """six clients keep asking for BITOP of overlapping ranges of values of 200 KB"""
    primary, keys = servers.primary(), names("text", 1200)
    send(primary, (("SET", key, value(number, 200_000)) for number, key in enumerate(keys)), 5)

    def ask(client: int) -> None:
        for count in range(200 + 10 * client, len(keys), 60):
            primary.connect().pipeline([("BITOP", "OR", "sum", *keys[:count])] * 2)

    with ThreadPoolExecutor(6) as clients:
        list(clients.map(ask, range(6)))
    return lambda server: require(server.call("GET", keys[7]) == value(7, 200_000), "a value differs")


def job_queue(servers: Confined) -> Callable[[Server], None]:
    """1,000 failed jobs of 120 KB are retried at once, and worked off"""
    keys = fill_hashes(servers.primary(), 1000, 120_000)
    send(servers.primary(), (("ZADD", "failed", number, key) for number, key in enumerate(keys)))
    require(servers.primary().call("EVAL", RETRY, 2, "failed", "waiting") == len(keys), "some jobs were not retried")
    send(servers.primary(), [("EVAL", WORK, 1, "waiting")] * len(keys), 10)
    return all_have(keys, "reason", None)


def changing_sizes(servers: Confined) -> Callable[[Server], None]:
    """values of 1,200 bytes fill the memory, and then some of 4,000 and of 400"""
    sizes = {1200: 180_000, 4000: 60_000, 400: 300_000}
    for size, count in sizes.items():
        send(servers.primary(), (("SET", f"{size}:{number}", value(number, size)) for number in range(count)), 500)
    return lambda server: require(all(server.call("GET", f"{it}:7") == value(7, it) for it in sizes), "a value differs")


def long_queues(servers: Confined) -> Callable[[Server], None]:
    """a list and a stream grow to 100 MB each"""
    jobs = range(50_000)
    send(servers.primary(), (("RPUSH", "list", value(it, 2000)) for it in jobs), 200)
    send(servers.primary(), (("XADD", "stream", f"1-{it}", "job", value(it, 2000)) for it in jobs), 200)

    def check(server: Server) -> None:
        for number in jobs[::499]:
            [[_, [_, job]]] = server.call("XRANGE", "stream", f"1-{number}", "+", "COUNT", 1)
            require(job == server.call("LINDEX", "list", number) == value(number, 2000), f"job {number} differs")

    return check


def greedy_consumers(servers: Confined) -> Callable[[Server], None]:
    """consumers ask for all of a list of 100 MB and of a stream of 500,000 entries, and acknowledge nothing"""
    primary, read = servers.primary(), ("XREADGROUP", "GROUP", "workers", "one", "STREAMS", "stream", ">")
    send(primary, (("RPUSH", "list", value(it, 2000)) for it in range(50_000)), 200)
    send(primary, [("XGROUP", "CREATE", "stream", "workers", 0, "MKSTREAM"), *[("EVAL", ADD, 1, "stream")] * 500], 5)
    pops = primary.connect().pipeline([("LPOP", "list", 50_000), ("LMPOP", 1, "list", "RIGHT", "COUNT", 50_000)])
    require(all("request-max-memory" in str(it) for it in pops), "a pop of the whole list was not refused")
    require(len(primary.call("LPOP", "list", 5000)) == 5000, "a pop has other elements")
    delivered = 0
    while isinstance(reply := primary.connect().pipeline([read])[0], list):
        delivered += len(reply[0][1])
    require("Acknowledge" in str(reply), f"after {delivered} entries, XREADGROUP replies {reply}")

    def check(server: Server) -> None:
        require(server.call("LLEN", "list") == 45_000, "the list has lost jobs")
        require(server.call("XPENDING", "stream", "workers")[0] == delivered, "other entries are pending")

    return check


def extremes(servers: Confined) -> Callable[[Server], None]:
    """each command gets extreme arguments while the memory is full"""
    seed, target, select = int(os.environ.get("SEAWALL_SEED", "1")), ConfinedTarget(servers), ("SELECT", DATA_DB)
    target.fill()
    send(servers.primary(), chain([select], (("SET", f"filler{it}", value(it, 50_000)) for it in range(5000))))
    target.play_round(seed)
    require(not target.faults, "\n".join([f"with SEAWALL_SEED={seed}:", *target.faults]))
    return lambda it: require(it.connect().pipeline([select, ("GET", "filler7")])[1] == value(7, 50_000), "a value differs")


CASES: Sequence[tuple[Case, int]] = (
    (wide_deletion, 64),
    (wide_write, 64),
    (wide_reads, 64),
    (overlapping_reads, 64),
    (job_queue, 32),
    (long_queues, 32),
    (greedy_consumers, 32),
    (changing_sizes, 256),
)


def play(setup: Setup, case: Case, maxmemory_mb: int, is_group: bool, *options: str) -> Row:
    began = time.monotonic()
    # All clients wait for wide reads. On a busy disk that would cause a failover, and time is no verdict here.
    timeout_ms = 15_000 if case is wide_reads else 2000
    with confined(setup, case.__name__, maxmemory_mb, is_group, *options, timeout_ms=timeout_ms) as servers:
        try:
            check = case(servers)
            check(servers.primary())
            servers.restart()
            check(servers.primary())
        finally:
            servers.check_alive()
    print(f"  {case.__doc__}: {time.monotonic() - began:.0f} s", flush=True)
    return Row(f"MB at the peak: {case.__name__}", [servers.peak_bytes / MB, machine_bytes(maxmemory_mb * MB) / MB], 1, "cgroup")


def frozen_disk(setup: Setup) -> Row:
    with small_disk(setup.home, 1024 * MB) as disk:

        def crowd(servers: Confined) -> Callable[[Server], None]:
            """200 clients each change another hash of 1 MB, while the file system takes no writes"""
            keys = fill_hashes(servers.primary(), 300, MB)[:200]
            connections = [servers.primary().connect() for _ in keys]
            with ExitStack() as frozen:
                subprocess.run(["fsfreeze", "--freeze", disk], check=True)
                frozen.callback(subprocess.check_call, ["fsfreeze", "--unfreeze", disk])
                for connection, key in zip(connections, keys, strict=True):
                    connection.socket.sendall(encode(["HINCRBY", key, "tries", 1]))
                time.sleep(FROZEN_S)
            require([it.reply() for it in connections] == [1] * len(keys), "a write has failed")
            return all_have(keys, "tries", b"1")

        return play(setup, crowd, 64, False, "--flex-storage-path", str(disk), "--flex-max-storage", "900mb")


def refused_reply(setup: Setup) -> Row:
    """Without cold values. The budget is a quarter of the cgroup."""
    with confined_site(setup, "reply", 200 * MB, 1) as (site, (launch,)):
        server = site.start("server", "--maxmemory", "100mb", launch=launch)
        server.call("HSET", "key", "field", value(0, MB))
        before = kernel_figure(server, "status", "RssAnon")
        if not isinstance(server.connect().pipeline([("HMGET", "key", *["field"] * 1000)])[0], Refused):
            raise Failed("a reply of 1 GB was not refused")
        grown_mb = (peak_kb(server) - before) / 1024
    return Row("MB of growth for a refused reply", [grown_mb, 50], 1.25, "budget")


def bound(setup: Setup) -> Iterator[Row]:
    """a primary and a replica in cgroups of the manual's size: wide requests, a frozen disk, restarts. Needs root"""
    yield from (play(setup, case, maxmemory_mb, is_group=False) for case, maxmemory_mb in CASES)
    yield frozen_disk(setup)
    yield refused_reply(setup)


def bound_group(setup: Setup) -> Iterator[Row]:
    """the same loads against a group of three. Needs root"""
    yield from (play(setup, case, maxmemory_mb, is_group=True) for case, maxmemory_mb in CASES)


def bound_extremes(setup: Setup) -> Iterator[Row]:
    """extreme arguments against a primary and a replica in such cgroups. SEAWALL_SEED draws others. Needs root"""
    yield play(setup, extremes, 256, is_group=False)


def bound_group_extremes(setup: Setup) -> Iterator[Row]:
    """the same against a group of three. Needs root"""
    yield play(setup, extremes, 256, is_group=True)
