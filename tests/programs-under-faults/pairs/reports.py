"""Queues jobs with rq, and works on them. A worker that quits is replaced, as a supervisor would do it."""

import os
import signal
from threading import Thread

from redis import Redis
from rq import Queue, SimpleWorker
from service import KEEPALIVE, TIMEOUT_S, repeat

# A worker waits for a job for 15 s less than its time to live.
WAIT_S = 2
WORKER_TTL_S = 15 + WAIT_S


class Worker(SimpleWorker):
    def request_stop(self, *_: object) -> None:
        """A signal ends the whole service, and not only its present worker."""
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTERM)


def queue(timeout_s: int) -> Queue:
    url = os.environ["REDIS_URL"]
    return Queue("reports", connection=Redis.from_url(url, socket_timeout=timeout_s, socket_connect_timeout=TIMEOUT_S, **KEEPALIVE))


def produce() -> None:
    reports = queue(TIMEOUT_S)
    repeat(0.5, lambda number: reports.enqueue("builtins.print", f"report {number} is done", result_ttl=0))


def work(_: int) -> None:
    reports = queue(WAIT_S + TIMEOUT_S)
    Worker([reports], connection=reports.connection, default_worker_ttl=WORKER_TTL_S).work(logging_level="WARNING")


Thread(target=produce, daemon=True).start()
repeat(1, work)
