"""A release of the chart, and clients that know only its Service and its password, as an application does."""

import base64
import json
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
    def __init__(self, api: Kubernetes, mode: str) -> None:
        self.api, self.password = api, ""
        self.values: dict[str, Any] = {"mode": mode, "image": {"pullPolicy": "Never"}, "config": f"user {USER} on >{USER} ~* +@all"}
        finder, port = (by_slots, 6379) if mode.endswith("cluster") else (by_sentinels, 26379)
        self.find = finder(lambda: [("seawall", port)], self.connect)
        self.load = Load.of_sets(self.find, WRITE_PAUSE_S)

    def helm(self, verb: str, **values: Any) -> None:
        self.values |= values
        chart = self.api.case.package("*.tgz")
        run("helm", verb, "seawall", chart, "--values=-", "--wait", f"--timeout={TIMEOUT_S}s", stdin=json.dumps(self.values))
        self.password = base64.b64decode(self.api.get(f"{CORE}/secrets/seawall-login")["data"]["password"]).decode()

    def connect(self, address: Address) -> Connection:
        return Connection(address[1], CLIENT_TIMEOUT_S, [self.password], address[0])

    def pods(self, selector: str = "app.kubernetes.io/name=seawall") -> dict[str, Any]:
        return {pod["metadata"]["name"]: pod for pod in self.api.get(f"{CORE}/pods?labelSelector={selector}")["items"]}

    def primary(self) -> str:
        """The pod that takes the writes of the first key."""

        def find() -> list[str]:
            with closing(self.find(KEYS[0])) as server:
                server.call("SADD", KEYS[0], 0)
                return [name for name, pod in self.pods().items() if pod["status"].get("podIP") == server.socket.getpeername()[0]]

        return str(eventually("there is a primary", find)[0])

    def wait_until_ready(self) -> None:
        sets = self.api.get(f"{APPS}/statefulsets")["items"]
        wanted = {f"{it['metadata']['name']}-{number}" for it in sets for number in range(it["spec"]["replicas"])}
        eventually("all pods are ready", lambda: " ".join(wanted - {name for name, pod in self.pods().items() if is_ready(pod)}) or True)


def is_ready(pod: Any) -> bool:
    conditions = {it["type"]: it["status"] for it in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]
