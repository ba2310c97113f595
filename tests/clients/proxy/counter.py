"""The workloads of ci/lib/proxy/workloads.py with redis-py: `counter.py NAME HOST PORT once|retry`."""

import os
import sys
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

import redis  # type: ignore[import-not-found]
from redis.backoff import ConstantBackoff  # type: ignore[import-not-found]
from redis.retry import Retry  # type: ignore[import-not-found]

NAME, HOST, PORT, MODE = sys.argv[1:]
PAUSE_S = 0.01
SCRIPT = "return redis.call('INCR', KEYS[1])"
Step = Callable[[], Iterable[object]]
stop = threading.Event()


class OnlyOnce(redis.Connection):  # type: ignore[misc]
    """A pool replaces a closed connection silently, and has no option against that."""

    has_connected = False

    def _connect(self) -> Any:
        if self.has_connected:
            raise OSError("the connection was closed")
        self.has_connected = True
        return super()._connect()


def connect() -> Any:
    options = {"host": HOST, "port": int(PORT), "db": 5, "username": "app", "password": "secret", "client_name": NAME}
    kind, retries = (OnlyOnce, 0) if MODE == "once" else (redis.Connection, 100)
    retry = Retry(ConstantBackoff(0.05), retries)
    pool = redis.ConnectionPool(connection_class=kind, retry=retry, socket_timeout=None, decode_responses=True, **options)
    return redis.Redis(connection_pool=pool)


def report(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


def incr(client: Any, _: Callable[[], int]) -> Step:
    return lambda: [client.incr(f"{NAME}:incr")]


def pipeline(client: Any, _: Callable[[], int]) -> Step:
    key = f"{NAME}:pipeline"
    return lambda: [it or 0 for it in client.pipeline(transaction=False).get(key).incr(key).get(key).incr(key).get(key).execute()]


def transaction(client: Any, _: Callable[[], int]) -> Step:
    key = f"{NAME}:transaction"
    return lambda: client.pipeline().incr(key).incr(key).execute()


def script(client: Any, _: Callable[[], int]) -> Step:
    digest = client.script_load(SCRIPT)
    return lambda: [client.evalsha(digest, 1, f"{NAME}:script")]


def session(client: Any, _: Callable[[], int]) -> Step:
    return lambda: [client.acl_whoami(), client.client_getname()]


def push(client: Any, number: Callable[[], int]) -> Step:
    return lambda: [number()] if client.rpush(f"{NAME}:queue", number()) else []


def pop(client: Any, _: Callable[[], int]) -> Step:
    return lambda: client.blpop(f"{NAME}:queue", 0)[1:]


def publish(client: Any, number: Callable[[], int]) -> Step:
    def step() -> list[int]:
        client.publish(f"{NAME}:channel", number())
        return [number()]

    return step


def subscribe(client: Any, _: Callable[[], int]) -> Step:
    subscriber = client.pubsub()
    subscriber.subscribe(f"{NAME}:channel")
    messages = subscriber.listen()
    next(messages)
    subscribed.set()
    return lambda: [next(it["data"] for it in messages if it["type"] == "message")]


def repeat(prepare: Callable[[Any, Callable[[], int]], Step]) -> None:
    """After an error the workload is prepared again, which loads its script."""
    client, step, number, is_reader = connect(), None, 1, prepare in (pop, subscribe)
    while is_reader or not stop.wait(PAUSE_S):
        try:
            step = step or prepare(client, lambda: number)  # noqa: B023
            report(prepare.__name__, *step())
            number += 1
        except (redis.RedisError, OSError) as error:
            report(prepare.__name__, "error", repr(error))
            step = None
            time.sleep(10 * PAUSE_S)
    report(prepare.__name__, "done")


subscribed = threading.Event()
for workload in (subscribe, pop, incr, pipeline, transaction, script, session, push, publish):
    threading.Thread(target=repeat, args=(workload,), daemon=True).start()
    subscribed.wait()
sys.stdin.read()
stop.set()
threading.Event().wait()
