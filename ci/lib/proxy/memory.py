"""The memory of a sidecar and of the members stays bounded. It is the resident set without the pages of files."""

import itertools
import resource
import socket
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress

from lib.cases import Setup
from lib.checks import expect, require
from lib.proxy.deployment import SIDECAR_LOGIN, SIDECAR_USER, start_members
from lib.proxy.fronts import Sidecar, start_sidecar
from lib.resp import Connection, encode
from lib.servers import Server
from lib.topologies.group import Group
from lib.usage import anonymous_bytes, peak_resident_bytes
from lib.waiting import POLL_S, wait_for

KB, MB = 1 << 10, 1 << 20
# No busy moment may cause an election.
GROUP_TIMEOUT_MS = 2000
CONNECTION_BYTES_MAX = 64 * KB
# The files that a process needs beside those of its clients.
SPARE_FILES = 200
OUTPUT_LIMIT_MB = 32
# A buffer that grows is there twice for a moment.
UNREAD_GROWTH_MAX = 3 * OUTPUT_LIMIT_MB * MB
UNREAD_VALUE_BYTES = 50 * KB
UNREAD_REQUESTS = 20_000
# A proxy's writes wait at 16 MB of remembered replies. Each of its connections may add one more.
TABLE_BYTES_MAX = 17 * MB
CHURN_GROWTH_MAX = 4 * MB
CHURN_AT_ONCE = 20
CHURN_PER_S_MAX = 2000


