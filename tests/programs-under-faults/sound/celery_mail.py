"""Sends tasks to a worker of Celery in a second process, through Sentinel. A task may run twice."""

import os
import time
from itertools import count
from multiprocessing import Process

from celery import Celery
from kombu.exceptions import OperationalError
from redis.exceptions import RedisError
from service import KEEPALIVE, TIMEOUTS, log, sentinel_addresses

app = Celery("mail", broker=";".join(f"sentinel://{host}:{port}" for host, port in sentinel_addresses()))
app.conf.update(
    broker_transport_options={
        "master_name": os.environ["REDIS_MASTER_NAME"],
        "sentinel_kwargs": TIMEOUTS,
        **TIMEOUTS,
        # The worker waits for BRPOP in its event loop, where no socket timeout applies.
        **KEEPALIVE,
    },
    broker_connection_max_retries=None,
    task_acks_late=True,
    worker_enable_remote_control=False,
    worker_hijack_root_logger=False,
    worker_redirect_stdouts=False,
)


@app.task
def welcome(customer: int) -> int:
    return customer


def produce() -> None:
    for customer in count():
        try:
            welcome.delay(customer)
        except (OperationalError, RedisError, AttributeError) as error:
            # If the connection breaks while the queue is declared, the error is an AttributeError.
            log.warning("%s", error)
        time.sleep(0.4)


if __name__ == "__main__":
    arguments = ["--quiet", "worker", "--concurrency=1", "--without-mingle", "--without-gossip", "--without-heartbeat"]
    Process(target=app.worker_main, name="worker", args=(arguments,)).start()
    produce()
