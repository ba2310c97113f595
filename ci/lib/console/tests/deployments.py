"""Real deployments on loopback, and a console in front of one."""

import base64
import http.client
import json
import os
import shlex
import subprocess
import tempfile
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from lib.ports import free_port
from lib.programs import installed
from lib.resp import Refused
from lib.servers import Server
from lib.topologies.cluster import start_cluster
from lib.topologies.group import start_group
from lib.topologies.replicated import start_replicated
from lib.topologies.sentinel import start_with_sentinel
from lib.topologies.site import PLAIN, PROMPT_RESYNCS, Site
from lib.topologies.strong_cluster import start_strong_cluster
from lib.waiting import wait_for

OURS = os.environ["SERVER"]
TIMEOUT_S = 90


def as_bytes(word):
    return word if isinstance(word, bytes) else str(word).encode()


def wire(*words):
    return [base64.b64encode(as_bytes(word)).decode() for word in words]


# Timeouts are so long that a busy machine causes no failover, until they are shortened.
GROUP_OPTIONS = ("--group-timeout", "5000")
STARTS = {
    "single": partial(start_replicated, launches=[PLAIN]),
    "replicas": start_replicated,
    "sentinel": partial(start_with_sentinel, name="shop", down_after_ms=30000),
    "cluster": start_cluster,
    "group": lambda site, *options: start_group(site, *GROUP_OPTIONS, *options, name="shop", timeout_s=TIMEOUT_S),
    "strong_cluster": lambda site, *options: start_strong_cluster(site, *GROUP_OPTIONS, *options),
}


class Backend:
    """The servers behind a console, in any topology. A test reaches them directly, to compare with what the console shows."""

    def __init__(self, stack, home, kind, program, options):
        command = shlex.quote(OURS if program == "ours" else installed()[program])
        self.site = Site(command, Path(tempfile.mkdtemp(dir=home)), stack)
        topology = STARTS[kind](self.site, *options)
        self.servers, self.sentinels = list(topology.servers), getattr(topology, "sentinels", [])
        self.first = self.servers[0]

    def start_single(self, *options):
        self.servers.append(self.site.start(f"single-{len(self.servers)}", *PROMPT_RESYNCS, *options))
        return self.servers[-1]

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

    def call(self, name, /, **body):
        self.token = self.token or self.post("login", {"token": urlsplit(self.new_link()).fragment})[1]["token"]
        status, result = self.post(name, {"db": 0, **body})
        assert status == 200, result
        return result
