"""The subcommands of redis-cli --cluster, and redis-benchmark --cluster, on a cluster of Seawall."""
import contextlib, os

from lib import servers
from lib.clusters import data, nodes, writers
from lib.clusters.nodes import expect
from lib.clusters.router import Router


def check(cluster, text="All 16384 slots covered", status=0):
    output = cluster.manage("check", cluster.nodes[0].address, status=status)
    expect(f"whether check says '{text}'", text in output, True)


def fix(cluster):
    cluster.manage("fix", cluster.nodes[0].address)
    cluster.settle()
    check(cluster)


def fix_open_slot(cluster):
    cluster.step("fix of an open slot")
    cluster.open_slot(nodes.slot_of(data.TAGS[-1]), keys=5)
    check(cluster, "slots are open", status=1)
    fix(cluster)


def fix_uncovered_slot(cluster):
    cluster.step("fix of an uncovered slot")
    slot = nodes.SLOTS - 1
    owner = cluster.owner(slot)

    def uncovered():
        # A message that was under way can assign the slot again.
        knowing = [node for node in cluster.nodes if any(row[1] == slot for row in node.call("CLUSTER", "SLOTS"))]
        for node in knowing:
            node.call("CLUSTER", "DELSLOTS", slot)
        return not knowing

    owner.call("CLUSTER", "DELSLOTS", slot)
    nodes.wait_for(f"no node knows an owner of slot {slot}", uncovered)
    check(cluster, "Not all 16384 slots are covered", status=1)
    fix(cluster)


def add_node(cluster, program, primary=None):
    cluster.step("add-node of a replica" if primary else "add-node of a primary")
    node = cluster.start_node(program)
    role = ["--cluster-slave", "--cluster-master-id", primary.id] if primary else []
    cluster.manage("add-node", node.address, cluster.nodes[0].address, *role)
    cluster.settle()
    expect(f"the primary of {node.name}", node.line().primary, primary.id if primary else "-")
    return node


def rebalance(cluster, node, weight):
    """All other primaries have the weight 1."""
    cluster.step(f"rebalance with weight {weight} for {node.name}")
    cluster.manage("rebalance", cluster.nodes[0].address, "--cluster-use-empty-masters", "--cluster-threshold", 0.01,
        "--cluster-weight", f"{node.id}={weight}")
    cluster.settle()
    expect(f"whether {node.name} has slots", bool(node.slots()), weight > 0)


def delete_node(cluster, node):
    cluster.step(f"del-node of {node.name}")
    cluster.manage("del-node", cluster.nodes[0].address, node.id)
    cluster.nodes.remove(node)
    cluster.settle()
    expect(f"the nodes that {node.name} knows", list(node.view()), [node.id])


def import_keys(cluster, program):
    cluster.step("import")
    source = servers.Server("source", program, os.path.join(cluster.home, "source"))
    cluster.started.append(source)
    keys = [f"imported:{number}" for number in range(200)]
    for key in keys:
        source.call("SET", key, key)
    cluster.manage("import", cluster.nodes[0].address, "--cluster-from", f"{nodes.HOST}:{source.port}")
    expect("keys left at the source", source.call("DBSIZE"), 0)
    with contextlib.closing(Router(cluster)) as router:
        for key in keys:
            expect(key, router.call("GET", key), key.encode())


def benchmark(cluster):
    cluster.step("benchmark")
    program = cluster.cli.removesuffix("cli") + "benchmark"
    output = cluster.run(program, "--cluster", "-p", cluster.nodes[0].port, "-n", 1000, "-c", 6, "-t", "set,get,hset,mset", "-q")
    expect("the number of results", output.count("requests per second"), 4)
    expect("complaints", [line for line in output.lower().splitlines() if "error" in line or "warning" in line], [])


def run(cluster, ours):
    cluster.create([ours] * 6)
    check(cluster)
    # add-node has to copy the library, or FCALL fails at the new node.
    cluster.manage("call", cluster.nodes[0].address, "FUNCTION", "LOAD", writers.LIBRARY, "--cluster-only-masters")
    samples, load = data.Samples(cluster), writers.Load(cluster, writers.Plain(), writers.Function())
    with load.running():
        cluster.reshard(*cluster.nodes[:2], 10)
        primary = add_node(cluster, ours)
        replica = add_node(cluster, ours, primary)
        rebalance(cluster, primary, 0.01)
    data.verify(cluster, samples, load)
    with load.running():
        rebalance(cluster, primary, 0)
    delete_node(cluster, replica)
    delete_node(cluster, primary)
    # Without load: fix can move keys back to a source that still answers ASK, which splits a key with any server.
    fix_open_slot(cluster)
    fix_uncovered_slot(cluster)
    import_keys(cluster, ours)
    benchmark(cluster)
    data.verify(cluster, samples, load)
    return load.summary()
