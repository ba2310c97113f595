"""A producer or a worker of rq with default settings: `rq_jobs.py produce|work HOST PORT`. See ci/lib/proxy/queues.py."""

import os
import sys

from redis import Redis  # type: ignore[import-not-found]
from rq import Queue, SimpleWorker  # type: ignore[import-not-found]

ROLE, HOST, PORT = sys.argv[1:]
connection = Redis(HOST, int(PORT))
queue = Queue(connection=connection)

if ROLE == "produce":
    for number in map(int, sys.stdin):
        queue.enqueue(os.write, 1, f"done {number}\n".encode())
        print("accepted", number, flush=True)
else:
    SimpleWorker([queue], connection=connection).work(logging_level="WARNING")
