"""A server under measurement: its keys, its request counters, and the CPU time of its threads."""
import collections, contextlib, os, re, shutil, time

from lib import servers, waiting
from lib.waiting import Failed

# CPU seconds of a thread, and the number of times that it was put on a core.
ThreadUsage = collections.namedtuple("ThreadUsage", "cpu switches", defaults=(0, 0))
# If one of these INFO fields grows, some requests did not do the work that is being measured.
FAILURE_COUNTERS = ["total_error_replies", "rejected_connections", "keyspace_misses"]
# The share of a core above which a thread counts as busy.
BUSY = 0.05


def key(number):
    """The name that redis-benchmark gives a key."""
    return b"key:%012d" % number


class MeasuredServer(servers.Server):
    """Leaving its `with` block kills the process and removes its data, but keeps the log."""

    def __init__(self, name, threads, home, options):
        words = ["--io-threads", str(threads), *options.server_options]
        words += ["--requirepass", *options.auth] if options.auth else []
        machine = servers.Machine(options.bind) if options.bind else servers.HERE
        self.process, self.home = None, home
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            super().__init__(name, options.servers[name], home, *words, auth=options.auth, machine=machine)
            on_failure.pop_all()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process:
            self.kill()
        shutil.rmtree(self.home, ignore_errors=True)

    def fill(self, keys, size):
        """Creates all keys, so that every GET is a hit and no SET grows the table."""
        value, step = b"x" * size, max(1, 100_000 // (size + 100))
        for first in range(0, keys, step):
            self.call("MSET", *(word for n in range(first, min(first + step, keys)) for word in (key(n), value)))
        waiting.wait_for("no AOF rewrite runs", lambda: not self.number("aof_rewrite_in_progress"), 300, 0.1)

    def thread_usage(self):
        """A ThreadUsage for each thread ID. Threads that have exited and forked children are not included."""
        tasks, usage = f"/proc/{self.process.pid}/task", {}
        for tid in os.listdir(tasks):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"{tasks}/{tid}/schedstat") as file:
                nanoseconds, _, switches = map(int, file.read().split())
                usage[int(tid)] = ThreadUsage(nanoseconds / 1e9, switches)
        if self.process.pid not in usage:
            raise Failed(f"{tasks} has no schedstat for the main thread")
        return usage


def requests_in(info):
    calls = (re.match(r"calls=(\d+)", info.get(f"cmdstat_{command}", "calls=0")) for command in ("get", "set"))
    return sum(int(match[1]) for match in calls)


class Interval:
    """Measures a server's work during a `with` block. Raises Failed if a request failed in that time."""

    def __init__(self, server):
        self.server = server

    def __enter__(self):
        self.info = self.server.info()
        self.counted, self.usage, self.began = time.monotonic(), self.server.thread_usage(), time.monotonic()
        return self

    def __exit__(self, failure, *_):
        if not failure:
            # Both INFO requests lie outside the CPU interval, because they would show in an idle server's figures.
            self.measure_cpu()
            self.measure_requests()

    def measure_cpu(self):
        usage, seconds = self.server.thread_usage(), time.monotonic() - self.began
        before = collections.defaultdict(ThreadUsage, self.usage)
        # CPU time is kept in cores: seconds of CPU time per second.
        self.cores = {tid: (now.cpu - before[tid].cpu) / seconds for tid, now in usage.items()}
        self.main_cores, self.all_cores = self.cores[self.server.process.pid], sum(self.cores.values())
        self.switches_per_s = sum(now.switches - before[tid].switches for tid, now in usage.items()) / seconds

    def measure_requests(self):
        info = self.server.info()
        self.rate = (requests_in(info) - requests_in(self.info)) / (time.monotonic() - self.counted)
        for field in FAILURE_COUNTERS:
            if info.get(field) != self.info.get(field):
                raise Failed(f"{field} grew from {self.info.get(field)} to {info.get(field)}")

    def busy_threads(self):
        return sum(share > BUSY for share in self.cores.values())

    def request_figures(self):
        if not self.rate:
            raise Failed("the server counted no requests")
        return {"requests_per_s": self.rate, "main_cpu_us": self.main_cores / self.rate * 1e6,
            "all_cpu_us": self.all_cores / self.rate * 1e6}
