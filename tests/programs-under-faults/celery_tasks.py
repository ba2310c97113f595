"""Starts a worker of Celery, sends it 20 tasks, and waits for their results."""

import os
import time
from multiprocessing import Process

from celery import Celery

app = Celery("mail", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
app.conf.worker_redirect_stdouts = False


@app.task
def welcome(number: int) -> None:
    print(f"task {number} is done", flush=True)


def send_tasks() -> None:
    results = []
    for number in range(20):
        results.append(welcome.delay(number))
        time.sleep(0.05)
    for result in results:
        result.get(timeout=15)


if __name__ == "__main__":
    worker = Process(target=app.worker_main, args=(["--quiet", "worker", "--pool=solo", "--without-mingle"],))
    worker.start()
    try:
        send_tasks()
    finally:
        worker.terminate()
        worker.join()
