"""A real Prometheus that scrapes the nodes and evaluates the alerts as they are shipped."""

import json
import subprocess
import time
import urllib.error
import urllib.parse
from collections.abc import Sequence
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path
from typing import Any

from lib.commands import start_program
from lib.monitoring.deployments import get, instance, wait_for
from lib.ports import free_port
from lib.programs import ROOT
from lib.servers import Server
from lib.waiting import Failed

SHIPPED = ROOT / "packaging/monitoring"
INTERVAL = "2s"


def promtool(*words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(["promtool", *words], input=text, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


class Prometheus:
    """It finds its targets some seconds after its start."""

    def __init__(self, stack: ExitStack, home: Path, nodes: Sequence[Server]) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        job = {"job_name": "seawall", "static_configs": [{"targets": [instance(node) for node in nodes]}]}
        intervals = {"scrape_interval": INTERVAL, "evaluation_interval": INTERVAL}
        file = home / "prometheus.yml"
        file.write_text(json.dumps({"global": intervals, "rule_files": [str(SHIPPED / "alerts.yml")], "scrape_configs": [job]}))
        options = [f"--config.file={file}", f"--storage.tsdb.path={home / 'prometheus'}", f"--web.listen-address={self.address}"]
        start_program(stack, ["prometheus", *options], home / "prometheus.log")
        self.size = len(nodes)

    def ask(self, route: str, **parameters: str) -> Any:
        try:
            return json.loads(get(f"http://{self.address}/api/v1/{route}?{urllib.parse.urlencode(parameters)}"))["data"]
        except urllib.error.HTTPError as error:
            # It answers 503 while it starts.
            if error.code == 503:
                raise
            raise Failed(f"Prometheus refuses {parameters}: {error.read().decode()}") from None

    def labels(self, query: str) -> list[dict[str, str]]:
        """The labels of each series that the query returns now."""
        return [series["metric"] for series in self.ask("query", query=query)["result"]]

    def wait_for_scrapes(self) -> None:
        def all_are_up() -> bool | str:
            targets = self.ask("targets")["activeTargets"]
            failing = {target["scrapeUrl"]: target["lastError"] for target in targets if target["health"] != "up"}
            return (len(targets) == self.size and not failing) or f"{len(targets)} targets, failing: {failing}"

        wait_for("Prometheus scrapes each node", all_are_up)

    def wait_for_rules(self) -> None:
        """Waits until each rule has been evaluated without an error, at a time after this call."""
        since = time.time()

        def are_evaluated() -> bool | str:
            rules = [rule for group in self.ask("rules")["groups"] for rule in group["rules"]]
            late = {it["name"]: it.get("lastError") for it in rules if it["health"] != "ok" or unix_time(it["lastEvaluation"]) < since}
            return (bool(rules) and not late) or str(late)

        wait_for("Prometheus evaluates each rule", are_evaluated)


def unix_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()
