"""Ports for servers. No two tools get the same one, even while a server is down between a kill and a restart.

A process reserves a whole block of ports by binding the first of them, which it gives to no server. The kernel
refuses that port to other processes, and releases it however the process ends.

Each port comes with its cluster bus port. Both lie below the ports of the Rust tests (20000 to 32699) and below those
that the kernel gives to clients (from 32768).

`python3 -m lib.ports COUNT` prints the first of COUNT consecutive ports, and keeps them until its output is closed.
"""

import random
import select
import socket
import sys
import threading
from collections.abc import Iterator

BUS_OFFSET = 10000
BLOCK_SIZE = 25
BLOCK_STARTS = range(2000, 6000, BLOCK_SIZE)

_lock = threading.Lock()
_reservations: list[socket.socket] = []
# What is left of the block from which `free_port` takes single ports.
_spare: list[int] = []


def free_port() -> int:
    """A port that is this process's until it ends."""
    with _lock:
        if not _spare:
            _spare.extend(next(filter(None, _reserve_blocks())))
        return _spare.pop()


def consecutive_ports(count: int) -> int:
    """The first of `count` consecutive ports that are this process's until it ends."""
    if not 0 < count < BLOCK_SIZE:
        raise ValueError(f"a block has 1 to {BLOCK_SIZE - 1} ports, not {count}")
    with _lock:
        return next(free[0] for free in _reserve_blocks() if free and free[count - 1 : count] == [free[0] + count - 1])


def _reserve_blocks() -> Iterator[list[int]]:
    """Reserves one block after another, and yields the ports in it that no program uses."""
    for start in random.sample(BLOCK_STARTS, len(BLOCK_STARTS)):
        if reservation := _bind(start):
            _reservations.append(reservation)
            ports = range(start + 1, start + BLOCK_SIZE)
            yield [port for port in ports if _is_free(port) and _is_free(port + BUS_OFFSET)]
    raise RuntimeError(f"no free ports from {BLOCK_STARTS.start} to {BLOCK_STARTS.stop - 1}")


def _bind(port: int) -> socket.socket | None:
    """Binds the port on all addresses, if it is free on all. The socket does not listen."""
    bound = socket.socket()
    try:
        bound.bind(("", port))
    except OSError:
        bound.close()
        return None
    return bound


def _is_free(port: int) -> bool:
    if probe := _bind(port):
        probe.close()
    return probe is not None


def main() -> None:
    print(consecutive_ports(int(sys.argv[1])), flush=True)
    # With no events asked for, poll returns only when the pipe has lost its last reader.
    output = select.poll()
    output.register(sys.stdout, 0)
    output.poll()


if __name__ == "__main__":
    main()
