"""The chart as a dependency that a parent chart names twice. Each deployment must select its own pods, and no others."""

import json
import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.checks import expect, expect_in
from lib.commands import run
from lib.history import require_commit
from lib.package_tests.api_server import APPS, BATCH, CORE, NAMESPACE, URL, ApiServer
from lib.package_tests.case import Case, eventually
from lib.package_tests.chart import MONITORING, OPTIONAL, define_monitoring
from lib.programs import ROOT

# The last commit whose chart gives all deployments of a release the same selectors.
EARLIER = "50f10e08"
# The StatefulSets of each mode, by the end of their names.
SHARDS = ["-shard-0", "-shard-1", "-shard-2"]
SETS = {"group": [""], "sentinel": ["", "-sentinel"], "cluster": SHARDS, "strong-cluster": SHARDS}
COLLECTIONS = {
    "Service": f"{CORE}/services",
    "StatefulSet": f"{APPS}/statefulsets",
    "Deployment": f"{APPS}/deployments",
    "CronJob": f"{BATCH}/cronjobs",
    "PodDisruptionBudget": f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets",
    "NetworkPolicy": f"/apis/networking.k8s.io/v1/namespaces/{NAMESPACE}/networkpolicies",
    "ServiceMonitor": f"/apis/{MONITORING}/v1/namespaces/{NAMESPACE}/servicemonitors",
}
Labels = dict[str, str]


@dataclass(frozen=True)
class Resource:
    kind: str
    name: str
    content: Any

    def selectors(self) -> list[Any]:
        spec = self.content["spec"]
        return [{"matchLabels": spec["selector"]}] if self.kind == "Service" else list(selectors_within(spec))

    def selects(self, labels: Labels) -> bool:
        return any(matches(selector, labels) for selector in self.selectors())

    def labels(self) -> list[Labels]:
        """The labels by which others select a Service, or the pods of a controller."""
        if self.kind == "Service":
            return [self.content["metadata"]["labels"]]
        spec = self.content["spec"].get("jobTemplate", self.content)["spec"]
        return [spec["template"]["metadata"]["labels"]] if "template" in spec else []


def selectors_within(value: Any) -> Iterator[Any]:
    if isinstance(value, dict) and "matchLabels" in value:
        yield value
    elif isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            yield from selectors_within(part)


def matches(selector: Any, labels: Labels) -> bool:
    expressions = selector.get("matchExpressions", [])
    expect("the operators other than In", [it["operator"] for it in expressions if it["operator"] != "In"], [])
    return selector["matchLabels"].items() <= labels.items() and all(labels.get(it["key"]) in it["values"] for it in expressions)


def resources(api: ApiServer, release: str) -> list[Resource]:
    query = f"?labelSelector=app.kubernetes.io/instance={release}"
    return [Resource(kind, it["metadata"]["name"], it) for kind, path in COLLECTIONS.items() for it in api.get(path + query)["items"]]


def owner(name: str, deployments: list[str]) -> str:
    found = [it for it in deployments if f"{name}-".startswith(f"{it}-")]
    expect(f"the number of deployments among {deployments} that {name} belongs to", len(found), 1)
    return found[0]


def overlapping(found: list[Resource], deployments: list[str]) -> set[str]:
    """The resources that select something of another deployment. A ServiceMonitor selects Services, and the others select pods."""
    expect("the deployments", {owner(it.name, deployments) for it in found}, set(deployments))
    return {
        f"{one.kind} {one.name}"
        for one in found
        for other in found
        if owner(one.name, deployments) != owner(other.name, deployments)
        and (one.kind == "ServiceMonitor") == (other.kind == "Service")
        and any(map(one.selects, other.labels()))
    }


def values_of(mode: str, name: str = "") -> dict[str, Any]:
    """Turns on everything that has a selector or pods."""
    console = {**OPTIONAL["console"], "allowFrom": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}
    optional = {"auth": OPTIONAL["auth"], "console": console, "backup": OPTIONAL["backup"], "monitoring": {"serviceMonitor": True}}
    return {"mode": mode, "fullnameOverride": name, "proxy": {"enabled": not mode.endswith("cluster")}, **optional}


def new_chart(case: Case, **fields: object) -> Path:
    folder = Path(tempfile.mkdtemp(dir=case.home, prefix="chart-"))
    (folder / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "parent", "version": "1.0.0", **fields}))
    return folder


def parent_of(case: Case, chart: Path, values: dict[str, Any]) -> Path:
    """A chart with one dependency for each key of `values`. The key `seawall` stands for a dependency without an alias."""
    aliases = [{} if key == "seawall" else {"alias": key} for key in values]
    folder = new_chart(case, dependencies=[{"name": "seawall", "version": "*", **alias} for alias in aliases])
    (folder / "values.yaml").write_text(json.dumps(values))
    (folder / "charts").mkdir()
    shutil.copy(chart, folder / "charts")
    return folder


