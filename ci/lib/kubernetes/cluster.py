"""A Kubernetes of three nodes. The control plane, CoreDNS and the test's clients share a fourth network namespace.

That namespace routes between the nodes, and has no link to the machine's network.
"""

import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lib.commands import run
from lib.kubernetes.tools import RUNTIME
from lib.namespaces import BRIDGE_ADDRESS, SUBNET, add_bridge
from lib.package_tests.api_server import NAMESPACE, URL, ApiServer
from lib.package_tests.case import Case
from lib.waiting import wait_for

# When process 1 of these namespaces ends, all their processes and mounts go with it.
UNSHARE = ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
TIMEOUT_S = 480
VOLUMES_PER_NODE = 5
# Answers are kept for 30 s, as in a cluster that kubeadm has made.
COREFILE = f""".:53 {{
    bind {BRIDGE_ADDRESS}
    kubernetes cluster.local {{
        kubeconfig {{$KUBECONFIG}} test
        ttl 30
    }}
    cache 30
}}
"""


def kubectl(*words: object) -> str:
    return run("kubectl", *words)


def eventually(what: str, condition: Callable[[], object]) -> Any:
    return wait_for(what, condition, TIMEOUT_S, 1)


class Kubernetes(ApiServer):
    def __init__(self, case: Case) -> None:
        set_up_network(case.home)
        super().__init__(case)
        access = self.write_kubeconfig()
        self.nodes = {f"node-{number}": self.start_node(number) for number in (1, 2, 3)}
        common = [f"--kubeconfig={access}", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-controller-manager", *common, f"--flex-volume-plugin-dir={self.home}/plugins")
        self.start("kube-scheduler", *common)
        self.start("kube-proxy", f"--config={case.home}/kube-proxy.json", "--hostname-override=node-1")
        (self.home / "Corefile").write_text(COREFILE)
        self.start("coredns", f"-conf={self.home}/Corefile")
        self.add_storage()
        eventually("three nodes are ready", lambda: sum(not it["spec"].get("taints") for it in self.get("/api/v1/nodes")["items"]) == 3)

    def options(self) -> list[str]:
        return [*super().options(), "--kubelet-preferred-address-types=InternalIP"]

    def write_kubeconfig(self) -> str:
        """Writes the access of all programs, and the configuration of kube-proxy that names it."""
        os.environ["KUBECONFIG"] = access = f"{self.home}/kubeconfig"
        kubectl("config", "set-cluster", "test", f"--server={URL}", f"--certificate-authority={self.authority}")
        kubectl("config", "set-credentials", "test", f"--token={self.token}")
        kubectl("config", "set-context", "test", "--cluster=test", "--user=test", f"--namespace={NAMESPACE}")
        kubectl("config", "use-context", "test")
        kind = {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration"}
        # The size of the conntrack table belongs to the machine, and 0 leaves it alone.
        proxy = {**kind, "clientConnection": {"kubeconfig": access}, "conntrack": {"maxPerCore": 0}, "oomScoreAdj": 0}
        (self.case.home / "kube-proxy.json").write_text(json.dumps(proxy))
        return access

    def start_node(self, number: int) -> subprocess.Popen[bytes]:
        name, pods = f"node-{number}", f"10.244.{number}.0/24"
        connect_node(name, f"{SUBNET}.{10 + number}", pods)
        script = [Path(__file__).with_name("node.sh"), self.case.folder(name), pods, RUNTIME, *self.case.packages.glob("*.tar")]
        with (self.case.home / f"{name}.log").open("wb") as log:
            return subprocess.Popen(["nsenter", f"--net=/run/netns/{name}", *UNSHARE, "bash", *map(str, script)], stdout=log, stderr=log)

    def kill_node(self, name: str) -> None:
        """The link goes first, so that no peer sees a connection close."""
        run("ip", "link", "set", name, "down")
        self.nodes[name].kill()

    def add_storage(self) -> None:
        metadata = {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        local = {"metadata": metadata, "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
        self.create("/apis/storage.k8s.io/v1/storageclasses", local)
        for node in self.nodes:
            for number in range(VOLUMES_PER_NODE):
                self.add_volume(node, f"{node}-{number}")

    def add_volume(self, node: str, name: str) -> None:
        term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
        place = {"local": {"path": str(self.case.folder(f"volumes/{name}"))}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
        spec = {"storageClassName": "local", "capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"], **place}
        self.create("/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})


def set_up_network(home: Path) -> None:
    """Lets this process find and reach Services as a pod does. The new /run hides the sockets of the machine's services."""
    (home / "resolv.conf").write_text(f"nameserver {BRIDGE_ADDRESS}\nsearch {NAMESPACE}.svc.cluster.local\n")
    run("mount", "--bind", home / "resolv.conf", "/etc/resolv.conf")
    run("mount", "-t", "tmpfs", "run", "/run")
    add_bridge()
    # Without a fixed hardware address, the bridge changes its own when a node is added.
    run("ip", "-batch", "-", stdin="link set lo up\nlink set pods address 02:00:00:00:00:01\nroute add 203.0.113.0/24 dev pods\n")
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")


def connect_node(name: str, address: str, pods: str) -> None:
    run("ip", "netns", "add", name)
    outside = f"link add {name} type veth peer name eth0 netns {name}\nlink set {name} master pods up\nroute add {pods} via {address}\n"
    inside = f"link set lo up\naddress add {address}/24 dev eth0\nlink set eth0 up\nroute add default via {BRIDGE_ADDRESS}\n"
    run("ip", "-batch", "-", stdin=outside)
    run("ip", "-netns", name, "-batch", "-", stdin=f"{inside}route add blackhole {pods}\n")
