"""A producer or a worker of Celery with default settings: `celery_jobs.py produce|work HOST PORT`. See ci/lib/proxy/queues.py."""

import os
import sys
import warnings

from celery import Celery  # type: ignore[import-not-found]

ROLE, HOST, PORT = sys.argv[1:]
# The producer waits for the results of this many tasks at a time.
WINDOW = 50
# The check needs root for its network, and counts every other warning as a failure.
warnings.filterwarnings("ignore", "You're running the worker with superuser privileges")
app = Celery("jobs", broker=f"redis://{HOST}:{PORT}/1", backend=f"redis://{HOST}:{PORT}/2")
app.conf.worker_redirect_stdouts = False


def work(number: int) -> int:
    os.write(1, f"done {number}\n".encode())
    return number


task = app.task(name="work")(work)


def produce() -> None:
    """A job counts as accepted when its result has arrived, which Celery sends to a subscriber."""
    results = {}
    for number in map(int, sys.stdin):
        results[number] = task.delay(number)
        if number % WINDOW == 0:
            for sent, result in results.items():
                print("accepted" if result.get(timeout=60) == sent else "error: a wrong result of", sent, flush=True)
            results.clear()


if ROLE == "produce":
    produce()
else:
    app.worker_main(["--quiet", "worker", "--pool=solo", "--loglevel=warning"])
