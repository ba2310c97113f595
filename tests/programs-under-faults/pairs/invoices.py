"""Runs a worker of Celery, and sends it tasks from a second process once it is ready.

The worker ends after an error for its blocking read, and is started again, as a supervisor would do it.
"""

import os
from multiprocessing import Event, Process

from celery import Celery
from celery.signals import worker_ready
from service import KEEPALIVE, TIMEOUT_S, repeat

app = Celery("invoices", broker=os.environ["REDIS_URL"])
app.conf.update(
    broker_connection_retry_on_startup=True,
    broker_transport_options={"socket_timeout": 3 * TIMEOUT_S, "socket_connect_timeout": TIMEOUT_S, **KEEPALIVE},
    worker_redirect_stdouts=False,
)
is_ready = Event()


@worker_ready.connect
def begin(**_: object) -> None:
    is_ready.set()


@app.task
def send_invoice(number: int) -> None:
    print(f"invoice {number} is sent", flush=True)


def produce() -> None:
    is_ready.wait()
    repeat(0.4, send_invoice.delay)


Process(target=produce, daemon=True).start()
while True:
    worker = Process(target=app.worker_main, args=(["--quiet", "worker", "--concurrency=1"],))
    worker.start()
    worker.join()
