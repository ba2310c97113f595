"""Servers that listen for TLS, and the folder, certificates and processes of one case."""
import functools, os, pathlib

from lib import servers
from lib.clusters import nodes
from lib.ports import free_port
from lib.secured import pki, tls, users


def directives(identity, prefix="tls"):
    """The lines that make a server present this identity. With the prefix tls-client they apply to outgoing connections."""
    lines = [f'{prefix}-cert-file "{identity.cert}"', f'{prefix}-key-file "{identity.key}"']
    return lines + [f'{prefix}-key-file-pass "{identity.passphrase}"'] * bool(identity.passphrase)


class Server(servers.Server):
    """Started from a configuration file. `port` is its TLS port, to which the tests connect with the identity `client`."""

    LINES = ['save ""', "repl-diskless-sync-delay 0"]

    def __init__(self, deployment, program, *lines, identity=None, client=None, auth=(), core=None):
        identity, port = identity or deployment.identity, free_port()
        name = f"{len(deployment.started)}-{os.path.basename(program)}"
        home = os.path.join(deployment.home, name)
        self.file, self.context = f"{home}.conf", tls.context(client or identity)
        lines = [f"bind {nodes.HOST}", "port 0", f"tls-port {port}", f'dir "{home}"', "tls-replication yes", *directives(identity),
            f'tls-ca-cert-{"dir" if identity.ca.is_dir() else "file"} "{identity.ca}"', *self.LINES, *lines]
        pathlib.Path(self.file).write_text("".join(f"{line}\n" for line in lines))
        self.process = None
        deployment.started.append(self)
        # Not super(): subclasses also inherit from a node or a sentinel without TLS, whose constructor must not run.
        servers.Server.__init__(self, f"{name} ({port})", program, home, auth=auth, core=core, port=port)

    def words(self):
        return [*([] if self.core is None else ["taskset", "-c", str(self.core)]), *self.command, self.file]

    def connect(self, patience=nodes.PATIENCE):
        return tls.Connection(self.port, self.context, self.auth, patience)

    def kill(self):
        if self.process:
            super().kill()


class Node(Server, nodes.Node):
    LINES = [*Server.LINES, "tls-cluster yes", *(f"{name[2:]} {value}" for name, value in zip(nodes.OPTIONS[::2], nodes.OPTIONS[1::2]))]

    def __init__(self, deployment, program, *lines):
        super().__init__(deployment, program, *users.OF_SERVER, *lines, auth=users.ADMIN)
        self.address, self.id = f"{nodes.HOST}:{self.port}", self.call("CLUSTER", "MYID").decode()


class Deployment(nodes.Cluster):
    """A cluster over TLS. A case without nodes uses it for its log and to end its servers."""

    @functools.cached_property
    def pki(self):
        return pki.Pki(os.path.join(self.home, "pki"))

    @functools.cached_property
    def identity(self):
        return self.pki.issue()

    def start(self, program, *lines, **options):
        return Server(self, program, *lines, **options)

    def start_with_users(self, program, *lines):
        return self.start(program, *users.OF_SERVER, *lines, auth=users.ADMIN)

    def start_node(self, program, *lines, port=None):
        self.nodes.append(Node(self, program, *lines))
        return self.nodes[-1]

    def restart(self, *ended):
        """Asks a node nothing outside a wait: a replica of Redis can answer LOADING again right after its start."""
        self.step(f"restart of {', '.join(node.name for node in ended)}")
        for node in ended:
            node.start()
        self.settle()

    def tool_options(self):
        """For redis-cli and redis-benchmark."""
        return ["--tls", "--cert", self.identity.cert, "--key", self.identity.key, "--cacert", self.identity.ca]

    def manage(self, *words, status=0):
        return super().manage(*words, *self.tool_options(), "--user", users.ADMIN[0], "--pass", users.ADMIN[1], status=status)
