"""A cluster in which every shard has one node of Seawall and one of another server."""
import contextlib

from lib.clusters import data, writers
from lib.clusters.nodes import expect, slot_of


def hostname(node):
    return f"node-{node.port}.example"


def announce_hostnames(cluster):
    """Nothing resolves these names: redirections still name addresses."""
    cluster.step("host names")
    for node in cluster.nodes:
        node.set("cluster-announce-hostname", hostname(node))
        node.options += ["--cluster-announce-hostname", hostname(node)]
    cluster.settle()
    check_hostnames(cluster)


def check_hostnames(cluster):
    names = {node.id: hostname(node) for node in cluster.nodes}
    for node in cluster.nodes:
        expect(f"host names at {node.name}", {node_id: line.hostname for node_id, line in node.view().items()}, names)
        for row in node.call("CLUSTER", "SLOTS"):
            for _, _, node_id, more in row[2:]:
                expect(f"CLUSTER SLOTS at {node.name}", more, [b"hostname", names[node_id.decode()].encode()])


def check_delivery(cluster, subscribe, publish, channel, senders, receivers):
    """Each receiver gets each message once. A second copy could come through the replication stream."""
    cluster.step(f"{publish} {channel}")
    with contextlib.ExitStack() as stack:
        links = {node: stack.enter_context(contextlib.closing(node.connect())) for node in receivers}
        for link in links.values():
            link.call(subscribe, channel)
        for sender in senders:
            sender.call(publish, channel, sender.name)
            for node, link in links.items():
                cluster.log(f"from {sender.name} to {node.name}")
                expect(f"the message at {node.name}", link.reply()[1:], [channel.encode(), sender.name.encode()])
        cluster.catch_up()
        for node, link in links.items():
            expect(f"the reply after the last message at {node.name}", link.call("PING"), [b"pong", b""])


def check_pubsub(cluster):
    check_delivery(cluster, "SUBSCRIBE", "PUBLISH", "news", cluster.nodes, cluster.nodes)
    for channel in data.TAGS[-3:]:
        primary = cluster.owner(slot_of(channel))
        check_delivery(cluster, "SSUBSCRIBE", "SPUBLISH", channel, [primary], [primary, *cluster.replicas_of(primary)])


def kill_and_rejoin(cluster, load, slot):
    primary = cluster.owner(slot)
    cluster.kill_primary(primary)
    with load.running():
        cluster.restart(primary)
    expect(f"whether {primary.name} is a primary", primary.is_primary(), False)


def restart_all(cluster):
    cluster.step("shutdown of all nodes")
    cluster.catch_up()
    before = {node: node.line() for node in cluster.nodes}
    # Replicas stop first and start last, so that none is promoted however long this takes.
    order = sorted(cluster.nodes, key=lambda node: node.is_primary())
    for node in order:
        node.shut_down()
    cluster.restart(*reversed(order))
    for node in order:
        expect(f"{node.name} after the restart", node.line(), before[node])


def run(cluster, ours, other, hostnames=False):
    cluster.create([ours, other, ours, other, ours, other], "--appendonly", "yes")
    if hostnames:
        announce_hostnames(cluster)
    samples, load = data.Samples(cluster), writers.Load(cluster, writers.Plain(), writers.Transaction())
    first, second = cluster.nodes[:2]
    with load.running():
        cluster.reshard(first, second, 10)
        cluster.reshard(second, first, 30)
        attempts = cluster.hand_over(first) + cluster.hand_over(second)
    data.verify(cluster, samples, load)
    check_pubsub(cluster)
    for tag in data.TAGS[-3:-1]:
        kill_and_rejoin(cluster, load, slot_of(tag))
    restart_all(cluster)
    with load.running():
        cluster.manage("check", first.address)
    if hostnames:
        check_hostnames(cluster)
    data.verify(cluster, samples, load)
    return f"{load.summary()}, {attempts} attempts for 2 manual failovers"
