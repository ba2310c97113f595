"""Runs the pods of a release under runc, in place of the StatefulSet controller and the kubelet.

Commands, environment, volumes, user and probes come from the objects in the API server. Each pod has a network namespace,
and each new pod a new address. Host names come from a name server that caches. A container that ends by itself fails the test.
"""

import base64
import itertools
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from lib.checks import expect
from lib.commands import run
from lib.namespaces import Sandbox, add_bridge
from lib.package_tests.api_server import CORE, NAMESPACE, ApiServer
from lib.package_tests.case import PATIENCE_S, Case, eventually
from lib.package_tests.containers import Container, Image, Options
from lib.package_tests.name_server import NameServer
from lib.probes import probe
from lib.waiting import Failed, wait_for


class Pod:
    def __init__(self, kubelet: "Kubelet", name: str, template: Any, number: int, subdomain: str = "") -> None:
        self.kubelet, self.name, self.number = kubelet, name, number
        self.template = template
        self.spec = self.template["spec"]
        self.host = f"{name}.{subdomain}.{NAMESPACE}.svc.cluster.local"
        self.user = int(self.spec["securityContext"]["runAsUser"])
        self.sandbox = Sandbox(kubelet.case.stack, number)
        self.containers: list[Container] = []
        self.env: dict[str, str] = {}

    def start(self, image: Image) -> None:
        hosts = self.kubelet.case.folder("hosts") / self.sandbox.link
        hosts.write_text(f"127.0.0.1 localhost\n{self.sandbox.ip} {self.host} {self.name}\n")
        names = {"/etc/hosts:ro": hosts, "/etc/resolv.conf:ro": self.kubelet.names.resolv_conf}
        volumes = {"data": self.claim(), **{volume["name"]: self.volume(volume) for volume in self.spec["volumes"]}}
        for spec in self.spec["containers"]:
            mounts = {it["mountPath"] + ":ro" * it.get("readOnly", False): volumes[it["name"]] for it in spec["volumeMounts"]}
            self.env = self.environment(spec)
            is_read_only = spec["securityContext"]["readOnlyRootFilesystem"]
            options = Options(self.user, self.env, mounts | names, is_read_only, self.sandbox.path, self.name)
            name = f"{self.name}.{spec['name']}"
            self.containers.append(Container(self.kubelet.case, name, image, spec["command"], options))

    def claim(self) -> Path:
        folder = self.kubelet.case.folder(f"claims/{self.name}", self.user)
        (folder / "lost+found").mkdir(0o700, exist_ok=True)
        return folder

    def volume(self, volume: Any) -> Path:
        if "configMap" in volume:
            return self.kubelet.config_map(volume["configMap"]["name"])
        if "secret" in volume:
            return self.kubelet.secret_volume(volume["secret"]["secretName"])
        if "persistentVolumeClaim" in volume:
            return self.kubelet.case.folder(f"claims/{volume['persistentVolumeClaim']['claimName']}", self.user)
        return self.empty_folder(volume["name"], volume["emptyDir"].get("sizeLimit"))

    def empty_folder(self, name: str, size: str | None) -> Path:
        folder = self.kubelet.case.folder(f"empty/{self.sandbox.link}/{name}", self.user)
        if size:
            run("mount", "--types=tmpfs", f"--options=size={size.removesuffix('i')}", "tmpfs", folder)
            self.kubelet.case.stack.callback(run, "umount", folder)
        return folder

    def environment(self, container: Any) -> dict[str, str]:
        secrets = [self.kubelet.secret(source["secretRef"]["name"]) for source in container.get("envFrom", [])]
        own = {variable["name"]: self.value(variable, container) for variable in container["env"]}
        return {name: text for secret in secrets for name, text in secret.items()} | own

    def value(self, variable: Any, container: Any) -> str:
        match variable.get("valueFrom"):
            case {"fieldRef": {"fieldPath": path}}:
                return {"metadata.name": self.name, "status.podIP": self.sandbox.ip}[path]
            case {"secretKeyRef": {"name": name, "key": key}}:
                return self.kubelet.secret(name)[key]
            case {"resourceFieldRef": {"resource": "limits.memory"}}:
                return str(int(container["resources"]["limits"]["memory"].removesuffix("Gi")) << 30)
        return str(variable["value"])

    def readiness(self) -> bool | str:
        for spec, container in zip(self.spec["containers"], self.containers, strict=True):
            if container.process.poll() is not None:
                raise Failed(f"{container.log.stem} has ended with {container.process.returncode}")
            for kind in ["startupProbe", "livenessProbe", "readinessProbe"]:
                if kind in spec and (result := self.probe(spec, spec[kind], container)) is not True:
                    return f"{kind} of {container.log.stem}: {result}"
        return True

    def probe(self, spec: Any, how: Any, container: Container) -> bool | str:
        if "exec" in how:
            return container.attempt(*how["exec"]["command"]).returncode == 0 or "its command fails"
        ports = {port["name"]: port["containerPort"] for port in spec["ports"]}
        return probe(self.sandbox.ip, ports[how["httpGet"]["port"]], how["httpGet"]["path"], how["httpGet"]["scheme"] == "HTTPS")

    def has_ended(self) -> bool:
        return all(container.process.poll() is not None for container in self.containers)

    def signal(self, name: str) -> None:
        for container in self.containers:
            container.signal(name)