def rendered(api: ApiServer, release: str, chart: Path) -> Path:
    """A chart that holds the output of `helm template`, which cannot look at the release. Argo CD applies such output."""
    done = api.helm("template", release, chart)
    expect("the errors of helm template", done.stderr, "")
    return wrapped(api.case, done.stdout)


def wrapped(case: Case, rendering: str) -> Path:
    """A chart whose objects and hooks are exactly these."""
    folder = new_chart(case)
    (folder / "rendered.yaml").write_text(rendering)
    (folder / "templates").mkdir()
    (folder / "templates/all.yaml").write_text('{{ .Files.Get "rendered.yaml" }}')
    return folder


def start(case: Case) -> ApiServer:
    api = ApiServer(case)
    define_monitoring(api)
    return api


def aliases(case: Case) -> str:
    api, chart = start(case), case.package("*.tgz")

    def expect_no_overlap(release: str, parent: Path, names: list[str]) -> None:
        api.install(release, {}, parent)
        expect(f"what selects another deployment in the release {release}", overlapping(resources(api, release), names), set())

    for mode in SETS:
        named, unnamed = f"named-{mode}", f"unnamed-{mode}"
        parent = parent_of(case, chart, {alias: values_of(mode, f"{alias}-{mode}") for alias in ["cache", "queue"]})
        expect_no_overlap(named, rendered(api, named, parent), [f"cache-{mode}", f"queue-{mode}"])
        parent = parent_of(case, chart, {alias: values_of(mode) for alias in ["cache", "job_Queue"]})
        expect_no_overlap(unnamed, rendered(api, unnamed, parent), [f"{unnamed}-cache", f"{unnamed}-job-queue"])
    parent = parent_of(case, chart, {key: values_of("sentinel") for key in ["seawall", "queue"]})
    expect_no_overlap("mixed", parent, ["mixed-seawall", "mixed-queue"])
    twins = parent_of(case, chart, {alias: values_of("group", "same") for alias in ["cache", "queue"]})
    expect_in("the error for two equal names", api.refusal("twins", {}, twins), "would both have the name same")
    return "deployments with and without fullnameOverride select only their own pods, in four modes"


def immutable_selectors(case: Case) -> str:
    """The selectors are spelled out as the chart of the commit EARLIER makes them, so that this test needs no history."""
    api, chart = start(case), case.package("*.tgz")
    for mode, sets in SETS.items():
        plain, unaliased, aliased = (f"{kind}-{mode}" for kind in ["plain", "unaliased", "aliased"])
        api.install(plain, values_of(mode, plain))
        api.install(unaliased, {}, rendered(api, unaliased, parent_of(case, chart, {"seawall": values_of(mode, unaliased)})))
        api.install(aliased, {}, parent_of(case, chart, {"cache": {"mode": mode, "fullnameOverride": aliased}}))
        for release in [plain, unaliased, aliased]:
            expected = {release + end: set_selector(release, release + end) for end in sets}
            # The Deployments of a new dependency with an alias have a further label. The test of upgrades covers old ones.
            if release != aliased:
                clients = ["console"] if mode.endswith("cluster") else ["console", "proxy"]
                expected |= {f"{release}-{it}": release_selector(release, f"seawall-{it}") for it in clients}
            found = [it for it in resources(api, release) if it.kind in ("StatefulSet", "Deployment")]
            seen = {it.name: it.content["spec"]["selector"] for it in found}
            expect(f"the selectors of {release}", seen, {name: {"matchLabels": labels} for name, labels in expected.items()})
    return f"StatefulSets and Deployments have the selectors of {EARLIER}, in four modes"


def release_selector(release: str, name: str) -> Labels:
    return {"app.kubernetes.io/name": name, "app.kubernetes.io/instance": release}


def set_selector(release: str, name: str) -> Labels:
    component = "sentinel" if name == f"{release}-sentinel" else "server"
    return {**release_selector(release, "seawall"), "app.kubernetes.io/component": component, "seawall/set": name}


def earlier_chart(case: Case) -> Path:
    require_commit(EARLIER)
    earlier = case.home / "earlier.tgz"
    run("git", "archive", "--prefix=seawall/", f"--output={earlier}", f"{EARLIER}:packaging/chart", cwd=ROOT)
    return earlier


def upgrades(case: Case) -> str:
    earlier, api = earlier_chart(case), start(case)
    start_controllers(api)
    for mode in SETS:
        upgrade_of_a_plain_release(api, earlier, mode)
        upgrade_of_two_aliases(api, earlier, mode)
    return f"releases of {EARLIER} are upgraded in four modes, and no Service or policy loses a pod on the way"


