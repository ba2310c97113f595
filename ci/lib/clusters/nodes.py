"""A cluster of processes on this machine, and what an operator does with it."""
import collections, os, subprocess, time

from lib import servers, waiting
from lib.discovery import slot_of
from lib.ports import free_port
from lib.waiting import Failed

HOST = "127.0.0.1"
SLOTS = 16384
# Seconds that anything may take.
PATIENCE = 90
# Milliseconds. The first is so long that a busy machine causes no failover. The second is set while a primary is killed.
NODE_TIMEOUT, SHORT_NODE_TIMEOUT = 15000, 2000
# Seconds after which CLUSTER FAILOVER is sent again. Servers give it up after 5.
FAILOVER_RETRY = 12
OPTIONS = ["--cluster-enabled", "yes", "--cluster-node-timeout", str(NODE_TIMEOUT), "--cluster-replica-validity-factor", "0",
    "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1"]

# A line of CLUSTER NODES, as far as all nodes must agree on it.
Line = collections.namedtuple("Line", "address hostname flags primary epoch link slots")


def wait_for(what, condition):
    return waiting.wait_for(what, condition, PATIENCE, 0.1)


def expect(what, seen, expected):
    if seen != expected:
        raise Failed(f"{what}: expected {expected!r:.300}, seen {seen!r:.300}")


def parse_line(text):
    node_id, endpoint, flags, primary, _, _, epoch, link, *slots = text.split()
    address, _, hostname = endpoint.partition(",")
    return node_id, Line(address, hostname, flags.removeprefix("myself,"), primary, epoch if slots else None, link, slots)


class Node(servers.Server):
    def __init__(self, program, home, *options, port=None):
        port = port or free_port()
        self.address = f"{HOST}:{port}"
        super().__init__(f"{os.path.basename(home)} ({port})", program, home, *OPTIONS, *options, port=port)
        try:
            self.id = self.call("CLUSTER", "MYID").decode()
        except BaseException:
            self.kill()
            raise

    def view(self):
        """Its CLUSTER NODES, by node ID."""
        return dict(map(parse_line, self.call("CLUSTER", "NODES").decode().splitlines()))

    def line(self):
        return self.view()[self.id]

    def is_primary(self):
        return self.line().primary == "-"

    def is_up(self):
        return b"cluster_state:ok" in self.call("CLUSTER", "INFO")

    def slots(self):
        ranges = (text.split("-") for text in self.line().slots if text[0] != "[")
        return {slot for ends in ranges for slot in range(int(ends[0]), int(ends[-1]) + 1)}


