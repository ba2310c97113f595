"""Instructions that a server runs for a request outside the kernel, counted by callgrind."""

import os
import random
import re
import shlex
import shutil
import subprocess
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lib.performance.figures import Setup, Table, transposed, with_mean
from lib.resp import Connection, Refused, encode
from lib.servers import Server
from lib.topologies.site import temporary_site
from lib.waiting import Failed

KEYS = 100_000
REQUESTS = 32_000
PIPELINE = 64
VALUE = "v" * 32
IDLE_S = 3
SCRIPT = """\
local calls = redis.call('INCR', KEYS[1])
if calls == 1 then redis.call('EXPIRE', KEYS[1], 600) end
return calls"""
# They run in this order, and some read what an earlier one has written.
TESTS = {
    "GET": "GET {key}",
    "SET": "SET {key} {value}",
    "SET with a TTL": "SET {key} {value} EX 600",
    "MGET of 10": "MGET" + " {key}" * 10,
    "INCR": "INCR n{key}",
    "LPUSH": "LPUSH list {value}",
    "RPOP": "RPOP list",
    "HSET": "HSET hash:{hash} field{field} {value}",
    "HGETALL": "HGETALL hash:{hash}",
    "SADD": "SADD set {key}",
    "ZADD": "ZADD scores {score} {key}",
    "ZRANGE of 10": "ZRANGE scores {ranks} WITHSCORES",
    "XADD": "XADD stream * kind login user {key}",
    "EVALSHA": "EVALSHA {sha} 1 s{key}",
}


class Draw:
    """Fills the placeholders of a test, each with a new random choice. Collections shrink with the scale."""

    def __init__(self, setup: Setup, sha: str) -> None:
        self.chance, self.setup, self.sha = random.Random(1), setup, sha

    def __getitem__(self, placeholder: str) -> object:
        below, scaled = self.chance.randrange, self.setup.scaled
        if placeholder == "key":
            return key(below(scaled(KEYS)))
        if placeholder == "ranks":
            first = below(scaled(20_000))
            return f"{first} {first + 9}"
        limits = {"hash": scaled(4000), "field": 8, "score": 1_000_000}
        return below(limits[placeholder]) if placeholder in limits else {"value": VALUE, "sha": self.sha}[placeholder]

    def pipeline(self, test: str) -> bytes:
        return b"".join(encode(test.format_map(self).split()) for _ in range(PIPELINE))


class Counted(Server):
    """A server under callgrind."""

    START_TIMEOUT_S = 300

    def __init__(self, name: str, command: str, folder: Path, *options: str) -> None:
        self.counts = folder / "counts"
        valgrind = ["valgrind", "--tool=callgrind", "--trace-children=yes", f"--callgrind-out-file={self.counts}"]
        # Periodic work is rare then. What is left of it is measured and subtracted.
        super().__init__(name, f"{shlex.join(valgrind)} {command}", str(folder / "server"), "--hz", "1", *options)

    def count(self, connection: Connection, pipelines: Sequence[bytes], sleep_s: float = 0, depth: int = PIPELINE) -> tuple[int, float]:
        """The instructions and the seconds that it takes to serve the pipelines of `depth` requests, and to sleep."""
        self.tell_callgrind("zero")
        start = time.monotonic()
        for pipeline in pipelines:
            if errors := [reply for reply in connection.exchange(pipeline, depth) if isinstance(reply, Refused)]:
                raise errors[0]
        time.sleep(sleep_s)
        self.tell_callgrind("dump")
        seconds = time.monotonic() - start
        newest = max(self.counts.parent.glob("counts.*"), key=lambda file: int(file.suffix[1:]))
        return int(re.findall(rb"^(?:summary|totals): (\d+)", newest.read_bytes(), re.MULTILINE)[0]), seconds

    def count_idle(self, connection: Connection, seconds: float = IDLE_S) -> None:
        """Notes the rate of the periodic work, which `per_request` subtracts."""
        instructions, elapsed_s = self.count(connection, [], seconds)
        self.idle_per_s = instructions / elapsed_s

    def per_request(self, connection: Connection, pipelines: Sequence[bytes], sleep_s: float = 0, depth: int = PIPELINE) -> float:
        busy, busy_s = self.count(connection, pipelines, sleep_s, depth)
        return (busy - self.idle_per_s * busy_s) / (len(pipelines) * depth)

    def tell_callgrind(self, order: str) -> None:
        subprocess.run(["vgdb", f"--pid={self.process.pid}", order], capture_output=True, check=True, timeout=120)


@contextmanager
def counted(command: str, *options: str) -> Iterator[Counted]:
    with temporary_site(command) as site:
        server = Counted("the counted server", command, site.home, *options)
        site.stack.callback(server.kill)
        yield server


def key(number: int) -> str:
    return f"key:{number:012}"


def measure(setup: Setup) -> list[Table]:
    """Counts depend little on the machine's other work, so as many servers are measured at once as there are cores."""
    if not shutil.which("valgrind"):
        raise Failed("valgrind is not installed")
    # The servers are killed first, which ends the threads.
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool, ExitStack() as stack:
        runs = {}
        for name, command in setup.commands.items():
            runs[name] = pool.submit(count_all, stack.enter_context(counted(command)), setup)
        rows = transposed({name: run.result() for name, run in runs.items()})
    return [setup.comparison("instructions", with_mean(rows))]


def count_all(server: Counted, setup: Setup) -> dict[str, float]:
    connection, keys = server.connect(), range(setup.scaled(KEYS))
    for first in keys[::1000]:
        connection.call("MSET", *(word for number in keys[first : first + 1000] for word in (key(number), VALUE)))
    draw = Draw(setup, connection.call("SCRIPT", "LOAD", SCRIPT).decode())
    server.count_idle(connection)
    pipelines = range(setup.scaled(REQUESTS // PIPELINE, least=20))
    return {title: server.per_request(connection, [draw.pipeline(test) for _ in pipelines]) for title, test in TESTS.items()}
