"""CPU time for a request from redis-benchmark, and memory for a key."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass

from lib import usage
from lib.benchmarks import memory
from lib.commands import run
from lib.performance.figures import Setup, Table, with_mean
from lib.servers import Server
from lib.topologies.site import Launch, Site, temporary_site
from lib.waiting import wait_for

KEYS = 1_000_000
CLIENTS = 50
# The machine's speed drifts. In short turns, all servers meet the same drift.
TURNS = 4
IN_CLUSTER = " --cluster-enabled yes"


@dataclass(frozen=True)
class Test:
    # The name for redis-benchmark's -t.
    name: str
    requests: int
    pipeline: int
    # A test that writes the data for this one.
    before: "Test | None" = None


FILL = Test("set", KEYS, 64)
SINGLE = {"GET": Test("get", 200_000, 1, FILL), "SET": Test("set", 200_000, 1)}
PIPELINED = {
    "GET (16)": Test("get", 2_000_000, 16, FILL),
    "SET (16)": Test("set", 2_000_000, 16),
    "GET (64)": Test("get", 3_000_000, 64, FILL),
    "SET (64)": Test("set", 3_000_000, 64),
    "INCR (64)": Test("incr", 3_000_000, 64, FILL),
    "MSET of 10 (16)": Test("mset", 300_000, 16),
    "LPUSH (64)": Test("lpush", 2_000_000, 64),
    "LPOP (64)": Test("lpop", 2_000_000, 64, Test("lpush", 2_000_000, 64)),
    # redis-benchmark pushes an element for each LRANGE first.
    "LPUSH and LRANGE of 100 (16)": Test("lrange_100", 200_000, 16),
    "SADD (64)": Test("sadd", 2_000_000, 64),
    "SPOP (64)": Test("spop", 2_000_000, 64, Test("sadd", 2_000_000, 64)),
    "HSET (64)": Test("hset", 2_000_000, 64),
    "ZADD (64)": Test("zadd", 1_000_000, 64),
}


def measure(setup: Setup) -> list[Table]:
    single, pipelined = ({title: cpu_us(setup, setup.commands, test) for title, test in tests.items()} for tests in (SINGLE, PIPELINED))
    return [setup.comparison("µs, one at a time", single), setup.comparison("µs, in a pipeline", with_mean(pipelined))]


def measure_in_cluster(setup: Setup) -> list[Table]:
    commands = {title: command + IN_CLUSTER for title, command in setup.commands.items()}
    commands["Seawall without a cluster"] = setup.first_build
    return [setup.comparison("µs", {title: cpu_us(setup, commands, PIPELINED[title]) for title in ("GET (64)", "SET (64)")})]


def measure_memory(setup: Setup) -> list[Table]:
    def request(number: int) -> list[str]:
        return ["SET", f"k{number:09}", f"{number:032}"]

    resident = {title: memory.measure(command, request, setup.scaled(KEYS))[1] for title, command in setup.commands.items()}
    return [setup.comparison("bytes", {"a key of 10 bytes with a value of 32": resident})]


def cpu_us(setup: Setup, commands: Mapping[str, str], test: Test) -> dict[str, float]:
    """Each test has new servers."""
    requests = setup.scaled(test.requests // TURNS, least=CLIENTS * test.pipeline)
    with running(commands) as servers:
        if test.before:
            for server in servers:
                send(setup, server, test.before, setup.scaled(test.before.requests))
        turns = [[send(setup, server, test, requests) for server in servers] for _ in range(TURNS)]
    return {title: sum(seconds) / (requests * TURNS) * 1e6 for title, *seconds in zip(commands, *turns, strict=True)}


@contextmanager
def running(commands: Mapping[str, str], is_pinned: bool = True) -> Iterator[list[Server]]:
    """A server for each title. A pinned server keeps to one core, and leaves the other to its load."""
    core = usage.two_cores()[0] if is_pinned else None
    with temporary_site("") as site:
        yield [start(site.within(str(number)), title, command, core) for number, (title, command) in enumerate(commands.items())]


def start(site: Site, title: str, command: str, core: int | None) -> Server:
    # A title may have characters that the name of a directory cannot have.
    server = site.start("server", launch=Launch(command=command, core=core))
    server.name = title
    if command.endswith(IN_CLUSTER):
        server.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_for(f"{title} serves its slots", lambda: b"cluster_state:ok" in server.call("CLUSTER", "INFO"))
    return server


def send(setup: Setup, server: Server, test: Test, requests: int) -> float:
    """Returns the server's CPU seconds. Strings have 32 bytes, and elements redis-benchmark's default of 3."""
    words = ["taskset", "-c", usage.two_cores()[1], "redis-benchmark", "-p", server.port, "--csv", "-c", CLIENTS]
    words += ["-r", setup.scaled(KEYS), "-n", requests, "-P", test.pipeline, "-t", test.name, "-d", 32 if test.name == "set" else 3]
    before = usage.cpu_s(server.process.pid)
    # It exits with status 1 at the first error reply.
    run(*words)
    return usage.cpu_s(server.process.pid) - before
