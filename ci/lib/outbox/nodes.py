"""The three nodes of the harness, as a program under `ci/jepsen --beside` reaches them."""

from contextlib import closing, suppress
from typing import Any

from lib.resp import Connection, Refused
from lib.waiting import wait_for

HOSTS = ["10.77.0.1", "10.77.0.2", "10.77.0.3"]
PORT, SENTINEL_PORT = 6379, 26379
GROUP = "mymaster"


def primary() -> str:
    """The host that two sentinels name, since one that is cut off keeps naming the old primary."""
    named = []
    for host in HOSTS:
        with suppress(OSError, Refused), closing(Connection(SENTINEL_PORT, 0.3, host=host)) as sentinel:
            address = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP)
            if address and address in named:
                return str(address[0].decode())
            named.append(address)
    raise ConnectionError("the sentinels agree on no primary")


def call(*words: object) -> Any:
    """Sends a request to the primary until it succeeds, so repeating it must do no harm."""
    replies = []

    def attempt() -> bool:
        with closing(Connection(PORT, 10, host=primary())) as server:
            replies.append(server.call(*words))
        return True

    wait_for(f"the primary answers {words[0]}", attempt, pause=0.2)
    return replies[-1]
