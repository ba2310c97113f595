"""Tests what an operator sees, with real nodes of every kind and the programs that consume it.

  ci/monitoring [--ours PROGRAM] [--quick] [--only PART...] [--pictures DIR]
  ci/monitoring --cost [--ours PROGRAM] [--clients N] [--nodes N]

  metrics   promtool parses /metrics, and the series have the labels and values that redis_exporter reads from that node
  alerts    promtool's tests of the rules pass. In a real Prometheus a healthy deployment raises no alert; killing,
            filling and cutting off a node raise the right ones, and each query of the dashboard has data
  page      the status page in Chromium: healthy, in a failover and after it, with markup in names, narrow and wide
  traces    a collector decodes one trace for each failover, a slow request, and those of the manual's traced client

It takes about ten minutes, most of which alerts wait. With --quick, which ci/test all runs, a pending alert counts, and no node
is cut off.
A part whose programs are missing is left out; `ci/install monitoring` installs them.

--cost measures the CPU time of the main thread for a scrape, and fails if a median is above 1 ms. Give it an optimised
build and an idle machine. The logs of a failed run are kept.
"""

import argparse
import importlib.util
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from lib import waiting
from lib.cases import Case, Runner, Setup, case_parser
from lib.monitoring import alerts, cost, exporter, traces
from lib.monitoring.deployments import PATIENCE_S, Deployments, Failovers
from lib.monitoring.prometheus import Prometheus
from lib.programs import ROOT

NEEDS = {"metrics": ["promtool", "prometheus-redis-exporter"], "alerts": ["promtool", "prometheus"], "page": ["chromium"], "traces": []}


class Run:
    """All parts share the deployments and their failovers. The attribute of a part that is left out is None."""

    def __init__(self, setup: Setup, parts: list[str], is_quick: bool) -> None:
        self.started, stack, home = time.monotonic(), setup.stack, setup.home
        # It only computes, while the rest mostly waits.
        self.rules = stack.enter_context(ThreadPoolExecutor()).submit(alerts.check_rules if "alerts" in parts else bool)
        self.collector = traces.Collector(stack, home) if "traces" in parts else None
        self.deployments = it = Deployments(setup, self.collector.options if self.collector else [])
        exporter.give_figures_values(stack, it.single)
        self.exporter = exporter.Exporter(stack, home) if "metrics" in parts else None
        self.alerts = alerts.Alerts(Prometheus(stack, home, it.nodes()), it, is_quick) if "alerts" in parts else None

    def step(self, title: str, check: Callable[..., object], *arguments: object) -> None:
        print(f"{time.monotonic() - self.started:4.0f} s  {title}", flush=True)
        check(*arguments)

    def while_healthy(self) -> None:
        if self.collector:
            self.step("traces: a slow request", traces.check_slow_request, self.collector, self.deployments.primary)
            self.step("traces: the manual's client", traces.check_traced_client, self.collector, self.deployments.primary)
        if self.alerts:
            self.step("alerts: healthy", self.alerts.healthy)
            self.step("alerts: markup in labels", alerts.check_labels, self.alerts.prometheus)
            self.step("alerts: a server is filled", self.alerts.filled)
        if self.exporter:
            self.step("metrics: promtool check metrics", exporter.check_format, self.deployments)
            self.step("metrics: the exporter's series", exporter.compare, self.exporter, self.deployments)

    def with_failovers(self) -> None:
        self.failovers = failovers = Failovers(self.deployments)
        failovers.begin()
        if self.alerts:
            self.step("alerts: three primaries are killed", self.alerts.killed, failovers)
        self.step("all three are replaced", failovers.finish)
        if self.alerts:
            self.step("alerts: promtool test rules", self.rules.result)
            self.step("alerts: the dashboard", alerts.check_dashboard, self.alerts.prometheus)
        if self.collector:
            self.step("traces: the failovers", traces.check_failovers, self.collector, self.deployments, failovers)
            self.step("traces: all spans are valid", traces.check_all_spans, self.collector)

    def with_cuts(self) -> None:
        if self.alerts:
            self.step("the killed nodes return", self.failovers.restart)
            self.step("alerts: healthy again", self.alerts.healthy, alerts.LASTING)
            self.step("alerts: a replica is cut off", self.alerts.replica_cut_off)
            self.step("alerts: three primaries are cut off", self.alerts.primaries_cut_off)
            self.step("alerts: healthy again", self.alerts.healthy, alerts.LASTING)


def possible(parts: list[str]) -> list[str]:
    """Prints which parts are left out."""
    missing = {part: [program for program in NEEDS[part] if not shutil.which(program)] for part in parts}
    if "traces" in missing and not importlib.util.find_spec("ensurepip"):
        missing["traces"].append("Python's venv")
    for part in filter(missing.get, parts):
        print(f"{part}: left out, {' and '.join(missing[part])} not installed", flush=True)
    return [part for part in parts if not missing[part]]


def chosen_cases(options: argparse.Namespace) -> dict[str, Case]:
    if options.cost:
        return {"cost": partial(cost.check_budget, clients=options.clients, nodes=options.nodes)}
    parts = possible(options.only)
    cases: dict[str, Case] = {"page": partial(check_page, pictures=options.pictures)} if "page" in parts else {}
    if parts != ["page"]:
        cases["deployments"] = partial(check_others, parts=parts, is_quick=options.quick)
    return cases


def check_page(setup: Setup, pictures: Path | None) -> str:
    """The tests of the status page stand with those of the console."""
    if pictures:
        pictures.mkdir(parents=True, exist_ok=True)
    words = ["-m", "lib.console", "--ours", setup.ours, f"--pictures={pictures or ''}", "-k", "test_status_page"]
    subprocess.run([sys.executable, *words], env={**os.environ, "PYTHONPATH": str(ROOT / "ci")}, check=True)
    return "the status page"


def check_others(setup: Setup, parts: list[str], is_quick: bool) -> str:
    it = Run(setup, parts, is_quick)
    it.while_healthy()
    it.with_failovers()
    if not is_quick:
        it.with_cuts()
    return ", ".join(part for part in parts if part != "page")


def main() -> None:
    parser = case_parser("ci/monitoring", __doc__, names_cases=False)
    parser.add_argument("--quick", action="store_true", help="what ci/test all runs")
    parser.add_argument("--only", nargs="+", choices=NEEDS, default=list(NEEDS), metavar="PART", help="these parts")
    parser.add_argument("--pictures", type=Path, metavar="DIR", help="save a picture of each state of the page")
    parser.add_argument("--cost", action="store_true", help="measure a scrape instead")
    parser.add_argument("--clients", type=int, default=10000, help="for --cost (default: 10000)")
    parser.add_argument("--nodes", type=int, default=100, help="for --cost, half of them replicas (default: 100)")
    options = parser.parse_args()
    if options.clients < 1 or options.nodes < 6 or options.nodes % 2:
        parser.error("--clients must be at least 1, and --nodes an even number from 6")
    waiting.PATIENCE = PATIENCE_S
    Runner(parser, chosen_cases(options)).run(own_networks=False)
