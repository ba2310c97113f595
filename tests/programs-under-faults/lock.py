"""Two processes take turns under redis-py's lock: `lock.py ROUNDS SECONDS_OF_WORK`."""

import sys
import time
from concurrent.futures import ProcessPoolExecutor

from deployment import ERRORS, connect, until_done


def work(rounds: int, seconds: float) -> None:
    client = connect()
    for _ in range(rounds):
        lock = client.lock("lock:invoices", timeout=seconds + 3)
        until_done(lock.acquire)
        time.sleep(seconds)
        try:
            lock.release()
        except ERRORS as error:
            print(error)
        time.sleep(0.1)


if __name__ == "__main__":
    with ProcessPoolExecutor(2) as pool:
        for worker in [pool.submit(work, int(sys.argv[1]), float(sys.argv[2])) for _ in range(2)]:
            worker.result()
