"""Two cluster nodes with both a plain and a TLS port. A client must be told the ports of its own kind.

A replica must use the ports that tls-replication selects.
"""
import contextlib

from lib import resp
from lib.clusters import data, nodes
from lib.clusters.nodes import HOST, expect, wait_for
from lib.ports import free_port
from lib.replication.compare import dict_of
from lib.secured import users
from lib.secured.deployment import Deployment

RANGES = [(0, 8191), (8192, 16383)]


def check_redirection(link, node, ports):
    for (owner, port), (slot, _) in zip(ports.items(), RANGES):
        if owner != node.id:
            expect("the redirection", str(link.pipeline([["GET", data.tag_for(slot)]])[0]), f"MOVED {slot} {HOST}:{port}")


def check_lists(link, ports, field):
    expect("CLUSTER SLOTS", {row[2][2].decode(): row[2][1] for row in link.call("CLUSTER", "SLOTS")}, ports)
    lines = map(nodes.parse_line, link.call("CLUSTER", "NODES").decode().splitlines())
    expect("CLUSTER NODES", {node_id: int(line.address.partition("@")[0].partition(":")[2]) for node_id, line in lines}, ports)
    members = (dict_of(dict_of(shard)[b"nodes"][0]) for shard in link.call("CLUSTER", "SHARDS"))
    expect("CLUSTER SHARDS", {member[b"id"].decode(): member.get(field) for member in members}, ports)


def check(cluster, plain, secure):
    for node in cluster.nodes:
        wait_for(f"{node.name} is up", node.is_up)
    for node in cluster.nodes:
        for link, ports, field in [(resp.Connection(plain[node.id], auth=users.ADMIN), plain, b"port"), (node.connect(), secure, b"tls-port")]:
            cluster.step(f"a client at the {field.decode()} of {node.name}")
            with contextlib.closing(link):
                check_redirection(link, node, ports)
                check_lists(link, ports, field)


def run(cluster, ours, other, tls_cluster):
    plain, secure = {}, {}
    for program, slots in zip((ours, other), RANGES):
        port = free_port()
        node = cluster.start_node(program, f"port {port}", f"tls-cluster {tls_cluster}", f"tls-replication {tls_cluster}")
        node.call("CLUSTER", "ADDSLOTSRANGE", *slots)
        plain[node.id], secure[node.id] = port, node.port
    first, second = cluster.nodes
    first.call("CLUSTER", "MEET", HOST, (secure if tls_cluster == "yes" else plain)[second.id])
    cluster.settle()
    check(cluster, plain, secure)
    first.shut_down()
    cluster.restart(first)
    check(cluster, plain, secure)


def replicate(cluster, program, tls_cluster, tls_replication):
    """The replica connects to, and announces, the kind of port that tls-replication selects, whatever the bus uses."""
    plain = [free_port(), free_port()]
    primary, replica = (cluster.start_node(program, f"port {port}", f"tls-cluster {tls_cluster}", f"tls-replication {tls_replication}")
        for port in plain)
    ports = {"no": plain, "yes": [primary.port, replica.port]}
    primary.call("CLUSTER", "ADDSLOTSRANGE", 0, nodes.SLOTS - 1)
    replica.call("CLUSTER", "MEET", HOST, ports[tls_cluster][0])
    cluster.settle()
    primary.call("SET", "key", "value")
    replica.call("CLUSTER", "REPLICATE", primary.id)
    cluster.settle()
    expect("keys at the replica", replica.call("DBSIZE"), 1)
    (_, announced, _), = wait_for(f"{primary.name} lists its replica", lambda: primary.call("ROLE")[2])
    expect("the ports of primary and replica", [replica.number("master_port"), int(announced)], ports[tls_replication])


def strong(cluster: Deployment, program: str, tls_replication: str) -> None:
    """Two shards of a strong cluster, with TLS for clients alone or between the members too."""
    plain = [free_port(), free_port()]
    shards = first, second = [cluster.start(program, f"port {port}", f"tls-replication {tls_replication}", "appendonly yes",
        "cluster-enabled yes", f"group main {HOST}", f"group-sentinel-port {free_port()}") for port in plain]
    for shard in shards:
        wait_for(f"{shard.name} is a primary", lambda: b"group_state:primary" in shard.call("GROUP", "INFO"))
    first.call("SHARD", "CREATE")
    second.call("SHARD", "JOIN", first.call("SHARD", "STATE"))
    wait_for("the shards hear each other", lambda: all(it.call("CLUSTER", "NODES").count(b" connected") == 2 for it in shards))
    ids = [shard.call("CLUSTER", "MYID").decode() for shard in shards]
    first.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *RANGES[1], "NODE", ids[1])
    wait_for("the slots have moved", lambda: all(len(it.call("CLUSTER", "SLOTS")) == 2 for it in shards))
    first.id, second.id = ids
    for shard, port in zip(shards, plain):
        for link, ports, field in [(resp.Connection(port), plain, b"port"), (shard.connect(), [first.port, second.port], b"tls-port")]:
            with contextlib.closing(link):
                check_redirection(link, shard, dict(zip(ids, ports)))
                check_lists(link, dict(zip(ids, ports)), field)
