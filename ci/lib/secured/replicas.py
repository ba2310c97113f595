"""A primary and a replica over mutual TLS. The replica's user has the least rights."""
import random

from lib import servers
from lib.clusters import data
from lib.clusters.nodes import PATIENCE, expect, wait_for
from lib.replication import compare
from lib.secured import users

DISK = ["repl-diskless-sync no", "repl-diskless-load disabled"]
DISKLESS = ["repl-diskless-sync yes", "repl-diskless-load swapdb"]


def writes(prefix, megabytes):
    """Keys of every type, and strings that cannot be compressed."""
    generator = random.Random(prefix)
    samples = [[command, f"{prefix}:{name}", *arguments] for name, (command, *arguments), _ in data.samples()]
    return samples + [["SET", f"{prefix}:{number}", generator.randbytes(100_000)] for number in range(10 * megabytes)]


def write(server, prefix, megabytes):
    for request in writes(prefix, megabytes):
        server.call(*request)


def expect_same_data(primary, *replicas):
    servers.in_step(primary, *replicas, patience=PATIENCE)
    for replica in replicas:
        expect(f"differences between {primary.name} and {replica.name}", compare.differences(primary, replica), [])


def expect_resyncs(primary, replica, full, partial):
    expect_same_data(primary, replica)
    expect(f"full and partial resyncs at {primary.name}", (primary.number("sync_full"), primary.number("sync_partial_ok")), (full, partial))


def full_resync(primary, replica):
    write(primary, "snapshot", 6)
    replica.follow(primary.port)
    servers.all_up(replica, patience=PATIENCE)
    write(primary, "stream", 2)
    expect_resyncs(primary, replica, full=1, partial=0)


def partial_resync(primary, replica):
    """The transaction makes sure that the replica misses the writes."""
    with primary.connect() as link:
        replies = link.pipeline([["MULTI"], ["CLIENT", "KILL", "USER", users.REPLICA[0]], *writes("missed", 2), ["EXEC"]])
    expect("connections of the replica's user", replies[-1][0], 1)
    expect_resyncs(primary, replica, full=1, partial=1)


def failover(primary, replica):
    primary.call("FAILOVER")
    wait_for("the roles are swapped", lambda: replica.info("role") == "master" and primary.link_up())
    write(replica, "swapped", 1)
    expect_resyncs(replica, primary, full=0, partial=1)


def reload_aof(deployment, program):
    """The rights of the default user do not apply to the AOF."""
    server = deployment.start_with_users(program, "appendonly yes")
    with server.connect() as link:
        link.pipeline([["MULTI"], ["INCR", "count"], ["INCR", "count"], ["EXEC"]])
    server.shut_down()
    server.start()
    expect("the count after a restart", server.call("GET", "count"), b"2")


def run(deployment, programs, transfer):
    pair = [deployment.start_with_users(program, "repl-backlog-size 16mb", *transfer) for program in programs]
    for step in (full_resync, partial_resync, failover):
        deployment.step(step.__name__)
        step(*pair)
    expect("denied requests", users.denials(*pair), set())
