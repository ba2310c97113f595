"""Modules under writes and failures: on one server, with Sentinel, in a cluster and in a group."""

from collections.abc import Sequence
from contextlib import suppress

from lib.cases import Setup
from lib.checks import expect, require
from lib.commands import run
from lib.discovery import SLOTS, slot_of
from lib.modules.catalog import HELLOWORLD, Module, build_fixture, start
from lib.modules.datasets import rows
from lib.modules.graph_client import graph_load
from lib.modules.persistence import AOF, snapshot
from lib.resp import Refused
from lib.servers import Server
from lib.topologies.cluster import Cluster, start_cluster
from lib.topologies.group import Group, Member, start_group
from lib.topologies.sentinel import start_with_sentinel
from lib.topologies.site import PLAIN
from lib.writers import KEYS, Load

KILLS = 5
# A query that the client repeats has the same number, but draws another chance.
DUPLICATES = "MATCH (w) RETURN count(w) - count(DISTINCT [w.number, w.chance])"
DOWN_AFTER_MS = 3000
# As docs/modules/graphs.md has them.
REPLICATED = ("EFFECTS_THRESHOLD", "0", "CMD_INFO", "no")
TRUST = ("--group-trust-module", "graph")
LARGE_GRAPH_NODES = 30_000
# Most of these replicate nothing. The others replicate a request that reads the clock, or more than they did.
CARELESS_WRITES = [
    "FIXTURE.STAMP time",
    "FIXTURE.CALL SADD set a b c d e f g h",
    "FIXTURE.CALL SPOP set 4",
    "FIXTURE.CALL XADD stream * a b",
    "FIXTURE.CALL SET text Hello EX 1000",
    "HELLO.TOGGLE.CASE text",
    "HELLO.MORE.EXPIRE text 5000",
    "HELLO.PUSH.NATIVE list 1",
    "HELLO.PUSH.CALL list 2",
    "HELLO.REPL2 list",
    "HELLO.LIST.SPLICE list other 1",
    "FIXTURE.CALL HSET hash a 1",
    "HELLO.HCOPY hash a b",
    "HELLO.REPL1",
]
READS = ["MGET time text foo bar", "SORT_RO set ALPHA", "XRANGE stream - +", "PEXPIRETIME text", "HGETALL hash"]
READS += ["LRANGE list 0 -1", "LRANGE other 0 -1"]


def expect_same_graphs(servers: Sequence[Server]) -> None:
    for graph in KEYS:
        copies = [rows(server, "MATCH (w) RETURN w ORDER BY id(w)", graph) for server in servers]
        require(all(copy == copies[0] for copy in copies), f"the copies of the graph {graph} differ. Nodes: {list(map(len, copies))}")


def killed_alone(setup: Setup, module: Module) -> str:
    """Each rewrite forks while the module's threads commit, so a write might get into both the base and the log, or neither."""
    server = start(setup, "server", module.with_arguments(*REPLICATED), *AOF)
    with graph_load(server.port, pause_s=0) as load:
        for _ in range(KILLS):
            snapshot(server, "BGREWRITEAOF")
            load.advance()
            server.call("BGREWRITEAOF")
            server.kill()
            server.start()
            load.advance()
    for graph in KEYS:
        expect("the writes that were applied twice", rows(server, DUPLICATES, graph), [[0]])
    return f"{KILLS} kills; {load.expect_no_loss()}"


def with_sentinel(setup: Setup, module: Module) -> str:
    """Replication is asynchronous, so the replicas catch up before the kill."""
    group = start_with_sentinel(setup, *module.with_arguments(*REPLICATED).options(), down_after_ms=DOWN_AFTER_MS)
    with graph_load(group.sentinels[0].port) as load:
        former = group.primary()
    group.catch_up()
    former.kill()
    with load:
        former.start()
        group.settle()
    group.catch_up()
    expect_same_graphs(group.servers)
    return f"the client follows a failover; {load.expect_no_loss()}"


def start_two_shards(setup: Setup, module: Module, *options: str) -> Cluster:
    """The second has only the slots of the keys `a` and `d`, so that it is drained soon."""
    few = {slot_of("a"), slot_of("d")}
    return start_cluster(setup, *module.options(), *options, launches=[PLAIN, PLAIN], slots=[set(range(SLOTS)) - few, few])


