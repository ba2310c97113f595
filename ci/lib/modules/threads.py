"""A module's threads get the lock when Redis gives it to them, and its children keep only what is the module's."""

import os
import signal
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from lib.cases import Case, Setup
from lib.checks import expect, expect_in, require
from lib.discovery import SLOTS
from lib.modules.catalog import (
    FALKORDB_BUILDS,
    Module,
    build,
    log_of,
    start,
    start_replica,
)
from lib.modules.children import has_ended
from lib.modules.limits import FLEX
from lib.modules.persistence import AOF, wait_for_snapshots
from lib.resp import Refused
from lib.servers import Server, in_step
from lib.topologies.cluster import start_cluster
from lib.topologies.group import start_group
from lib.topologies.site import PLAIN
from lib.waiting import PATIENCE, Failed

JOINS = 20
# The pause outlasts the case, so a request that waits for its end gets no reply.
LONG_PAUSE = ("CLIENT", "PAUSE", 600_000, "WRITE")


def prompt_reply(server: Server, *words: object) -> object:
    try:
        return server.connect(PATIENCE).pipeline([words])[0]
    except TimeoutError:
        raise Failed(f"{words[0]} gets no reply in {PATIENCE:.0f} s") from None


def join_in_command(setup: Setup) -> str:
    module = build(setup, "threads")
    primary = start(setup, "primary", module)
    replica = start_replica(setup, primary, module)
    expect("the replies", [prompt_reply(primary, "THREADS.JOIN") for _ in range(JOINS)], list(range(2, 2 * JOINS + 1, 2)))
    in_step(primary, replica)
    expect("the counters", [it.call("GET", "joined") for it in (primary, replica)], [b"%d" % (2 * JOINS)] * 2)
    return "a command unlocks, joins a thread that writes, and locks again"


def join_in_batches(setup: Setup) -> str:
    """Redis fails an assertion here."""
    server = start(setup, "server", build(setup, "threads"))
    expect("the reply of a script", prompt_reply(server, "EVAL", "return redis.call('THREADS.JOIN')", 0), 2)
    expect("the reply of EXEC", server.connect(PATIENCE).pipeline([["MULTI"], ["THREADS.JOIN"], ["INCR", "joined"], ["EXEC"]])[-1], [4, 5])
    return "it also works in a script and in a transaction"


def join_in_group(setup: Setup) -> str:
    group = start_group(setup, *build(setup, "threads").options())
    expect("the reply", prompt_reply(group.primary(), "THREADS.JOIN"), 2)
    group.restart_all()
    expect("the counters", list(group.read_at_each("GET", "joined").values()), [b"2"] * 3)
    return "all members have the writes of the thread and of the command"


def join_at_shutdown(setup: Setup) -> str:
    server = start(setup, "server", build(setup, "threads").with_arguments("joins-at-shutdown"))
    server.terminate(PATIENCE)
    expect_in("the log", log_of(server), "The thread has ended")
    return "the shutdown event unlocks, joins a thread and locks again"


def read_in_pause(setup: Setup) -> str:
    server = start(setup, "server", build(setup, "threads"))
    server.call("SET", "k", 1)
    server.call(*LONG_PAUSE)
    expect("a thread's read", prompt_reply(server, "THREADS.READ", "GET", "k"), b"1")
    return "the thread of a readonly command gets the lock"


def write_in_pause(setup: Setup) -> str:
    """Redis lets the thread write, and then fails an assertion."""
    module = build(setup, "threads")
    primary = start(setup, "primary", module)
    start_replica(setup, primary, module)
    primary.call(*LONG_PAUSE)
    reply = prompt_reply(primary, "THREADS.READ", "SET", "k", 1)
    require(isinstance(reply, Refused), f"a thread's write gets {reply!r}")
    expect("the keys", primary.call("DBSIZE"), 0)
    return "the thread of a readonly command cannot write"


def graph_read_in_pause(setup: Setup, module: Module) -> str:
    server = start(setup, "server", module)
    server.call("GRAPH.QUERY", "map", "CREATE (:Stop)")
    server.call(*LONG_PAUSE)
    reply = prompt_reply(server, "GRAPH.MEMORY", "USAGE", "map")
    require(isinstance(reply, list), f"GRAPH.MEMORY gets {reply!r}")
    return "GRAPH.MEMORY answers"


def alone(setup: Setup, module: Module, options: Sequence[str]) -> Server:
    return start(setup, "server", module, *options)


def member(setup: Setup, module: Module) -> Server:
    return start_group(setup, *module.options()).primary()


def cluster_node(setup: Setup, module: Module) -> Server:
    return start_cluster(setup, *module.options(), launches=[PLAIN], slots=[range(SLOTS)]).servers[0]


Starter = Callable[[Setup, Module], Server]
STARTERS: dict[str, Starter] = {"aof": partial(alone, options=AOF), "group": member, "cluster": cluster_node, "flex": partial(alone, options=FLEX)}


def end_child(pid: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


def fork_child(setup: Setup, server: Server) -> tuple[int, bytes]:
    """Returns the child's ID, and what it has sent on the module's connection. The child lives until the case ends."""
    wait_for_snapshots(server)
    # The module's connection gets a descriptor that has been the server's.
    for _ in range(3):
        server.reply_to("PING")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        child = server.call("THREADS.FORK", listener.getsockname()[1])
        require(child > 0, "Fork has failed")
        setup.stack.callback(end_child, child)
        with listener.accept()[0] as connection:
            connection.settimeout(PATIENCE)
            return child, connection.recv(100)


def child_keeps_connection(setup: Setup, starter: Starter) -> str:
    _, sent = fork_child(setup, starter(setup, build(setup, "threads")))
    expect("what the child has sent", sent, b"child")
    return "the child writes to the module's connection"


def child_drops_clients(setup: Setup) -> str:
    """Redis's child keeps them."""
    server = start(setup, "server", build(setup, "threads"))
    client = server.connect(PATIENCE)
    client.call("PING")
    fork_child(setup, server)
    server.process.kill()
    expect("what a client reads after kill -9", client.socket.recv(1), b"")
    return "a client notices the end of the server while the child lives"


def start_beside_child(setup: Setup, starter: Starter) -> str:
    server = starter(setup, build(setup, "threads"))
    child, _ = fork_child(setup, server)
    server.process.kill()
    server.process.wait()
    server.start()
    require(not has_ended(child), "the child has ended with its parent")
    return "after kill -9 the server starts while the child lives"


CASES: dict[str, Case] = {
    "lock/join/command": join_in_command,
    "lock/join/batches": join_in_batches,
    "lock/join/group": join_in_group,
    "lock/join/shutdown": join_at_shutdown,
    "lock/pause/read": read_in_pause,
    "lock/pause/write": write_in_pause,
    **{f"lock/pause/{name}": partial(graph_read_in_pause, module=module) for name, module in FALKORDB_BUILDS.items()},
    **{f"fork/connection/{name}": partial(child_keeps_connection, starter=it) for name, it in STARTERS.items()},
    "fork/clients": child_drops_clients,
    **{f"fork/restart/{name}": partial(start_beside_child, starter=it) for name, it in STARTERS.items()},
}
