"""Which alerts each fault must raise, and that the dashboard's panels have data."""

import json
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial

from lib.monitoring.deployments import (
    DOWN_AFTER_MS,
    MARKUP,
    SHORT_DOWN_AFTER_MS,
    Deployments,
    Failovers,
    instance,
    silent,
    wait_for,
)
from lib.monitoring.prometheus import SHIPPED, Prometheus, promtool
from lib.programs import ROOT
from lib.resp import Refused
from lib.servers import Server
from lib.waiting import Failed

# The longest `for` of an alert that is awaited here is two minutes.
PATIENCE_S = 240
# They tell of the past, so they outlast the fault that has raised them.
LASTING = {"Failover", "FailoversAborted", "FailoverLostWrites", "OutOfMemory", "ReplicaLost", "FullResyncsRepeat"}
VARIABLES = {"$job": "seawall", "$instance": ".+", "$__rate_interval": "1m"}

# An alert's name without "Seawall", and an instance.
Alert = tuple[str, str]


def at(name: str, *nodes: Server) -> set[Alert]:
    return {(name, instance(node)) for node in nodes}


class Alerts:
    """With `accepts_pending`, an alert counts as soon as its condition holds. promtool tests how long each waits."""

    def __init__(self, prometheus: Prometheus, deployments: Deployments, accepts_pending: bool) -> None:
        self.prometheus, self.deployments, self.accepts_pending = prometheus, deployments, accepts_pending

    def raised(self, query: str = "ALERTS") -> set[Alert]:
        return {(it["alertname"].removeprefix("Seawall"), it["instance"]) for it in self.prometheus.labels(query)}

    def expect(self, expected: set[Alert], possible: Iterable[str] = LASTING, meanwhile: Callable[[], object] = bool) -> None:
        """Waits until these alerts are raised, and no others, except those whose names are `possible`."""

        def holds() -> bool | str:
            meanwhile()
            missing = expected - self.raised("ALERTS" if self.accepts_pending else 'ALERTS{alertstate="firing"}')
            others = {alert for alert in self.raised() - expected if alert[0] not in possible}
            return not (missing or others) or f"missing {sorted(missing)}, unexpected {sorted(others)}"

        wait_for("the right alerts", holds, PATIENCE_S)
        print(f"  {', '.join(sorted({name for name, _ in expected})) or 'no alert'}")

    def healthy(self, possible: Iterable[str] = ()) -> None:
        self.prometheus.wait_for_scrapes()
        self.prometheus.wait_for_rules()
        self.expect(set(), possible)

    def killed(self, failovers: Failovers) -> None:
        """Before the cluster has failed over."""
        it = self.deployments
        expected = at("Down", *failovers.killed) | at("ClusterDown", *it.cluster.running()) | at("ReplicaLinkDown", failovers.heir)
        expected |= at("Failover", *it.sentinels, *it.group.running()) | at("GroupVoterDown", *it.group.running())
        self.expect(expected)
        down = {labels["instance"] for labels in self.prometheus.labels("redis_up == 0")}
        if not down >= set(map(instance, failovers.killed)):
            raise Failed(f"redis_up is 0 only at {down}")

    def filled(self) -> None:
        server = self.deployments.single
        server.set("maxmemory", server.number("used_memory") + (2 << 20))

        def write() -> None:
            with suppress(Refused):
                for _ in range(1000):
                    server.call("RPUSH", "filling", "x" * 10000)

        self.expect(at("MemoryNearlyFull", server) | at("OutOfMemory", server), meanwhile=write)
        server.set("maxmemory", "1gb")

    def replica_cut_off(self) -> None:
        it = self.deployments
        it.link.cut(back=False)
        it.primary.call("INCR", "at risk")
        self.expect(at("ReplicaLinkDown", it.replica) | at("ReplicaLost", it.primary) | at("WritesAtRisk", it.primary))
        it.link.mend()

    def primaries_cut_off(self) -> None:
        """Of each deployment with failovers only the primary is left, in the first with one sentinel."""
        it = self.deployments
        watched, sentinel, shard, member = it.watched.primary(), it.sentinels[0], it.cluster.primaries()[0], it.group.primary()
        left = [it.single, it.primary, it.replica, watched, sentinel, shard, member]
        gone = [node for node in it.nodes() if node not in left]
        it.set_down_after(SHORT_DOWN_AFTER_MS)
        with silent(gone):
            expected = at("Down", *gone) | at("Fenced", sentinel) | at("SentinelNoQuorum", sentinel) | at("WritesDelayed", watched)
            expected |= at("ClusterDown", shard) | at("GroupHasNoPrimary", member) | at("GroupVoterDown", member)
            expected |= at("ProxyHasNoPrimary", member)
            self.expect(expected, LASTING | {"NotReady", "WritesDelayed"})
        it.set_down_after(DOWN_AFTER_MS)


def check_labels(prometheus: Prometheus) -> None:
    def has_markup() -> bool | str:
        names = {labels["master_name"] for labels in prometheus.labels("seawall_sentinel_fenced")}
        hosts = {labels["slave_ip"] for labels in prometheus.labels("redis_connected_slave_offset_bytes")}
        return (names, hosts) == ({"main", MARKUP}, {"127.0.0.1", MARKUP}) or str((names, hosts))

    wait_for("a name with markup, quotes and a backslash arrives as it is", has_markup)


def check_dashboard(prometheus: Prometheus) -> None:
    """Needs a failover before it."""
    dashboard = json.loads((SHIPPED / "dashboard.json").read_text())
    panels = [panel for outer in dashboard["panels"] for panel in [outer, *outer.get("panels", [])]]
    queries = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    queries += re.findall(r"label_values\((.*), \w+\)", "\n".join(it["query"] for it in dashboard["templating"]["list"]))
    for query in queries:
        filled = re.sub(r"\$\w+", lambda variable: VARIABLES[variable[0]], query)
        wait_for(f"{query} has data", partial(prometheus.labels, filled))
    print(f"  {len(queries)} queries have data")


def check_rules() -> None:
    """Each alert passes its tests, has one in which it fires, and has its paragraph."""
    tests = SHIPPED / "alerts.test.yml"
    if (tested := promtool("test", "rules", str(tests))).returncode:
        raise Failed(tested.stdout)
    rules, manual = (SHIPPED / "alerts.yml").read_text(), (ROOT / "docs/alerts.md").read_text()
    for name in re.findall(r"- alert: (\w+)", rules):
        runbook = f"runbook: docs/alerts.md#{name.lower()}\n"
        if runbook not in rules or runbook not in tests.read_text() or f"\n### {name}\n" not in manual:
            raise Failed(f"{name} lacks its runbook, a test in which it fires, or its paragraph in docs/alerts.md")