class Kubelet:
    def __init__(self, case: Case, api: ApiServer, image: Image, release: str) -> None:
        self.case, self.api, self.image, self.release = case, api, image, release
        self.pods: dict[str, Pod] = {}
        self.numbers = itertools.count(2)
        add_bridge()
        self.names = NameServer(case)

    # ---- What pods are given.

    def secret(self, name: str) -> dict[str, str]:
        return {key: base64.b64decode(text).decode() for key, text in self.api.get(f"{CORE}/secrets/{name}")["data"].items()}

    def secret_volume(self, name: str) -> Path:
        return self.write_volume(f"secrets/{name}", self.secret(name))

    def config_map(self, name: str) -> Path:
        return self.write_volume(f"config-maps/{name}", self.api.get(f"{CORE}/configmaps/{name}")["data"])

    def write_volume(self, name: str, files: dict[str, str]) -> Path:
        """Also brings it up to date for the pods that run."""
        folder = self.case.folder(name)
        for key, text in files.items():
            (folder / ".new").write_text(text)
            (folder / ".new").replace(folder / key)
        return folder

    def publish_names(self) -> None:
        self.names.addresses = {pod.host: pod.sandbox.ip for pod in self.pods.values()}

    # ---- The controller.

    def wanted(self) -> dict[str, Any]:
        """The StatefulSet of each pod that should run."""
        sets = self.api.stateful_sets(self.release)
        return {f"{it['metadata']['name']}-{number}": it for it in sets for number in range(it["spec"]["replicas"])}

    def create_missing(self, numbers: Iterable[int] = (), but: str = "") -> None:
        """`numbers` are the last parts of the first addresses."""
        addresses = itertools.chain(numbers, self.numbers)
        for name, stateful_set in self.wanted().items():
            if name not in self.pods and name != but:
                spec = stateful_set["spec"]
                self.pods[name] = Pod(self, name, spec["template"], next(addresses), spec["serviceName"])
                self.publish_names()
                self.pods[name].start(self.image)

    def run(self, name: str, template: Any, image: Image | None = None) -> Pod:
        """Starts a pod of a Deployment or a Job."""
        pod = Pod(self, name, template, next(self.numbers))
        pod.start(image or self.image)
        return pod

    def run_hook(self, job: Any) -> bool:
        """As with `helm --wait`, all pods are ready before. There is only one attempt."""
        self.reconcile()
        return self.run(job["metadata"]["name"], job["spec"]["template"]).containers[0].process.wait(3 * PATIENCE_S) == 0

    def wait_until_ready(self) -> None:
        for pod in self.pods.values():
            wait_for(f"{pod.name} is ready", pod.readiness, PATIENCE_S, 0.5)

    def reconcile(self) -> None:
        """Scales, and then replaces outdated pods: one of each StatefulSet at a time, from the highest number down."""
        wanted = self.wanted()
        self.delete(*(pod for name, pod in self.pods.items() if name not in wanted))
        self.create_missing()
        self.wait_until_ready()
        while outdated := [pod for name, pod in sorted(self.pods.items()) if pod.template != wanted[name]["spec"]["template"]]:
            self.delete(*{pod.name.rpartition("-")[0]: pod for pod in outdated}.values())
            self.create_missing()
            self.wait_until_ready()

    # ---- What happens to pods.

    def delete(self, *pods: Pod) -> None:
        for pod in pods:
            pod.signal("TERM")
        for pod in pods:
            for container in pod.containers:
                expect(f"the status of {container.log.stem} after SIGTERM", container.wait(), 0)
        self.crash(*pods)

    def replace_all(self) -> None:
        """Deletes all pods at once. Each is replaced when it has ended, while others may still be stopping."""
        stopping = list(self.pods.values())
        for pod in stopping:
            pod.signal("TERM")
        while stopping:
            for pod in eventually("a pod ends", lambda: [it for it in stopping if it.has_ended()]):
                stopping.remove(pod)
                self.delete(pod)
            self.create_missing()

    def crash(self, *pods: Pod) -> None:
        """As if their nodes had lost power: no connection is closed."""
        for pod in pods:
            pod.sandbox.unplug()
        for pod in pods:
            for container in pod.containers:
                container.kill()
            pod.sandbox.remove()
            del self.pods[pod.name]
        self.publish_names()

    def lose_volumes(self, *pods: Pod) -> None:
        self.crash(*pods)
        for pod in pods:
            shutil.rmtree(pod.claim())
