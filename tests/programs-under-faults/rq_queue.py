"""Queues 20 jobs with rq, and then works until the queue is empty."""

import time

from deployment import connect
from rq import Queue, SimpleWorker

client = connect()
queue = Queue("mail", connection=client)
for number in range(20):
    queue.enqueue("builtins.print", f"job {number} is done")
    time.sleep(0.02)
SimpleWorker([queue], connection=client).work(burst=True, logging_level="WARNING")
