"""Valkey GLIDE's cluster client: `glide_writer.py PREFIX PORT...`. See ci/lib/cluster_clients/clients.py."""

import itertools
import sys
import time

from glide_sync import (
    GlideClusterClient,
    GlideClusterClientConfiguration,
    GlideError,
    NodeAddress,
)

# The only setting that is not the default. With GLIDE's 250 ms, the speed of the machine would decide the verdict.
REQUEST_TIMEOUT_MS = 10_000


def connect(ports: list[str]) -> GlideClusterClient:
    addresses = [NodeAddress("127.0.0.1", int(port)) for port in ports]
    return GlideClusterClient.create(GlideClusterClientConfiguration(addresses, request_timeout=REQUEST_TIMEOUT_MS))


def write(prefix: str, cluster: GlideClusterClient) -> None:
    last = -1
    for number in itertools.count():
        try:
            is_there = last < 0 or cluster.sismember(f"{prefix}:{last % 32}", str(last))
            cluster.sadd(f"{prefix}:{number % 32}", [str(number)])
            last = number
            print(number, "ok" if is_there else "stale", flush=True)
        except GlideError as error:
            print(number, type(error).__name__, *str(error).split(), flush=True)
        time.sleep(0.02)


if __name__ == "__main__":
    write(sys.argv[1], connect(sys.argv[2:]))
