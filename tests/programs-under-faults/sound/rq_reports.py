"""Queues jobs for a worker of rq, which forks a process for each. All use one address.

A worker of rq ends after most errors of Redis, and expects a process manager to start it again. The first process does that.
"""

import time
from multiprocessing import Process

from rq import Queue, Worker
from service import KEEPALIVE, forever, log, through_url


class PromptWorker(Worker):
    def unsubscribe(self) -> None:
        """After an error, a worker would wait up to 60 s for its subscriber's thread. That ends with the process anyway."""


def work() -> None:
    # The worker raises its socket timeout to 415 s, so only a keepalive frees it from a silent server.
    PromptWorker(["reports"], connection=through_url(**KEEPALIVE)).work(logging_level="WARNING")


def produce() -> None:
    client = through_url()
    queue = Queue("reports", connection=client)
    forever(client, 0.5, lambda number: queue.enqueue("math.factorial", number, result_ttl=60))


if __name__ == "__main__":
    Process(target=produce, name="producer", daemon=True).start()
    while True:
        worker = Process(target=work, name="worker")
        worker.start()
        worker.join()
        log.warning("the worker has ended with status %s", worker.exitcode)
        time.sleep(1)
