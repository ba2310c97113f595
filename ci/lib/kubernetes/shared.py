"""Two deployments in one release, in a namespace that has a quota on CPU and memory limits."""

import json
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.kubernetes import events
from lib.kubernetes.cluster import TIMEOUT_S, Kubernetes, eventually, kubectl
from lib.kubernetes.hook import objection_to
from lib.kubernetes.images import NEXT, digest_of_image
from lib.kubernetes.release import USER, Release, is_ready
from lib.package_tests.api_server import APPS, CORE, NAMESPACE
from lib.package_tests.chart import GUARANTEED, QUOTA, pod_of
from lib.package_tests.dependencies import earlier_chart, parent_of, wrapped
from lib.resp import Connection

RELEASE = "app"
# The server starts only if the init container has written this file.
EXTRAS = {
    "extraVolumes": [{"name": "extra", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "extra", "mountPath": "/extra"}],
    "initContainers": [
        {"name": "write", "command": ["sh", "-c", "echo maxclients 777 >/extra/more.conf"], "volumeMounts": [{"name": "extra", "mountPath": "/extra"}]}
    ],
    "config": f"user {USER} on >{USER} ~* +@all\ninclude /extra/more.conf",
}


class Parent:
    """A release whose chart names ours once for each deployment. They have different passwords, so a client cannot write to the wrong one."""

    def __init__(self, api: Kubernetes, **by_alias: Release) -> None:
        self.api, self.by_alias, self.deployments = api, by_alias, list(by_alias.values())
        for deployment in self.deployments:
            deployment.values["resources"] = GUARANTEED

    def chart(self, dependency: Path | None = None) -> Path:
        values = {alias: deployment.values for alias, deployment in self.by_alias.items()}
        return parent_of(self.api.case, dependency or self.api.case.package("*.tgz"), values)

    def install(self, chart: Path) -> None:
        run("helm", "upgrade", "--install", RELEASE, chart, "--wait", f"--timeout={TIMEOUT_S}s")
        for deployment in self.deployments:
            deployment.read_password()

    def install_earlier(self) -> None:
        """The nodes lack the image of that chart's version, so it gets another image of this program."""
        for deployment in self.deployments:
            deployment.values["image"]["tag"] = NEXT
        self.install(self.chart(earlier_chart(self.api.case)))
        for deployment in self.deployments:
            del deployment.values["image"]["tag"]

    def render(self) -> str:
        return run("helm", "template", RELEASE, self.chart(), f"--namespace={NAMESPACE}")

    def sync(self) -> None:
        """Applies a rendering, with its hooks at their times, as Argo CD does."""
        self.install(wrapped(self.api.case, self.render()))

    @contextmanager
    def losing_no_write(self, event: str) -> Iterator[None]:
        began = time.monotonic()
        with ExitStack() as loads:
            for deployment in self.deployments:
                loads.enter_context(deployment.load)
            yield
        for deployment in self.deployments:
            load = deployment.load
            seen = f"{load.expect_no_loss()}, longest pause {load.longest_gap_s():.1f} s"
            print(f"  {event} ({time.monotonic() - began:.0f} s), {deployment.name}: {seen}")

    def prove_counting(self) -> None:
        for deployment in self.deployments:
            with deployment.load:
                events.expect_loss_to_be_found(deployment)

    def drain(self) -> None:
        """Each node has a pod of each deployment."""
        for deployment in self.deployments:
            with self.losing_no_write(f"the node with the primary of {deployment.name} is drained"):
                events.node_is_drained(deployment)
                for other in self.deployments:
                    other.wait_until_ready()

    def expect_guaranteed(self) -> None:
        classes = [pod["status"]["qosClass"] for deployment in self.deployments for pod in deployment.pods().values()]
        expect("the classes of the pods", classes, ["Guaranteed"] * 6)

    def foreign_endpoints(self) -> set[str]:
        """The Services that lead to a pod of another deployment."""
        slices = self.api.get(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices")["items"]
        pairs = [(it["metadata"]["labels"]["kubernetes.io/service-name"], end["targetRef"]["name"]) for it in slices for end in it["endpoints"] or []]
        return {service for service, pod in pairs if not pod.startswith(service.removesuffix("-pods"))}


def add_quota(api: Kubernetes) -> None:
    api.create(f"{CORE}/resourcequotas", {"metadata": {"name": "limits"}, "spec": {"hard": QUOTA}})
    eventually("the quota is in force", lambda: api.get(f"{CORE}/resourcequotas/limits")["status"].get("used"))


def upgrade_under_a_quota(api: Kubernetes) -> None:
    """The earlier chart cannot start a pod under the quota, so the quota comes after its install."""
    cache, queue = Release(api, "group", f"{RELEASE}-seawall"), Release(api, "group", "queue")
    queue.values["fullnameOverride"] = queue.name
    parent = Parent(api, cache=cache, queue=queue)
    parent.install_earlier()
    parent.prove_counting()
    expect_in("the Services of the earlier chart that lead astray", " ".join(parent.foreign_endpoints()), "queue")
    add_quota(api)
    pod = {"apiVersion": "v1", "kind": "Pod", **pod_of(api.get(f"{APPS}/statefulsets/queue"), 3)}
    refusal = attempt("kubectl", "create", "--dry-run=server", "--filename=-", stdin=json.dumps(pod)).stderr
    expect_in("the error for a pod of the earlier chart", refusal, "must specify limits.cpu for: join")
    with parent.losing_no_write("the chart is upgraded, twice as the manual says"):
        parent.install(parent.chart())
        parent.install(parent.chart())
    parent.expect_guaranteed()
    eventually("each Service leads only to its own pods", lambda: " ".join(parent.foreign_endpoints()) or True)
    parent.drain()


def rendered_under_a_quota(api: Kubernetes) -> None:
    cache, queue = Release(api, "group", f"{RELEASE}-cache"), Release(api, "strong-cluster", f"{RELEASE}-queue")
    parent = Parent(api, cache=cache, queue=queue)
    for deployment in parent.deployments:
        deployment.use_secret()
    image = {"pullPolicy": "Never", "tag": "absent", "digest": digest_of_image(api.case.package("*-image.tar"))}
    cache.values |= {"image": image, "audit": {"enabled": True}, "service": {"type": "NodePort"}, **EXTRAS}
    queue.values["cluster"] = {"shards": 1}
    add_quota(api)
    parent.sync()
    parent.prove_counting()
    parent.expect_guaranteed()
    expect("the Services that lead astray", parent.foreign_endpoints(), set())
    expect_audit_record(cache)
    expect_node_port(cache)
    with parent.losing_no_write("the checks refuse three changes"):
        expect_objection(parent, cache, {"mode": "sentinel"}, "has the mode group")
        expect_objection(parent, cache, {"tls": {"existingSecret": "certificate"}}, "turn TLS on or off")
        with_a_pod_down(parent, cache)
    with parent.losing_no_write("a change is synced"):
        cache.values["podAnnotations"] = {"starts": "a rollout"}
        parent.sync()
    expect("the pods with the change", ["starts" in pod["metadata"]["annotations"] for pod in cache.pods().values()], [True] * 3)
    parent.drain()


def expect_audit_record(release: Release) -> None:
    """The old value comes from the file of the init container."""
    primary = release.primary()
    with closing(release.connect((release.pods()[primary]["status"]["podIP"], 6379))) as server:
        expect("maxclients", server.call("CONFIG", "GET", "maxclients")[1], b"777")
        server.call("CONFIG", "SET", "maxclients", 778)

    def changes() -> list[Any]:
        records = [json.loads(line) for line in kubectl("logs", primary).splitlines() if line.startswith("{")]
        return [record["args"] for record in records if record.get("command") == "config|set"]

    expect("the audit records of CONFIG SET", eventually("the pod's log has an audit record", changes), [["maxclients", "778"]])


def expect_node_port(release: Release) -> None:
    (port,) = release.api.get(f"{CORE}/services/{release.name}")["spec"]["ports"]
    node = next(iter(release.pods().values()))["status"]["hostIP"]
    with closing(Connection(port["nodePort"], TIMEOUT_S, [release.password], node)) as sentinel:
        expect("the answer at the node's port", sentinel.call("PING"), "PONG")


def objection(parent: Parent, deployment: Release, change: dict[str, Any]) -> str:
    before, deployment.values = deployment.values, deployment.values | change
    rendering, deployment.values = parent.render(), before
    return objection_to(rendering, deployment)


def expect_objection(parent: Parent, deployment: Release, change: dict[str, Any], part: str) -> None:
    expect_in(f"the objection to {change}", objection(parent, deployment, change), part)


def with_a_pod_down(parent: Parent, deployment: Release) -> None:
    """The first pod cannot return, since its volume is on a node that takes no pods."""
    first, change = f"{deployment.name}-0", {"podAnnotations": {"starts": "a rollout"}}
    node = deployment.pods()[first]["spec"]["nodeName"]
    kubectl("cordon", node)
    kubectl("delete", "pod", first)
    expect_objection(parent, deployment, change, f"{first} is not ready")
    expect("the objection to unchanged pods", objection(parent, deployment, {}), "")
    expect("the objection with allowUnreadyPods", objection(parent, deployment, {**change, "allowUnreadyPods": True}), "")
    expect(f"whether {first} was ready meanwhile", is_ready(deployment.pods()[first]), False)
    kubectl("uncordon", node)
    deployment.wait_until_ready()