def start_controllers(api: ApiServer) -> None:
    """Real controllers make and replace the pods, and report on rollouts. No pod runs, so the test declares them ready."""
    access = {
        "clusters": [{"name": "test", "cluster": {"server": URL, "certificate-authority": str(api.authority)}}],
        "users": [{"name": "test", "user": {"token": api.token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (file := api.home / "kubeconfig").write_text(json.dumps(access))
    options = ["--controllers=statefulset,deployment,replicaset", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=200"]
    api.start("kube-controller-manager", f"--kubeconfig={file}", *options)


def pods(api: ApiServer, release: str) -> list[Any]:
    return list(api.get(f"{CORE}/pods?labelSelector=app.kubernetes.io/instance={release}")["items"])


def finish_rollouts(api: ApiServer, release: str) -> None:
    def is_finished(controller: Any) -> bool:
        status = controller["status"]
        counts = {status.get(it) for it in ["replicas", "updatedReplicas", "readyReplicas"]}
        return status.get("observedGeneration") == controller["metadata"]["generation"] and counts == {controller["spec"]["replicas"]}

    def advance() -> bool:
        for pod in pods(api, release):
            if pod["status"]["phase"] == "Pending":
                api.set_status(f"{CORE}/pods/{pod['metadata']['name']}", {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})
        return all(is_finished(it.content) for it in resources(api, release) if it.kind in ("StatefulSet", "Deployment"))

    eventually(f"all pods of {release} are up to date and ready", advance)


def upgrade_of_a_plain_release(api: ApiServer, earlier: Path, mode: str) -> None:
    release, seen = f"plain-{mode}", []
    for chart in [earlier, api.case.package("*.tgz")]:
        api.install(release, values_of(mode), chart)
        seen.append([(it.kind, it.name, it.selectors(), [*map(without_version, it.labels())]) for it in resources(api, release)])
    expect(f"the selectors and labels of {release} after the upgrade", seen[1], seen[0])


def without_version(labels: Labels) -> Labels:
    """An upgrade to another version must change this label. No selector has it, or the selectors would change too."""
    return {name: value for name, value in labels.items() if name != "app.kubernetes.io/version"}


def upgrade_of_two_aliases(api: ApiServer, earlier: Path, mode: str) -> None:
    release, chart = f"app-{mode}", api.case.package("*.tgz")
    names = [f"{release}-seawall", f"queue-{mode}"]
    values = {"cache": values_of(mode), "queue": values_of(mode, names[1])}

    def upgrade(to: Path) -> set[str]:
        """Returns what still selects another deployment. The pods from before the upgrade must stay selected."""
        before = pods(api, release)
        api.install(release, {}, parent_of(api.case, to, values))
        found = resources(api, release)
        expect_own_pods(found, before, names)
        # An old Deployment keeps its selector, which cannot change. Its controller knows its own pods by their owner.
        return {it for it in overlapping(found, names) if not it.startswith("Deployment ")}

    upgrade(earlier)
    finish_rollouts(api, release)
    shared = {f"Service {name}-{end}" for name in names for end in ["pods", "console"]} | {f"NetworkPolicy {name}-console" for name in names}
    if not mode.endswith("cluster"):
        shared |= {it for name in names for it in [f"Service {name}-primary", f"PodDisruptionBudget {name}-proxy"]}
    expect("what is shared after the first upgrade", upgrade(chart), shared)
    expect("what is shared after an upgrade during the rollout", upgrade(chart), shared)
    finish_rollouts(api, release)
    before = {pod["metadata"]["uid"] for pod in pods(api, release)}
    values["third"] = values_of(mode)
    names.append(f"{release}-third")
    expect("what is shared after the rollout and another upgrade", upgrade(chart), set())
    finish_rollouts(api, release)
    expect("the pods that this upgrade has replaced", before - {pod["metadata"]["uid"] for pod in pods(api, release)}, set())
    values["cache"]["podAnnotations"] = {"starts": "a rollout"}
    for moment in ["at the start of", "during"]:
        expect(f"what is shared {moment} a later rollout", upgrade(chart), set())


def expect_own_pods(found: list[Resource], running: list[Any], deployments: list[str]) -> None:
    """Whatever selects the new pods of a controller must also select its running ones."""
    controllers = {it.name: it for it in found if it.kind in ("StatefulSet", "Deployment")}
    for pod in running:
        name, labels = pod["metadata"]["name"], pod["metadata"]["labels"]
        controller = controllers[labels.get("seawall/set") or name.rsplit("-", 2)[0]]
        for it in found:
            if it.kind in ("Service", "PodDisruptionBudget", "NetworkPolicy") and owner(it.name, deployments) == owner(name, deployments):
                expect(f"whether the {it.kind} {it.name} selects {name}", it.selects(labels), it.selects(controller.labels()[0]))
    for service in [it for it in found if it.kind == "Service"]:
        expect(f"whether the Service {service.name} selects pods", any(service.selects(it.labels()[0]) for it in controllers.values()), True)
