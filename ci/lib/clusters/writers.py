"""Clients that write in the background and record what was acknowledged.

Most append rising numbers to lists. At the end each list must equal its record, which shows lost, doubled and reordered writes.
"""
import collections, contextlib, threading, time

from lib.clusters.data import TAGS
from lib.clusters.nodes import expect, wait_for
from lib.clusters.router import Router
from lib.waiting import Failed

# Seconds between two writes of a client.
PAUSE = 0.005
PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
LIBRARY = f"#!lua name=writers\nredis.register_function('push', function(KEYS, ARGV) {PUSH} end)"


def expect_numbers(key, found, recorded):
    found = [int(number) for number in found]
    if found != recorded:
        seen, wanted = collections.Counter(found), collections.Counter(recorded)
        raise Failed(f"{key} differs from its record: lost {list(wanted - seen)[:10]}, surplus {list(seen - wanted)[:10]}")


class Plain:
    def __init__(self):
        self.record = collections.defaultdict(list)

    def key(self, number):
        return f"{TAGS[number % len(TAGS)]}{type(self).__name__}"

    def requests(self, key, number):
        return [["RPUSH", key, number]]

    def write(self, router, number):
        key = self.key(number)
        router.send(key, *self.requests(key, number))
        self.record[key].append(number)

    def verify(self, router):
        for key, numbers in self.record.items():
            expect_numbers(key, router.call("LRANGE", key, 0, -1), numbers)


class Transaction(Plain):
    def requests(self, key, number):
        return [["MULTI"], ["RPUSH", key, number], ["INCR", f"{key}:count"], ["EXEC"]]

    def verify(self, router):
        super().verify(router)
        for key, numbers in self.record.items():
            expect(f"{key}:count", router.call("GET", f"{key}:count"), b"%d" % len(numbers))


class Script(Plain):
    def requests(self, key, number):
        return [["EVAL", PUSH, 1, key, number]]


class Function(Plain):
    """Needs LIBRARY on every primary."""

    def requests(self, key, number):
        return [["FCALL", "push", 1, key, number]]


class Expiring(Plain):
    """Its keys expire while writes are paused for a failover, when the replication offset must stand still."""

    def write(self, router, number):
        router.call("SET", f"expiring:{number % 200}", number, "PX", 1 + number % 50)

    def verify(self, router):
        wait_for("all short-lived keys expire", lambda: not any(router.call("EXISTS", f"expiring:{number}") for number in range(200)))


class Producer(Plain):
    def __init__(self, queue):
        super().__init__()
        self.queue = queue

    def key(self, number):
        return self.queue

    def write(self, router, number):
        super().write(router, number)
        # Slower than the consumer, so that the consumer is blocked most of the time.
        time.sleep(2 * PAUSE)

    def verify(self, router):
        """The consumer checks the queue."""


class Consumer:
    def __init__(self, producer):
        self.producer, self.popped = producer, []

    def write(self, router, number):
        if reply := router.call("BLPOP", self.producer.queue, 0.5):
            self.popped.append(reply[1])

    def verify(self, router):
        queue = self.producer.queue
        expect_numbers(queue, self.popped + router.call("LRANGE", queue, 0, -1), self.producer.record[queue])


class Load:
    """Runs each writer in a thread. A lost connection is a failure, so nodes may end only while the load does not run."""

    def __init__(self, cluster, *writers):
        self.cluster, self.counts, self.waits = cluster, dict.fromkeys(writers, 0), dict.fromkeys(writers, 0.0)
        self.errors = []

    def work(self, writer, stop):
        with contextlib.closing(Router(self.cluster)) as router:
            try:
                while not stop.wait(PAUSE):
                    start = time.monotonic()
                    writer.write(router, self.counts[writer])
                    if not stop.is_set():
                        self.waits[writer] = max(self.waits[writer], time.monotonic() - start)
                    self.counts[writer] += 1
            except Exception as e:
                self.errors.append(f"writer {type(writer).__name__}, during {self.cluster.last_step}: {e!r}")

    def raise_errors(self):
        if self.errors:
            raise Failed("; ".join(self.errors))

    def advance(self):
        """Waits until each writer has written to all its keys once more."""
        goals = {writer: count + len(TAGS) for writer, count in self.counts.items()}
        wait_for("all writers make progress", lambda: self.errors or all(self.counts[writer] > goals[writer] for writer in goals))
        self.raise_errors()

    @contextlib.contextmanager
    def running(self):
        stop = threading.Event()
        threads = [threading.Thread(target=self.work, args=(writer, stop), daemon=True) for writer in self.counts]
        for thread in threads:
            thread.start()
        try:
            self.advance()
            yield
            self.advance()
        finally:
            stop.set()
        for thread in threads:
            thread.join()
        self.raise_errors()

    def verify(self):
        self.cluster.step("comparison with the acknowledged writes")
        with contextlib.closing(Router(self.cluster)) as router:
            for writer in self.counts:
                writer.verify(router)

    def summary(self):
        return f"{sum(self.counts.values())} writes, longest wait {max(self.waits.values()) * 1000:.0f} ms"