def in_cluster(setup: Setup, module: Module) -> str:
    """`rebalance` must find out by itself that slots cannot move atomically."""
    cluster = start_two_shards(setup, module.with_arguments(*REPLICATED))
    drained = cluster.primary(slot_of(KEYS[0]))
    drained.call("GRAPH.QUERY", KEYS[0], f"UNWIND range(1, {LARGE_GRAPH_NODES}) AS i CREATE (:Stop {{id: i}})")
    with graph_load(cluster.servers[0].port) as load:
        run(setup.ours, "rebalance", drained.endpoint, "--drain", drained.id)
    expect("the drained node's keys and graphs", [drained.call("DBSIZE"), drained.call("GRAPH.LIST")], [0, []])
    owner = cluster.primary(slot_of(KEYS[0]))
    expect("the nodes of the large graph", rows(owner, "MATCH (s:Stop) RETURN count(s)", KEYS[0]), [[LARGE_GRAPH_NODES]])
    return f"a shard is drained under writes; {load.expect_no_loss()}"


def graph_group_options(module: Module) -> list[str]:
    return [*module.with_arguments(*REPLICATED).options(), *TRUST]


def join(group: Group, member: Member) -> None:
    """After a rewrite, the new member gets the data from a snapshot."""
    snapshot(group.primary(), "BGREWRITEAOF")
    group.join(member)


def kill_primary(group: Group, load: Load) -> None:
    (former := group.primary()).kill()
    load.advance()
    former.start()
    group.settle()


def in_group(setup: Setup, module: Module) -> str:
    options = graph_group_options(module)
    group = start_group(setup, *options)
    with graph_load(group.primary_first()[-1].sentinel_port) as load:
        kill_primary(group, load)
        join(group, group.start_outsider(setup, *options))
        group.hand_over(group.servers[-1])
        load.advance()
        group.restart_all()
    group.wait_until_healthy()
    group.read_at_each("PING")
    expect_same_graphs(group.servers)
    return f"kill -9 of the primary, a new member, a handover, kill -9 of all; {load.expect_no_loss()}"


def expect_at_each(group: Group, expected: dict[str, object]) -> None:
    for read, reply in expected.items():
        for name, seen in group.read_at_each(*read.split()).items():
            expect(f"{read} at {name}", seen, reply)


def unreplicated_in_group(setup: Setup, module: Module) -> str:
    group = start_group(setup, *graph_group_options(module))
    primary, follower, _ = group.primary_first()
    primary.call("GRAPH.QUERY", "a", "RETURN 1")
    with suppress(Refused):
        primary.call("GRAPH.CONSTRAINT", "CREATE", "b", "UNIQUE", "NODE", "Stop", "PROPERTIES", 1, "id")
    expect_at_each(group, {"EXISTS a": 1, "EXISTS b": primary.call("EXISTS", "b")})
    try:
        reply = follower.call("GRAPH.UDF", "FLUSH")
    except Refused as refusal:
        reply = refusal
    require("READONLY" in str(reply), f"GRAPH.UDF FLUSH at a follower gets {reply!r}")
    return "all members have the empty graphs, and a follower keeps its functions"


def expect_no_write_at(follower: Member) -> None:
    for write in ["FIXTURE.STAMP time", "FIXTURE.UNDECLARED-STAMP time", "FIXTURE.CALL DEL time"]:
        reply = follower.connect().pipeline([["READONLY"], write.split()])[1]
        require(isinstance(reply, Refused), f"{write} at a follower gets {reply!r}")


def careless_in_group(setup: Setup) -> str:
    group = start_group(setup, *HELLOWORLD.options(), *build_fixture(setup).options())
    for write in CARELESS_WRITES:
        group.call(*write.split())
    expected = {read: group.call(*read.split()) for read in READS}
    require(all(expected.values()), f"the primary lacks writes: {expected}")
    expect_no_write_at(group.primary_first()[-1])
    expect_at_each(group, expected)
    group.restart_all()
    expect_at_each(group, expected)
    group.wait_until_healthy()
    return f"all members have the effects of {len(CARELESS_WRITES)} writes, also after kill -9; followers refuse writes"
