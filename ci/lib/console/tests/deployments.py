"""Real deployments on loopback, and a console in front of one."""

import base64
import http.client
import json
import os
import subprocess
from urllib.parse import urlsplit

from lib.ports import free_port
from lib.programs import installed
from lib.resp import Refused
from lib.servers import Server, all_up
from lib.waiting import wait_for

OURS = os.environ["SERVER"]
TIMEOUT_S = 90


def address(server):
    return f"127.0.0.1:{server.port}"


def as_bytes(word):
    return word if isinstance(word, bytes) else str(word).encode()


def wire(*words):
    return [base64.b64encode(as_bytes(word)).decode() for word in words]


class Sentinel(Server):
    def words(self):
        file = f"{self.home}/sentinel.conf"
        with open(file, "a") as config:
            config.write(f"port {self.port}\nbind 127.0.0.1\n")
        return [*self.command, file, "--sentinel"]


class Deployment:
    """Timeouts are so long that a busy machine causes no failover, until they are shortened."""

    def __init__(self, stack, home, kind, program, options):
        self.stack, self.home, self.options = stack, home, options
        self.program = OURS if program == "ours" else installed()[program]
        self.servers, self.sentinels = [], []
        getattr(self, f"start_{kind}")()
        self.first = self.servers[0]

    def launch(self, kind, *options, port=None):
        port = port or free_port()
        server = kind(str(port), self.program, str(self.home / str(port)), *options, port=port)
        self.stack.callback(server.kill)
        return server

    def start_single(self, *options, port=None):
        self.servers.append(self.launch(Server, "--repl-diskless-sync-delay", "0", *options, *self.options, port=port))
        return self.servers[-1]

    def start_replicas(self):
        primary = self.start_single()
        all_up(*[self.start_single("--replicaof", "127.0.0.1", str(primary.port)) for _ in range(2)])

    def start_sentinel(self):
        self.start_replicas()
        self.sentinels = [self.launch(Sentinel) for _ in range(3)]
        for it in self.sentinels:
            it.call("SENTINEL", "MONITOR", "shop", "127.0.0.1", self.servers[0].port, 2)
        wait_for("the sentinels know all nodes", lambda: all("slaves=2,sentinels=3" in it.info("master0") for it in self.sentinels))

    def start_cluster(self):
        nodes = [self.start_single("--cluster-enabled", "yes", "--cluster-port", str(free_port())) for _ in range(6)]
        self.create_cluster(*map(address, nodes), "--replicas", "1")
        all_up(*[it for it in nodes if it.info("role") == "slave"])

    def start_group(self, name="shop", *options):
        ports = [free_port() for _ in range(3)]
        group = ["--group", name, *[f"127.0.0.1:{port}" for port in ports]]
        members = [self.start_single("--appendonly", "yes", "--group-timeout", "5000", *options, *group, port=port) for port in ports]
        wait_for("the group has a primary", lambda: any(it.info("group_state") == "primary" for it in members))
        return address(members[0])

    def start_strong_cluster(self):
        self.create_cluster(*[self.start_group(name, "--cluster-enabled", "yes") for name in ("one", "two")])

    def create_cluster(self, *arguments):
        subprocess.run([OURS, "cluster", "create", *arguments], check=True, timeout=TIMEOUT_S)
        wait_for("the cluster is up", lambda: all(b"cluster_state:ok" in it.call("CLUSTER", "INFO") for it in self.servers))

    def primaries(self):
        return [it for it in self.servers if it.alive() and it.info("role") == "master"]

    def owner(self, key):
        def serves(server):
            return server.call("PING") and not isinstance(server.connection.pipeline([("TYPE", key)])[0], Refused)

        # Sentinels close the connections of a server whose role they change.
        return wait_for(f"a primary serves {key}", lambda: list(filter(serves, self.primaries())), pause=0.1)[0]

    def call(self, command, key, *rest):
        return self.owner(key).call(*command.split(), key, *rest)

    def cli(self, command, key, *rest):
        """The bytes that `seawall cli` reads."""
        line = " ".join('"' + "".join(f"\\x{byte:02x}" for byte in as_bytes(word)) + '"' for word in (command, key, *rest))
        words = [OURS, "cli", "-p", str(self.owner(key).port), "--raw"]
        return subprocess.run(words, input=line.encode(), capture_output=True, check=True, timeout=TIMEOUT_S).stdout[:-1]

    def shorten_timeouts(self):
        for it in self.sentinels:
            it.call("SENTINEL", "SET", "shop", "down-after-milliseconds", 2000, "failover-timeout", 10000)
        for it in filter(Server.alive, self.servers):
            it.set("cluster-node-timeout", 3000)


class Console:
    """The process, and calls to it without a browser."""

    def __init__(self, stack, home, port, options):
        self.port, self.token = free_port(), None
        self.origin, self.log = f"http://127.0.0.1:{self.port}", home / f"console-{self.port}.log"
        words = [OURS, "console", f"127.0.0.1:{port}", "--listen", f"127.0.0.1:{self.port}", "--timeout", "10", *options]
        with self.log.open("w") as log:
            self.process = stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True))
        stack.callback(self.process.kill)
        self.link = self.read_link()

    def read_link(self):
        line = self.process.stdout.readline()
        assert line.startswith("Open "), self.log.read_text()
        return line.split()[1]

    def new_link(self):
        print(file=self.process.stdin, flush=True)
        return self.read_link()

    def post(self, name, body, **changed):
        """The status and the JSON. A header that is changed to None is left out."""
        headers = {"Origin": self.origin, "Content_Type": "application/json", "Authorization": f"Bearer {self.token}", **changed}
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_S)
        connection.request("POST", f"/api/{name}", json.dumps(body), {key.replace("_", "-"): it for key, it in headers.items() if it})
        with connection.getresponse() as response:
            return response.status, json.load(response)

    def call(self, name, **body):
        self.token = self.token or self.post("login", {"token": urlsplit(self.new_link()).fragment})[1]["token"]
        status, result = self.post(name, {"db": 0, **body})
        assert status == 200, result
        return result
