"""A release of the chart whose pods run, and its clients."""

import ssl
from contextlib import closing
from pathlib import Path
from typing import Any

from lib.discovery import Address, by_sentinels, by_slots
from lib.package_tests.api_server import CORE, ApiServer
from lib.package_tests.case import Case, eventually
from lib.package_tests.containers import unpack
from lib.package_tests.kubelet import Kubelet, Pod
from lib.resp import Connection
from lib.writers import KEYS, Load

PASSWORD = "a \"pass' $word\\ #with ü"
WRITE_PAUSE_S = 0.02
# A client notices only by this that its server has lost power.
CLIENT_TIMEOUT_S = 3


class Release:
    """An installed release whose pods are ready, and its clients."""

    def __init__(self, case: Case, mode: str, chart: Path | None = None) -> None:
        self.case, self.mode, self.api = case, mode, ApiServer(case)
        self.has_shards, self.is_strong = mode.endswith("cluster"), mode in ("group", "strong-cluster")
        self.password = PASSWORD
        self.tls: ssl.SSLContext | None = None
        self.values: dict[str, Any] = {"mode": mode, "auth": {"existingSecret": "own"}}
        self.kubelet = Kubelet(case, self.api, unpack(case, "*-image.tar"), "seawall")
        self.api.run_job = self.kubelet.run_hook
        self.api.set_secret("own", {"password": self.password})
        self.api.install("seawall", self.values, chart)
        self.kubelet.reconcile()
        self.find = (by_slots if self.has_shards else by_sentinels)(self.endpoints, self.connect)
        self.load = Load.of_sets(self.find, WRITE_PAUSE_S)
        self.service = self.api.get(f"{CORE}/services/seawall")["spec"]

    def upgrade(self, **values: Any) -> None:
        self.values |= values
        self.api.install("seawall", self.values)
        self.kubelet.reconcile()

    def pods(self, component: str = "server") -> list[Pod]:
        return [pod for _, pod in sorted(self.kubelet.pods.items()) if pod.spec["containers"][0]["name"] == component]

    def endpoints(self) -> list[Address]:
        """The pods behind the Service for clients."""
        selector, (port,) = self.service["selector"].items(), self.service["ports"]
        pods = [pod for pod in list(self.kubelet.pods.values()) if selector <= pod.template["metadata"]["labels"].items()]
        if not pods:
            raise ConnectionError("the Service has no pods")
        return [(pod.host, port["port"]) for pod in pods]

    def connect(self, address: Address) -> Connection:
        """Knows only host names, so it also shows that clients are given no IP addresses."""
        pod = {pod.host: pod for pod in list(self.kubelet.pods.values()) if pod.containers}.get(address[0])
        if not pod:
            raise ConnectionError(f"no pod has the name {address[0]}")
        return self.log_in(pod.sandbox.ip, address, pod.env["REDISCLI_AUTH"])

    def log_in(self, ip: str, address: Address, password: str) -> Connection:
        connection = Connection(address[1], CLIENT_TIMEOUT_S, host=ip)
        if self.tls:
            connection.file.close()
            connection.socket = self.tls.wrap_socket(connection.socket, server_hostname=address[0])
            connection.file = connection.socket.makefile("rb")
        connection.call("AUTH", password)
        return connection

    def ask(self, pod: Pod, *words: object, port: int = 6379) -> Any:
        def reply() -> list[Any]:
            with closing(self.connect((pod.host, port))) as connection:
                return [connection.call(*words)]

        return eventually(f"{pod.name} answers {words!r:.200}", reply)[0]

    def primary(self) -> Pod:
        """That of the first key."""
        with closing(eventually("there is a primary", lambda: self.find(KEYS[0]))) as connection:
            return next(pod for pod in self.pods() if pod.sandbox.ip == connection.socket.getpeername()[0])

    def replace(self) -> None:
        self.kubelet.create_missing()
        self.kubelet.wait_until_ready()

    def wait_for_replicas(self) -> None:
        """Waits until the replicas have all writes, and the sentinels know them. No client may write meanwhile."""
        if not self.is_strong:
            eventually("each shard has one primary, and its replicas have all writes", self.are_in_step)
        for pod in self.pods("sentinel"):
            self.wait_for_sentinel(pod)

    def are_in_step(self) -> bool | str:
        roles = {pod: self.ask(pod, "ROLE") for pod in self.pods()}
        primaries = {pod: role[1] for pod, role in roles.items() if role[0] == b"master"}
        offsets = {name.encode(): offset for pod, offset in primaries.items() for name in (pod.host, pod.sandbox.ip)}
        have_all = all(role[3:] == [b"connected", offsets.get(role[1])] for pod, role in roles.items() if pod not in primaries)
        return (have_all and len(primaries) == len({pod.name.rpartition("-")[0] for pod in roles})) or str(list(roles.values()))

    def wait_for_sentinel(self, pod: Pod) -> None:
        def knows_all() -> bool | str:
            listed = [*self.ask(pod, "SENTINEL", "REPLICAS", "main", port=26379), *self.ask(pod, "SENTINEL", "SENTINELS", "main", port=26379)]
            flags = sorted(fields[fields.index(b"flags") + 1] for fields in listed)
            return flags == [b"sentinel"] * (len(self.pods("sentinel")) - 1) + [b"slave"] * (len(self.pods()) - 1) or str(flags)

        eventually(f"{pod.name} knows the other pods, and no more", knows_all)
        named = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]
        eventually(f"{pod.name} names the primary", lambda: self.ask(pod, *named, port=26379)[0].decode() == self.primary().host)
