"""The parts that measure. Each call is one round, with new servers."""

import random
import shlex
import signal
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp

from lib.checks import require
from lib.flex.load import (
    GET,
    MB,
    SET,
    VALUE_BYTES,
    Exchange,
    Workload,
    compiled,
    request,
)
from lib.flex.peers import Kvrocks, Memcached, measure_disk, uncached
from lib.flex.setup import (
    Seawall,
    Setup,
    cpu_us,
    drop_pages,
    seconds_of,
    settle,
    temporary,
)
from lib.performance.instructions import PIPELINE, counted, key
from lib.performance.rows import Row
from lib.resp import encode
from lib.servers import Server, in_step

CLIENTS = 32
HOT_KEYS = 1024
NEW_HASH = Exchange(request("HSET", "@", "value", "#"), ":1\r\n")
NEW_FIELD = Exchange(request("HSET", "@", "seen", "1"), ":1\r\n")
HAS_FIELD = Exchange(request("HEXISTS", "@", "seen"), ":1\r\n")


def hot(setup: Setup) -> Iterator[Row]:
    """instructions for GET and SET of hot keys, with and without flex"""
    ours, plain = (count_instructions(setup, enabled) for enabled in ("yes", "no"))
    for command in ours:
        yield Row(f"instructions for a hot {command}", [ours[command], plain[command]], 1.3, "a server without flex")


def count_instructions(setup: Setup, enabled: str) -> dict[str, float]:
    chance, counts = random.Random(1), {}
    program = f"{setup.program} --maxmemory 1gb --enable-flex {enabled}"
    with counted(program, "--dir", mkdtemp(dir=setup.home)) as server:
        setup.send(server, Workload(SET, HOT_KEYS))
        connection = server.connect()
        server.count_idle(connection)
        for command, rest in (("GET", []), ("SET", [chance.randbytes(VALUE_BYTES)])):
            requests = [encode([command, key(chance.randrange(HOT_KEYS)), *rest]) for _ in range(200 * PIPELINE)]
            pipelines = [b"".join(requests[at : at + PIPELINE]) for at in range(0, len(requests), PIPELINE)]
            counts[command] = server.per_request(connection, pipelines)
    return counts


def cold(setup: Setup) -> Iterator[Row]:
    """CPU time of SET and cold GET, memory of a cold key, and the rate of one pipeline"""
    ours = seawall_costs(setup)
    disk = measure_disk(setup).reads_per_second if "fio" in setup.peers else None
    memcached = memcached_costs(setup) if "memcached" in setup.peers else {}
    kvrocks = kvrocks_get_us(setup) if "kvrocks" in setup.peers else None
    yield Row("bytes of memory for a cold key", present(ours["key"], memcached.get("key")), 0.55, "memcached")
    yield Row("CPU µs for a cold GET", present(ours["get"], memcached.get("get")), 0.6, "memcached")
    yield Row("CPU µs for a cold GET", present(ours["get"], kvrocks), 0.35, "Kvrocks")
    yield Row("cold GETs a second from one pipeline", present(ours["rate"], disk), 0.5, "fio", is_minimum=True)
    yield Row("CPU µs for a SET while filling", present(ours["set"], memcached.get("set")), 0.7, "memcached")


def present(*figures: float | None) -> list[float]:
    """A program that is left out has no figure."""
    return [figure for figure in figures if figure is not None]


def scattered(setup: Setup, exchange: Exchange) -> Workload:
    """No key is asked for twice, so none has become hot."""
    return Workload(exchange, setup.keys, setup.sample, "shuffled", clients=CLIENTS, depth=1)


def get_us(setup: Setup, server: Server, exchange: Exchange = GET) -> float:
    before = cpu_us(server)
    setup.send(server, scattered(setup, exchange))
    return (cpu_us(server) - before) / len(setup.sample)


def seawall_costs(setup: Setup) -> dict[str, float]:
    requests = len(setup.sample)
    with temporary(setup.flex("cold")) as server:
        empty, before = server.figure("used_memory"), cpu_us(server)
        setup.send(server, Workload(SET, setup.keys))
        used = server.make_cold()
        costs = {"set": (cpu_us(server) - before) / setup.keys, "key": (used - empty) / setup.keys}
        server.expect_keys(setup.keys)
        with server.fetching(requests):
            costs["get"] = get_us(setup, server)
        with server.fetching(requests):
            pipeline = Workload(GET, setup.keys, range(requests, 2 * requests), "shuffled", clients=1)
            costs["rate"] = setup.send(server, pipeline).per_second
    return costs


def memcached_costs(setup: Setup) -> dict[str, float]:
    with temporary(Memcached(setup)) as server:
        before = cpu_us(server)
        server.fill()
        costs = {"set": (cpu_us(server) - before) / setup.keys}
        settle(server)
        costs["key"] = server.cold_key_bytes()
        with uncached(server):
            costs["get"] = get_us(setup, server, server.GET)
        require(server.stats()["get_extstore"] >= 0.95 * len(setup.sample), "memcached has answered from memory")
    return costs