class Cluster:
    """The processes end with the `with` block."""

    def __init__(self, home, cli="redis-cli"):
        self.home, self.cli = os.path.abspath(home), cli
        self.nodes, self.started = [], []
        self.last_step = "start"
        os.makedirs(home, exist_ok=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.started:
            server.kill()

    def log(self, text):
        with open(os.path.join(self.home, "steps.log"), "a") as log:
            print(time.strftime("%H:%M:%S"), text, file=log)

    def step(self, name):
        self.last_step = name
        self.log(f"=== {name}")

    def start_node(self, program, *options, port=None):
        node = Node(program, os.path.join(self.home, f"{len(self.started)}-{os.path.basename(program)}"), *options, port=port)
        self.started.append(node)
        self.nodes.append(node)
        return node

    def run(self, *words, status=0):
        """Runs a tool, answers its questions with yes, and returns its output."""
        words = [str(word) for word in words]
        self.log(" ".join(words))
        try:
            done = subprocess.run(words, input=b"yes\n" * 5, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=3 * PATIENCE)
        except subprocess.TimeoutExpired as e:
            raise Failed(f"{' '.join(words)} does not end: {(e.output or b'')[-400:]}") from None
        output = done.stdout.decode(errors="replace")
        self.log(output)
        if done.returncode != status:
            raise Failed(f"{' '.join(words)} exited with {done.returncode}: {output[-400:]}")
        return output

    def manage(self, *words, status=0):
        return self.run(self.cli, "--cluster", *words, "--cluster-yes", status=status)

    def create(self, programs, *options, first_port=None):
        """Starts these programs. The first half of all nodes become primaries, and the second half their replicas, in the same order."""
        for number, program in enumerate(programs):
            self.start_node(program, *options, port=first_port and first_port + number)
        self.step("create")
        self.manage("create", *(node.address for node in self.nodes), "--cluster-replicas", 1)
        # The tool pairs the nodes of one host at random.
        for primary, replica in zip(self.nodes, self.nodes[len(self.nodes) // 2:]):
            if replica.line().primary != primary.id:
                replica.call("CLUSTER", "REPLICATE", primary.id)
        self.settle()

    # ---- Roles.

    def running(self):
        return [node for node in self.nodes if node.alive()]

    def primaries(self):
        return [node for node in self.running() if node.is_primary()]

    def replicas_of(self, primary):
        return [node for node in self.running() if node.line().primary == primary.id]

    def owner(self, slot):
        return next(node for node in self.primaries() if slot in node.slots())

    # ---- Waiting.

    def disagreement(self):
        """The first difference between what a node says of itself and what another says of it."""
        views = {node: node.view() for node in self.nodes}
        for node, view in views.items():
            if set(view) != {other.id for other in self.nodes}:
                return f"{node.name} knows {sorted(line.address for line in view.values())}"
            for other in self.nodes:
                if view[other.id] != views[other][other.id]:
                    return f"{node.name} sees {view[other.id]}, {other.name} itself {views[other][other.id]}"

    def unsettled(self):
        for node in self.nodes:
            if not node.alive():
                raise Failed(f"{node.name} has exited with {node.process.returncode}")
            if not node.is_up():
                return f"the cluster state of {node.name} is not ok"
            if not node.is_primary() and not node.link_up():
                return f"{node.name}: {servers.tell_link(node)}"
        return self.disagreement()

    def settle(self):
        wait_for("all nodes agree and all replicas are connected", lambda: self.unsettled() or True)

    def wait_until_listed(self):
        """CLUSTER SLOTS hides a replica until its offset is known to be above 0."""
        for node in self.nodes:
            wait_for(f"{node.name} lists all replicas", lambda: all(len(row) > 3 for row in node.call("CLUSTER", "SLOTS")))

    def catch_up(self):
        """Waits until all replicas have all writes. No client may write meanwhile."""
        for primary in self.primaries():
            servers.in_step(primary, *self.replicas_of(primary), patience=PATIENCE)

    # ---- Changes.

    def reshard(self, source, target, count):
        self.step(f"reshard from {source.name} to {target.name}")
        before = len(target.slots())
        self.manage("reshard", source.address, "--cluster-from", source.id, "--cluster-to", target.id, "--cluster-slots", count)
        self.settle()
        expect(f"slots of {target.name}", len(target.slots()), before + count)

    def open_slot(self, slot, keys):
        """Begins to migrate a slot to another primary, and moves at most `keys` keys. Returns source and target."""
        source = self.owner(slot)
        target = next(node for node in self.primaries() if node is not source)
        target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        source.call("MIGRATE", HOST, target.port, "", 0, PATIENCE * 1000, "KEYS", *source.call("CLUSTER", "GETKEYSINSLOT", slot, keys))
        return source, target

    def close_slot(self, slot, source, target):
        for node in (target, source):
            node.call("CLUSTER", "SETSLOT", slot, "NODE", target.id)
        self.settle()

    def hand_over(self, primary):
        """CLUSTER FAILOVER at its replica. Returns the number of attempts."""
        replica, attempts = self.replicas_of(primary)[0], []
        self.step(f"CLUSTER FAILOVER from {primary.name} to {replica.name}")

        def promoted():
            if replica.is_primary():
                return True
            if not attempts or time.monotonic() > attempts[-1] + FAILOVER_RETRY:
                attempts.append(time.monotonic())
                self.log(f"attempt {len(attempts)}")
                replica.call("CLUSTER", "FAILOVER")

        wait_for(f"{replica.name} is promoted", promoted)
        self.settle()
        expect(f"the primary of {primary.name}", primary.line().primary, replica.id)
        return len(attempts)

    def set_node_timeout(self, milliseconds):
        for node in self.running():
            node.set("cluster-node-timeout", milliseconds)

    def kill_primary(self, primary):
        """Returns when its replica has replaced it. No client may write meanwhile, since such writes may be lost."""
        replica = self.replicas_of(primary)[0]
        self.step(f"failover from {primary.name}, which is killed, to {replica.name}")
        self.catch_up()
        primary.kill()
        self.set_node_timeout(SHORT_NODE_TIMEOUT)
        for node in self.running():
            wait_for(f"{node.name} sees {replica.name} promoted", lambda: node.view()[replica.id].slots and node.is_up())
        self.set_node_timeout(NODE_TIMEOUT)

    def restart(self, *nodes):
        """Starts nodes that have ended."""
        self.step(f"restart of {', '.join(node.name for node in nodes)}")
        for node in nodes:
            node.start()
        # Until then a replica may answer LOADING.
        self.settle()
        for node in nodes:
            expect(f"the ID of {node.name}", node.call("CLUSTER", "MYID").decode(), node.id)
