"""A write query of FalkorDB has passed the server's checks, and commits only after the server's state has changed."""

import os
import select
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from lib.cases import Setup
from lib.checks import expect, require
from lib.commands import run
from lib.discovery import slot_of
from lib.modules.catalog import Module, start
from lib.modules.datasets import rows
from lib.modules.deployments import REPLICATED, graph_group_options, start_two_shards
from lib.resp import encode
from lib.servers import Server, in_step
from lib.topologies.group import Group, start_group
from lib.waiting import POLL_S, wait_for

# In a cluster, this key is on the smaller shard.
GRAPH = "a"
COUNT = "MATCH (n:Late) RETURN count(n)"
# How long a server gets to do what it must not. A slow machine cannot fail a case by this.
OBSERVATION_S = 0.5


class HeldQuery:
    """The query reads a named pipe, so it is under way until `release`."""

    def __init__(self, setup: Setup, server: Server) -> None:
        os.mkfifo(path := setup.home / "held.csv")
        server.call("GRAPH.QUERY", GRAPH, "CREATE (:Early)")
        self.connection = server.connect()
        self.connection.socket.sendall(encode(["GRAPH.QUERY", GRAPH, "LOAD CSV FROM 'file://held.csv' AS row CREATE (:Late)"]))
        pipe: Any = wait_for("the query opens its file", lambda: os.open(path, os.O_WRONLY | os.O_NONBLOCK))
        self.pipe = setup.stack.enter_context(os.fdopen(pipe, "wb", buffering=0))

    def release(self) -> None:
        self.pipe.write(b"one row\n")
        self.pipe.close()

    def expect_waiting(self, during: str) -> None:
        has_ended = select.select([self.connection.socket], [], [], OBSERVATION_S)[0]
        require(not has_ended, f"the query's client gets a reply or is closed during {during}")

    def expect_success(self) -> None:
        reply = self.connection.reply()
        require(isinstance(reply, list) and b"Nodes created: 1" in reply[-1], f"the query gets {reply!r}")

    def outcome(self) -> object:
        """The reply, or None if the connection is closed."""
        try:
            return self.connection.reply()
        except ConnectionError:
            return None


def importing(setup: Setup, module: Module) -> Module:
    return module.with_arguments("IMPORT_FOLDER", f"{setup.home}/")


def start_pair(setup: Setup, module: Module) -> tuple[Server, Server]:
    module = importing(setup, module).with_arguments(*REPLICATED)
    primary, replica = (start(setup, name, module) for name in ("primary", "replica"))
    replica.follow(primary.port)
    in_step(primary, replica)
    return primary, replica


def expect_written(*servers: Server) -> None:
    for server in servers:
        expect(f"the query's nodes at {server.name}", rows(server, COUNT, GRAPH), [[1]])


def during_pause(setup: Setup, module: Module) -> str:
    primary, replica = start_pair(setup, module)
    query = HeldQuery(setup, primary)
    primary.call("CLIENT", "PAUSE", 600_000, "WRITE")
    query.release()
    query.expect_waiting("the pause")
    in_step(primary, replica)
    expect("the query's nodes at the replica during the pause", rows(replica, COUNT, GRAPH), [[0]])
    primary.call("CLIENT", "UNPAUSE")
    query.expect_success()
    expect("the replicas that WAIT counts", query.connection.call("WAIT", 1, 30_000), 1)
    expect_written(primary, replica)
    return "it commits after the pause, and WAIT covers it"


def during_failover(setup: Setup, module: Module) -> str:
    former, successor = start_pair(setup, module)
    query = HeldQuery(setup, former)
    former.call("FAILOVER")
    query.expect_waiting("the failover")
    query.release()
    query.expect_success()
    wait_for("the replica is promoted", lambda: successor.info("role") == "master")
    in_step(successor, former)
    expect_written(former, successor)
    return "the failover waits, and both servers have the write"


