"""Writers that use FalkorDB's own client, which finds sentinels and clusters by itself."""

import importlib
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from lib.modules.catalog import HOME
from lib.resp import Connection
from lib.waiting import Failed
from lib.writers import KEYS, RETRY_S, Load, Writer

PAUSE_S = 0.02
TIMEOUT_S = 10
ALL_NUMBERS = "MATCH (w:Write) RETURN w.number"


def client_package(name: str) -> Any:
    sys.path.extend({str(path) for path in HOME.glob("falkordb-client/lib/*/site-packages")} - set(sys.path))
    return importlib.import_module(name)


class GraphWriter(Writer):
    """Adds a node for each number. It keeps its client through all failures, as an application does."""

    graph: Any

    def run(self, stop: threading.Event, pause_s: float) -> None:
        errors = client_package("redis.exceptions")
        while not stop.wait(pause_s):
            number = next(self.numbers)
            try:
                self.graph.query("CREATE (:Write {number: $number, chance: rand()})", {"number": number})
                self.record(number)
            except (errors.RedisError, errors.RedisClusterException) as error:
                self.last_error = str(error)
                stop.wait(RETRY_S)

    def lost(self) -> int:
        with client_errors():
            return len(set(self.acknowledged) - {number for (number,) in self.graph.ro_query(ALL_NUMBERS).result_set})


@contextmanager
def client_errors() -> Iterator[None]:
    """Makes an error of the client a failure of the case."""
    errors = client_package("redis.exceptions")
    try:
        yield
    except (errors.RedisError, errors.RedisClusterException) as error:
        raise Failed(f"FalkorDB's client: {error!r}") from None


def graph_load(port: int, pause_s: float = PAUSE_S) -> Load:
    """One writer for each of four graphs. The port is that of a server, a sentinel or a node of a cluster."""
    writers = [GraphWriter(key, lambda _: Connection(port)) for key in KEYS]
    with client_errors():
        for writer in writers:
            writer.graph = client_package("falkordb").FalkorDB("127.0.0.1", port, socket_timeout=TIMEOUT_S).select_graph(writer.key)
    return Load(writers, pause_s)