def allow_files() -> int:
    """Returns the number of files that this process and its children may open from now on."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return most


def sizes(servers: Sequence[Server]) -> list[int]:
    return [anonymous_bytes(server.process.pid) for server in servers]


def expect_released(group: Group) -> None:
    def are_empty() -> bool | str:
        held = [member.info("proxy_reply_bytes") for member in group.servers]
        return set(held) == {"0"} or f"their bytes are {held}"

    wait_for("the members release all remembered replies", are_empty, pause=POLL_S)


def expect_no_clients(group: Group, sidecars: Sequence[Sidecar]) -> None:
    wait_for("the sidecars have no clients", lambda: not any(it.metric("proxy_clients") for it in sidecars), pause=POLL_S)
    wait_for("the members have no links", lambda: all(it.info("proxy_links") == "0" for it in group.servers), pause=POLL_S)
    expect_released(group)


def write_on_each(connections: Sequence[Connection], count: int) -> float:
    """Returns the seconds until all writes are answered."""
    began = time.monotonic()
    for number, connection in enumerate(connections):
        connection.socket.sendall(encode(["INCR", number]))
    for connection in connections:
        expect("a count", connection.reply(), count)
    return time.monotonic() - began


def many_connections(setup: Setup, count: int) -> str:
    """A sidecar has two files for a client. If the machine allows too few, a second sidecar takes the rest."""
    each = (allow_files() - SPARE_FILES) // 2
    group = start_members(setup, *SIDECAR_USER, "--maxclients", str(count + SPARE_FILES // 2), timeout_ms=GROUP_TIMEOUT_MS)
    shares = [min(each, count - first) for first in range(0, count, each)]
    sidecars = [start_sidecar(setup, group, *SIDECAR_LOGIN, "--maxclients", str(share + 1)) for share in shares]
    watched = [sidecars[0], group.primary()]
    before = sizes(watched)
    with ExitStack() as stack:
        connections = [stack.enter_context(closing(it.connect())) for it, share in zip(sidecars, shares, strict=True) for _ in range(share)]
        write_on_each(connections, 1)
        expect_released(group)
        sidecar_bytes, primary_bytes = ((now - then) / share for now, then, share in zip(sizes(watched), before, (shares[0], count), strict=True))
        usual_s = write_on_each(connections, 2)
        watched[1].kill()
        group.primary()
        pause_s = write_on_each(connections, 3)
    watched[1].start()
    expect_no_clients(group, sidecars)
    seen = f"a connection takes {sidecar_bytes / KB:.1f} KB at the sidecar, and {primary_bytes / KB:.1f} KB at the primary"
    require(max(sidecar_bytes, primary_bytes) <= CONNECTION_BYTES_MAX, seen)
    return f"{' + '.join(map(str, shares))} connections, {seen}. A write on each takes {usual_s:.1f} s, and {pause_s:.1f} s after an election"


def send_without_reading(group: Group, sidecar: Sidecar) -> int:
    """Each request writes, and has a long reply. Returns the largest size of the reply table."""
    request, largest = encode(["EVAL", "redis.call('INCR', KEYS[1]); return redis.call('GET', KEYS[2])", 2, "count", "long"]), 0
    with closing(sidecar.connect()) as client, suppress(ConnectionError):
        client.socket.sendall(request * UNREAD_REQUESTS)
        deadline = time.monotonic() + Server.REPLY_TIMEOUT_S
        # TCP's first state is that of an established connection.
        while client.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == 1:
            require(time.monotonic() < deadline, "the sidecar keeps a client that is beyond its output limit")
            largest = max(largest, group.primary().number("proxy_reply_bytes"))
            time.sleep(POLL_S / 10)
    return largest


def never_reads(setup: Setup) -> str:
    group = start_members(setup, *SIDECAR_USER, timeout_ms=GROUP_TIMEOUT_MS)
    sidecar = start_sidecar(setup, group, *SIDECAR_LOGIN, "--client-output-buffer-limit", f"normal {OUTPUT_LIMIT_MB}mb 0 0")
    servers = [sidecar, *group.primary_first()]
    with closing(sidecar.connect()) as other:
        other.call("SET", "long", b"x" * UNREAD_VALUE_BYTES)
        before = [peak_resident_bytes(it.process.pid) for it in servers]
        table_bytes = send_without_reading(group, sidecar)
        ran = int(other.call("GET", "count"))
    growth = [peak_resident_bytes(it.process.pid) - then for it, then in zip(servers, before, strict=True)]
    expect_no_clients(group, [sidecar])
    seen = f"closed after {ran} of {UNREAD_REQUESTS} requests. The peaks of sidecar and members grew by {in_mb(growth)}, the table to {in_mb([table_bytes])}"
    require(max(growth) <= UNREAD_GROWTH_MAX and table_bytes <= TABLE_BYTES_MAX and ran < UNREAD_REQUESTS, seen)
    return seen


def in_mb(sizes_bytes: Sequence[int]) -> str:
    return ", ".join(f"{size / MB:.1f}" for size in sizes_bytes) + " MB"


# What a short connection sends, and how many replies it reads before it closes.
VISITS: Sequence[tuple[Sequence[Sequence[object]], int]] = (
    ([["INCR", "count"]], 1),
    ([["INCR", "unread"]], 0),
    ([["SELECT", 5], ["CLIENT", "SETNAME", "short"], ["MULTI"], ["INCR", "count"]], 4),
    ([["SUBSCRIBE", "channel"]], 1),
    ([["INCR", "unread"], ["BLPOP", "empty", 0]], 1),
    ([["INCR", "unread"], ["QUIT"]], 2),
    ([], 0),
)


def churn(sidecar: Sidecar, seconds: float) -> int:
    """Returns the number of connections."""
    visits, began, count = itertools.cycle(VISITS), time.monotonic(), 0
    while time.monotonic() < began + seconds:
        time.sleep(max(began + count / CHURN_PER_S_MAX - time.monotonic(), 0))
        with ExitStack() as stack:
            opened = [(stack.enter_context(closing(sidecar.connect())), *next(visits)) for _ in range(CHURN_AT_ONCE)]
            for connection, requests, _ in opened:
                connection.socket.sendall(b"".join(map(encode, requests)))
            for connection, _, replies in opened:
                require(not any(isinstance(connection.reply(), Exception) for _ in range(replies)), "a short connection got an error")
        count += CHURN_AT_ONCE
    return count


def sizes_without_log(sidecar: Sidecar, group: Group) -> list[int]:
    """The backlog and the latest part of the log are left out. They have bounds of their own, which any writes fill."""
    members = group.primary_first()
    logs = [0, *(it.number("mem_replication_backlog") + it.number("mem_aof_buffer") for it in members)]
    return [size - log for size, log in zip(sizes([sidecar, *members]), logs, strict=True)]


def short_connections(setup: Setup, seconds: float) -> str:
    """The first third fills caches and the allocator's pools. After that, memory must not grow with the connections."""
    group = start_members(setup, *SIDECAR_USER, "--repl-backlog-size", "1mb", timeout_ms=GROUP_TIMEOUT_MS)
    sidecar = start_sidecar(setup, group, *SIDECAR_LOGIN)
    first = churn(sidecar, seconds / 3)
    before = sizes_without_log(sidecar, group)
    later = churn(sidecar, seconds * 2 / 3)
    after = sizes_without_log(sidecar, group)
    expect_no_clients(group, [sidecar])
    seen = f"without the log, sidecar and members had {in_mb(before)} after {first} connections, and {in_mb(after)} after {later} more"
    require(all(now - then <= CHURN_GROWTH_MAX for now, then in zip(after, before, strict=True)), seen)
    return seen