def during_group_handover(setup: Setup, module: Module) -> str:
    group = start_group(setup, *graph_group_options(importing(setup, module)))
    former, successor, _ = group.primary_first()
    query = HeldQuery(setup, former)
    former.call("FAILOVER", "TO", "127.0.0.1", successor.port, "TIMEOUT", 60_000)
    query.expect_waiting("the handover")
    query.release()
    query.expect_success()
    wait_for("the successor has the role", lambda: group.primary() is successor, pause=POLL_S)
    group.read_at_each("PING")
    expect_written(*group.servers)
    return "the handover waits, and all members have the write"


def during_shutdown(setup: Setup, module: Module) -> str:
    primary, replica = start_pair(setup, module)
    query, operator = HeldQuery(setup, primary), primary.connect()
    operator.socket.sendall(encode(["SHUTDOWN", "SAVE"]))
    query.expect_waiting("the shutdown")
    query.release()
    expect("the exit status", primary.process.wait(60), 0)
    query.expect_success()
    expect_written(replica)
    primary.start()
    expect_written(primary)
    return "the shutdown waits, and the file and the replica have the write"


def expect_undone(query: HeldQuery, former: Server, successor: Server | Group) -> None:
    successor.call("GRAPH.QUERY", GRAPH, "CREATE (:OfSuccessor {new: 1})")
    time.sleep(OBSERVATION_S)
    query.release()
    expect("the reply to a query whose server has lost the role", query.outcome(), None)
    wait_for("the query has ended", lambda: not former.call("GRAPH.INFO", "RunningQueries")[1], pause=POLL_S)
    wait_for("the former primary lacks the write", lambda: rows(former, COUNT, GRAPH) == [[0]], pause=POLL_S)
    wait_for("it has the successor's", lambda: rows(former, "MATCH (n:OfSuccessor) RETURN n.new", GRAPH) == [[1]], pause=POLL_S)


def after_demotion(setup: Setup, module: Module) -> str:
    former, successor = start_pair(setup, module)
    query = HeldQuery(setup, former)
    in_step(former, successor)
    successor.call("REPLICAOF", "NO", "ONE")
    former.follow(successor.port)
    wait_for("the former primary follows", lambda: former.info("master_link_status") == "up")
    expect_undone(query, former, successor)
    return "its client is closed, and the former primary does not keep the write"


def after_election(setup: Setup, module: Module) -> str:
    group = start_group(setup, *graph_group_options(importing(setup, module)))
    former, *others = group.primary_first()
    query = HeldQuery(setup, former)
    former.signal(signal.SIGSTOP)
    Group(others).call("SET", "elected", 1)
    former.signal(signal.SIGCONT)
    wait_for("the former primary follows", lambda: former.report()["epoch"] == others[0].report()["epoch"], pause=POLL_S)
    former.call("READONLY")
    expect_undone(query, former, Group(others))
    group.wait_until_healthy()
    return "its client is closed, and the former primary does not keep the write"


def during_move(setup: Setup, module: Module) -> str:
    cluster = start_two_shards(setup, importing(setup, module).with_arguments(*REPLICATED))
    source, target = cluster.primary(slot_of(GRAPH)), cluster.primary(0)
    query = HeldQuery(setup, source)
    with ThreadPoolExecutor() as pool:
        move = pool.submit(run, setup.ours, "rebalance", source.endpoint, "--drain", source.id)
        wait_for("MIGRATE has come", lambda: b"cmd=migrate" in source.call("CLIENT", "LIST"), pause=POLL_S)
        query.release()
        move.result()
    query.expect_success()
    expect("the source's keys", source.call("DBSIZE"), 0)
    expect_written(target)
    return "the move waits, and the target has the write"


def after_disconnect(setup: Setup, module: Module) -> str:
    former, successor = start_pair(setup, module)
    query = HeldQuery(setup, former)
    former.call("CLIENT", "KILL", "TYPE", "normal")
    former.call("FAILOVER")
    time.sleep(OBSERVATION_S)
    query.release()
    wait_for("the replica is promoted", lambda: successor.info("role") == "master")
    in_step(successor, former)
    expect_written(former, successor)
    return "a failover also waits for a query whose client has gone"


CHANGES = {
    "pause": during_pause,
    "failover": during_failover,
    "shutdown": during_shutdown,
    "demotion": after_demotion,
    "move": during_move,
    "disconnect": after_disconnect,
    "handover": during_group_handover,
    "election": after_election,
}
