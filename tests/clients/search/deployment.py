"""What `ci/search programs` gives a program. Its arguments are a server's port, or the sentinel ports of a group."""

import sys
from types import ModuleType

import redis
import redis.asyncio
from redis.backoff import ConstantBackoff

ADDRESSES = [("127.0.0.1", int(port)) for port in sys.argv[1:]]


def connect(library: ModuleType = redis, **options: object) -> redis.Redis | redis.asyncio.Redis:
    if len(ADDRESSES) == 1:
        return library.Redis(host=ADDRESSES[0][0], port=ADDRESSES[0][1], **options)
    retry = library.retry.Retry(ConstantBackoff(0.2), 150)
    return library.Sentinel(ADDRESSES).master_for("main", retry=retry, retry_on_error=[redis.ConnectionError], **options)


def lose_primary() -> None:
    """Returns when a group's primary has been killed, without waiting for the election. A single server stays up."""
    print("kill the primary", flush=True)
    sys.stdin.readline()


def expect(found: object, wanted: object) -> None:
    assert found == wanted, f"{found!r} instead of {wanted!r}"
