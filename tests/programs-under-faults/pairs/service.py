"""What the services for Python share."""

import itertools
import socket
import sys
import time
from collections.abc import Callable

TIMEOUT_S = 1
KEEPALIVE = {
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 2},
}


def log(error: Exception) -> None:
    print(repr(error), file=sys.stderr, flush=True)


def repeat(pause_s: float, work: Callable[[int], object]) -> None:
    """Calls `work` with 0, 1, 2 and so on, and pauses after each call. It logs errors and goes on."""
    for number in itertools.count():
        try:
            work(number)
        except Exception as error:  # noqa: BLE001
            log(error)
        time.sleep(pause_s)
