"""Two threads hand out equal tokens, singly and in pipelines. Nothing is retried."""

import time
from concurrent.futures import ThreadPoolExecutor

from deployment import ERRORS, connect

client = connect(retries=0)


def refill() -> bool:
    try:
        client.rpush("tokens", "token")
        client.pipeline(transaction=False).rpush("tokens", "token").rpush("tokens", "token").execute()
        client.lpop("tokens")
    except ERRORS as error:
        print(error)
        time.sleep(0.3)
        return False
    time.sleep(0.04)
    return True


def work(rounds: int) -> None:
    while rounds:
        rounds -= refill()


with ThreadPoolExecutor(2) as pool:
    list(pool.map(work, [20, 20]))
