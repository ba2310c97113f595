"""A release of the chart, and clients that know only its Service and its password, as an application does."""

import base64
import json
import secrets
from contextlib import closing
from typing import Any

from lib.commands import run
from lib.discovery import Address, by_sentinels, by_slots
from lib.kubernetes.cluster import TIMEOUT_S, Kubernetes, eventually
from lib.package_tests.api_server import APPS, CORE
from lib.package_tests.release import CLIENT_TIMEOUT_S, WRITE_PAUSE_S
from lib.resp import Connection
from lib.writers import KEYS, Load

SERVERS = "app.kubernetes.io/component=server"
# An ACL user of the servers, whose password is its name. Sentinels do not know it.
USER = "support"


class Release:
    def __init__(self, api: Kubernetes, mode: str, name: str = "seawall") -> None:
        """`name` is the start of the names of its objects. It differs from the default only in a parent chart."""
        self.api, self.name, self.password = api, name, ""
        self.values: dict[str, Any] = {"mode": mode, "image": {"pullPolicy": "Never"}, "config": f"user {USER} on >{USER} ~* +@all"}
        finder, port = (by_slots, 6379) if mode.endswith("cluster") else (by_sentinels, 26379)
        self.find = finder(lambda: [(name, port)], self.connect)
        self.load = Load.of_sets(self.find, WRITE_PAUSE_S)

    def helm(self, verb: str, **values: Any) -> None:
        self.values |= values
        chart = self.api.case.package("*.tgz")
        run("helm", verb, "seawall", chart, "--values=-", "--wait", f"--timeout={TIMEOUT_S}s", stdin=json.dumps(self.values))
        self.read_password()

    def use_secret(self) -> None:
        self.api.set_secret(f"{self.name}-own", {"password": secrets.token_hex()})
        self.values["auth"] = {"existingSecret": f"{self.name}-own"}

    def read_password(self) -> None:
        secret = self.values.get("auth", {}).get("existingSecret", f"{self.name}-login")
        self.password = base64.b64decode(self.api.get(f"{CORE}/secrets/{secret}")["data"]["password"]).decode()

    def connect(self, address: Address) -> Connection:
        return Connection(address[1], CLIENT_TIMEOUT_S, [self.password], address[0])

    def pods(self, selector: str = "app.kubernetes.io/name=seawall") -> dict[str, Any]:
        return self.own(f"{CORE}/pods?labelSelector={selector}")

    def own(self, path: str) -> dict[str, Any]:
        """The objects of this deployment in a collection, by their names."""
        return {it["metadata"]["name"]: it for it in self.api.get(path)["items"] if it["metadata"]["name"].startswith(self.name)}

    def primary(self) -> str:
        """The pod that takes the writes of the first key."""

        def find() -> list[str]:
            with closing(self.find(KEYS[0])) as server:
                server.call("SADD", KEYS[0], 0)
                return [name for name, pod in self.pods().items() if pod["status"].get("podIP") == server.socket.getpeername()[0]]

        return str(eventually("there is a primary", find)[0])

    def wait_until_ready(self) -> None:
        sets = self.own(f"{APPS}/statefulsets")
        wanted = {f"{name}-{number}" for name, it in sets.items() for number in range(it["spec"]["replicas"])}
        eventually("all pods are ready", lambda: " ".join(wanted - {name for name, pod in self.pods().items() if is_ready(pod)}) or True)


def is_ready(pod: Any) -> bool:
    conditions = {it["type"]: it["status"] for it in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]