def kvrocks_get_us(setup: Setup) -> float:
    with temporary(Kvrocks(setup)) as server:
        setup.send(server, Workload(SET, setup.keys))
        settle(server)
        with uncached(server):
            return get_us(setup, server)


def slow_disk(setup: Setup) -> Iterator[Row]:
    """the latency of hot GETs while each read of the file takes 10 ms"""
    library = compiled("slow_reads", setup.home, "-shared", "-fPIC")
    slowed = replace(setup, program=f"env LD_PRELOAD={shlex.quote(str(library))} {setup.program}", keys=100_000)
    # Without the pause, nearly all requests would fall between two stalls.
    hot_gets = Workload(GET, HOT_KEYS, range(10_000), clients=1, depth=1, pause_us=200)
    cold_gets = Workload(GET, slowed.keys, range(HOT_KEYS, slowed.keys), clients=CLIENTS, depth=1)
    with temporary(slowed.flex("slow-disk", "--maxmemory", "32mb")) as server:
        setup.send(server, Workload(SET, slowed.keys))
        server.make_cold()
        setup.send(server, Workload(SET, HOT_KEYS))
        alone = setup.send(server, hot_gets).p99_us
        with setup.send.running(server, cold_gets) as readers:
            server.wait_until("reads cold values", lambda: server.figure("flex_reads") > CLIENTS, 30)
            beside = setup.send(server, hot_gets).p99_us
            require(readers.poll() is None, "the cold GETs have ended before the hot ones")
        require(server.figure("flex_read_p50_usec") > 9000, "reads were not slowed: the program must be linked dynamically")
    yield Row("p99 µs of hot GETs beside slow reads", [beside, alone], 1.5, "no slow reads")


def wear(setup: Setup) -> Iterator[Row]:
    """the bytes that are written, and the size of the file"""
    keys, data_mb = setup.keys, setup.data_bytes / MB
    with temporary(setup.flex("wear")) as server:

        def written_mb(load: Workload) -> float:
            before = settle(server)
            setup.send(server, load)
            return (settle(server) - before) / MB

        setup.send(server, Workload(SET, keys))
        server.make_cold()
        filling = settle(server) / MB
        require(filling >= 0.9 * data_mb, "the kernel does not count the writes to this file system: choose another --dir")
        yield Row("MB written while filling", [filling, data_mb], 1.1, "the data")
        # Compaction begins only during this pass.
        setup.send(server, Workload(SET, keys, order="random"))
        overwriting = written_mb(Workload(SET, keys, range(keys, 2 * keys), "random"))
        yield Row("MB written while overwriting", [overwriting, data_mb], 2.0, "the data")
        file_mb = Path(server.home, "values.flex").stat().st_blocks * 512 / MB
        yield Row("MB of the file, less 64", [file_mb - 64, data_mb], 1.6, "the data")
        yield Row("MB written while reading all once", [written_mb(Workload(GET, keys, order="shuffled")), data_mb], 0.1, "the data")


def restart(setup: Setup) -> Iterator[Row]:
    """the duration of a save and of a start. The server without flex needs memory for all data"""
    save_s, start_s = save_and_start(setup, setup.flex("restart"))
    other_save_s = other_start_s = None
    if "fio" in setup.peers:
        disk = measure_disk(setup)
        plain_save_s, plain_start_s = save_and_start(setup, setup.plain("plain"))
        other_save_s, other_start_s = plain_save_s + disk.read_s, plain_start_s + disk.write_s
    yield Row("seconds for a save", present(save_s, other_save_s), 1.5, "a server without flex, plus fio's read")
    yield Row("seconds for a start", present(start_s, other_start_s), 1.5, "a server without flex, plus fio's write")


def save_and_start(setup: Setup, server: Seawall) -> tuple[float, float]:
    with temporary(server):
        setup.send(server, Workload(SET, setup.keys))
        save_s = seconds_of(server.save)
        server.kill()
        drop_pages(server)
        start_s = seconds_of(server.start)
        server.expect_keys(setup.keys)
    return save_s, start_s


def replica(setup: Setup) -> Iterator[Row]:
    """the rate at which a replica applies HSET to cold keys, and that of its primary"""
    requests, patient = len(setup.sample), ("--repl-timeout", "600")
    with temporary(setup.flex("primary", *patient)) as primary, temporary(setup.flex("replica", *patient)) as follower:
        setup.send(primary, Workload(NEW_HASH, setup.keys))
        follower.copy_from(primary)
        primary.call("PUBLISH", "stream", "has begun")
        in_step(primary, follower)
        primary.make_cold()
        follower.make_cold()
        with primary.fetching(requests), follower.fetching(requests):
            # A replica that runs meanwhile could never be faster than its primary.
            follower.signal(signal.SIGSTOP)
            rate = setup.send(primary, scattered(setup, NEW_FIELD)).per_second
            primary.call("SET", "end", 1)
            follower.signal(signal.SIGCONT)
            seconds = seconds_of(lambda: follower.wait_until("catches up", lambda: follower.call("EXISTS", "end")))
        setup.send(follower, Workload(HAS_FIELD, setup.keys, setup.sample, "shuffled"))
    yield Row("cold HSETs a second at a replica", [requests / seconds, rate], 1.0, "its primary", is_minimum=True)
