"""SIGTERM to a primary with `shutdown-on-sigterm failover`, while a client writes. No acknowledged write may be lost."""
import concurrent.futures
import contextlib
import signal

from lib import resp
from lib.clusters import data
from lib.clusters.nodes import PATIENCE, expect, wait_for
from lib.failovers import group
from lib.ports import consecutive_ports

KEY = data.tag_for(0) + "counter"


def count(primary):
    """Increments a key until the server refuses that, or ends. Returns the last acknowledged value."""
    last = 0
    with contextlib.closing(primary.connect(PATIENCE)) as link, contextlib.suppress(OSError, resp.Refused):
        while True:
            last = link.call("INCR", KEY)
    return last


def terminate(primary):
    """Returns the last acknowledged value of the counter."""
    primary.set("shutdown-on-sigterm", "failover")
    primary.set("shutdown-timeout", PATIENCE)
    first = int(primary.call("GET", KEY) or 0)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        counted = pool.submit(count, primary)
        try:
            wait_for("the client writes", lambda: int(primary.call("GET", KEY) or 0) > first + 100)
            primary.process.send_signal(signal.SIGTERM)
            expect(f"the exit status of {primary.name}", primary.process.wait(2 * PATIENCE), 0)
        finally:
            primary.kill()
        return counted.result()


def expect_counter(successor, acknowledged):
    value = int(wait_for(f"{successor.name} serves", lambda: successor.call("GET", KEY)))
    expect("acknowledged writes that were lost", max(0, acknowledged - value), 0)


def in_cluster(cluster, ours, theirs, is_valkey):
    """The node timeout is so long that only the shutdown can cause a failover."""
    cluster.create([ours] * 3 + [theirs, ours, ours], "--cluster-node-timeout", "600000")
    for _ in range(2 if is_valkey else 1):
        primary = cluster.owner(0)
        replica = cluster.replicas_of(primary)[0]
        cluster.step(f"SIGTERM to {primary.name}")
        acknowledged = terminate(primary)
        wait_for(f"{replica.name} is promoted", replica.is_primary)
        expect_counter(replica, acknowledged)
        cluster.restart(primary)
    data.verify(cluster)
    return f"{acknowledged} writes"


def with_sentinels(cluster, ours):
    """The sentinels would not consider the primary down before the test ends."""
    port = consecutive_ports(group.PORTS)
    watched = group.Group(cluster.home, port, {"ours": ours}, "ours", ["ours"] * 3, 600000)
    cluster.started += watched.servers + watched.sentinels
    cluster.step("SIGTERM to the primary")
    old, *replicas = watched.servers
    acknowledged = terminate(old)
    # The sentinels close the connections of clients, so a request may have to be repeated.
    promoted = [server for server in replicas if wait_for("it answers", lambda it=server: it.call("ROLE"))[0] == b"master"]
    expect("primaries when the old one has ended", len(promoted), 1)
    expect_counter(promoted[0], acknowledged)
    wait_for("all sentinels name it", lambda: all(sentinel.primary() == promoted[0].port for sentinel in watched.sentinels))
    return f"{acknowledged} writes"
