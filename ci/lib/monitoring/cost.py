"""The CPU time that a scrape takes of the thread that runs commands."""

import resource
import statistics
import time
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from lib.checks import require
from lib.monitoring.deployments import (
    get,
    http_options,
    url,
    with_http,
)
from lib.monitoring.exporter import CACHED_S
from lib.servers import Server
from lib.topologies.cluster import even_shares, start_cluster
from lib.topologies.site import Site

BUDGET_MS = 1.0
SCRAPES = 15
# Each command that has run adds series. All keys are in one slot.
REQUESTS = """
    SET {k}s 1; GET {k}s; INCR {k}s; DECR {k}s; APPEND {k}s 1; STRLEN {k}s; MGET {k}s; EXPIRE {k}s 999; TTL {k}s; EXISTS {k}s; TYPE {k}s;
    HSET {k}h a 1; HGET {k}h a; HGETALL {k}h; HINCRBY {k}h a 1; HDEL {k}h a; LPUSH {k}l a; RPUSH {k}l b; LRANGE {k}l 0 1; LPOP {k}l;
    SADD {k}m a; SMEMBERS {k}m; SREM {k}m a; ZADD {k}z 1 a; ZRANGE {k}z 0 1; ZSCORE {k}z a; XADD {k}x * a 1; XLEN {k}x; DEL {k}s; SCAN 0
"""
SLOT_OF_K = 7629


def cpu_ms(server: Server) -> float:
    """Of its main thread, in user and kernel mode, as the scheduler counts it."""
    pid = server.process.pid
    return int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e6


def scrape_ms(server: Server, route: str) -> float:
    """Includes the connection, and whatever else the node does in those milliseconds."""
    time.sleep(CACHED_S)
    before = cpu_ms(server)
    get(url(server, route))
    # The count is brought up to date when the thread sleeps.
    time.sleep(0.002)
    return cpu_ms(server) - before


def measure(title: str, server: Server) -> float:
    """Prints the cost of both routes. Returns the median for /metrics."""
    for request in REQUESTS.split(";"):
        server.call(*request.split())
    times = {route: [scrape_ms(server, route) for _ in range(SCRAPES)] for route in ("/metrics", "/status.json")}
    for route, ms in times.items():
        size = len(get(url(server, route)))
        print(f"{title:<28}{route:<14}median {statistics.median(ms):6.2f} ms, at most {max(ms):6.2f} ms, {size:>7} bytes", flush=True)
    return statistics.median(times["/metrics"])


def with_clients(site: Site, count: int) -> float:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with ExitStack() as stack:
        server = replace(site, stack=stack).start(f"clients-{count}", "--maxclients", str(count + 10), *http_options())
        for _ in range(count):
            stack.enter_context(closing(server.connect())).call("PING")
        return measure(f"a server, {count} clients", server)


def in_cluster(site: Site, size: int) -> float:
    cluster = start_cluster(site, launches=with_http(size), slots=even_shares(size // 2))
    return measure(f"a cluster of {size}", cluster.primary(SLOT_OF_K))


def check_budget(site: Site, clients: int, nodes: int) -> str:
    medians = [with_clients(site, 1), with_clients(site, clients), in_cluster(site, nodes)]
    require(max(medians) <= BUDGET_MS, f"a scrape takes more than {BUDGET_MS} ms")
    return f"no median is above {BUDGET_MS} ms"
