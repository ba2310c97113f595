"""The chart in a real API server, and the release workflow."""

import json
import urllib.error
from collections.abc import Callable, Sequence
from typing import Any

from lib.checks import expect, expect_in
from lib.commands import run
from lib.package_tests.api_server import APPS, BATCH, CORE, NAMESPACE, ApiServer
from lib.package_tests.case import Case, eventually
from lib.programs import ROOT

MONITORING = "monitoring.coreos.com"
DIGEST = f"sha256:{'0' * 64}"
GUARANTEED = {key: {"cpu": "250m", "memory": "512Mi"} for key in ["requests", "limits"]}
QUOTA = {"limits.cpu": "8", "limits.memory": "16Gi", "requests.cpu": "8", "requests.memory": "16Gi"}
BALANCER = {"type": "LoadBalancer", "annotations": {"a": "b"}, "loadBalancerClass": "example.com/a", "loadBalancerSourceRanges": ["192.0.2.0/24"]}
VOLUMES = {"extraVolumes": [{"name": "extra", "emptyDir": {}}], "extraVolumeMounts": [{"name": "extra", "mountPath": "/extra"}]}
CONTAINERS = {"initContainers": [{"name": "first"}], "sidecars": [{"name": "beside", "image": "other", "resources": GUARANTEED}]}
ON_SSD = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}
APART = {"weight": 1, "podAffinityTerm": {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "other"}}}}
ZONE = "topology.kubernetes.io/zone"
BUILTIN_PROXY = {"enabled": True, "kind": "builtin"}
OWN_SECRET = {"auth": {"existingSecret": "own"}}
REGION = {"name": "eu", "peers": {"us": ["us-0.example:6379", "[2001:db8::1]:6379"], "ap": ["192.0.2.1:7000"]}}
# All that is off by default. The API server refuses a field that it does not know.
OPTIONAL: dict[str, Any] = {
    "auth": {"existingSecret": "own", "existingSecretKey": "redis-password"},
    "image": {"repository": "registry.example/seawall", "tag": "1", "digest": DIGEST, "pullSecrets": ["pull"]},
    "config": '# "quotes": {{ braces }}\n  maxclients 100\n',
    "resources": {"limits": {"memory": "1Gi"}},
    "storage": {"className": "fast"},
    "flex": {"enabled": True, "size": "1Ti", "className": "local-ssd"},
    "spread": {"nodes": "preferred"},
    "monitoring": {"serviceMonitor": True, "prometheusRule": True, "labels": {"release": "1"}},
    "tls": {"existingSecret": "certificate", "authClients": True},
    "service": BALANCER,
    "audit": {"enabled": True, "events": ["admin", "write"], "users": ["a", "b"]},
    "sentinel": VOLUMES | CONTAINERS,
    **VOLUMES,
    **CONTAINERS,
    "proxy": {"enabled": True, "service": BALANCER},
    "console": {"enabled": True, "publicUrl": "https://console.example/a", "allowWrites": True, "allowFrom": [{"podSelector": {}}]},
    "backup": {"schedule": "*/30 * * * *", "timeZone": "Europe/Paris", "existingClaim": "backups"},
    "podLabels": {"team": "true"},
    "podAnnotations": {"note": "a: b"},
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "database", "operator": "Exists"}],
    "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": ON_SSD},
        "podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [APART]},
    },
    "topologySpreadConstraints": [{"topologyKey": ZONE, "maxSkew": 2}, {"topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
    "priorityClassName": "system-cluster-critical",
}
LARGER = {"group": {"members": 5}, "sentinel": {"sentinels": 5}, "cluster": {"shards": 4}}
# A release, values that it must not take, and a part of the error.
REFUSED: list[tuple[str, dict[str, Any], str]] = [
    ("new", {"mode": "raft"}, "mode"),
    ("new", {"group": {"members": 2}}, "members"),
    ("new", {"auth": {"sharedUsers": "yes"}}, "sharedUsers"),
    ("new", {"replicas": 5}, "replicas"),
    ("new", {"mode": "cluster", "proxy": {"enabled": True}}, "several primaries"),
    ("new", {"mode": "sentinel", "proxy": BUILTIN_PROXY}, "only for the mode group"),
    ("new", {"mode": "strong-cluster", "proxy": BUILTIN_PROXY}, "only for the mode group"),
    ("new", {"proxy": {"kind": "envoy"}}, "kind"),
    ("new", {"backup": {"schedule": "@daily"}}, "one place"),
    ("new", {"backup": {"schedule": "@daily", "s3": {"url": "s3://bucket"}}}, "backup.s3.existingSecret"),
    ("new", {"backup": {**OPTIONAL["backup"], "serviceAccount": {"name": "own", "annotations": {"a": "b"}}}}, "serviceAccount.create"),
    ("new", {"console": {"enabled": True}}, "needs console.publicUrl"),
    ("new", {"console": {"enabled": True, "publicUrl": "http://console.example"}}, "publicUrl"),
    ("new", {"backup": {**OPTIONAL["backup"], "s3": {"sse": "AES256"}}}, "need backup.s3.url"),
    ("new", {"backup": {"schedule": "@daily", "s3": {"url": "s3://bucket", "sse": "AES256", "sseKmsKeyId": "key"}}}, "needs backup.s3.sse=aws:kms"),
    ("new", {"image": {"digest": "latest"}}, "digest"),
    ("new", {"audit": {"events": ["all"]}}, "events"),
    ("new", {"auth": {"enabled": False}, "service": {"type": "NodePort"}}, "service.type=NodePort would let"),
    ("new", {"auth": {"enabled": False}, "proxy": OPTIONAL["proxy"]}, "proxy.service.type=LoadBalancer would let"),
    ("new", {"flex": {"enabled": True}}, "needs resources.limits.memory"),
    ("new", {"flex": {"size": "100Mi"}}, "size"),
    ("new", {"tls": {"authClients": True}}, "needs tls.existingSecret"),
    ("new", {"region": {"name": "e u"}}, "region/name"),
    ("new", {"region": {"name": "eu", "peers": {"us": ["us.example"]}}}, "region/peers/us/0"),
    ("new", {"region": {"name": "eu", "peers": {"us": []}}}, "region/peers/us"),
    ("new", {"region": {"name": "eu", "peers": {name: ["a:1"] for name in "abcde"}}}, "maxProperties"),
    ("new", {"region": {"peers": REGION["peers"]}}, "needs region.name"),
    ("new", {"region": REGION}, "cannot have a generated one"),
    ("new", {"region": REGION | {"name": "us"}, **OWN_SECRET}, "own region"),
    ("new", {"region": {"name": "eu"}, "mode": "cluster"}, "cannot have shards"),
    ("new", {"region": {"name": "eu"}, "mode": "strong-cluster"}, "cannot have shards"),
    ("new", {"region": {"name": "eu"}, "config": "maxmemory 1gb", "flex": {"enabled": True}}, "cannot use flex.enabled"),
    ("new", {"region": {"name": "eu"}, "config": "region eu"}, "named twice"),
    ("new", {"region": {"name": "eu"}, "mode": "sentinel", "sentinel": {"servers": 17}}, "at most 16"),
    ("new", {"region": {"name": "eu", "service": BALANCER}, "auth": {"enabled": False}}, "region.service.type=LoadBalancer would let"),
    ("sentinel", {"mode": "sentinel", **LARGER, "region": {"name": "eu"}}, "a region one by one"),
    ("group", {"group": {"members": 5}, "tls": {"existingSecret": "certificate"}}, "turn TLS on or off"),
    ("cluster", {"mode": "group"}, "has the mode cluster"),
    ("cluster", {"mode": "cluster", "cluster": {"shards": 2}}, "at least 3"),
    ("strong-cluster", {"mode": "strong-cluster"}, "shrink strong-cluster-seawall-shard-0 from 5 pods to 3"),
    ("group", {"mode": "group"}, "shrink group-seawall from 5 pods to 3"),
    ("sentinel", {"mode": "sentinel"}, "shrink sentinel-seawall-sentinel"),
]


def workflow(_: Case) -> str:
    run("actionlint", *ROOT.glob(".github/workflows/*.yml"))
    return "actionlint finds nothing"


def chart(case: Case) -> str:
    api = ApiServer(case)
    define_monitoring(api)
    expect("what helm lint finds", api.helm("lint", "--strict", case.package("*.tgz")).returncode, 0)
    api.run_job = lambda job: admit_template(api, job)
    for mode in [*LARGER, "strong-cluster"]:
        api.install(mode, {"mode": mode})
        admit_pods(api, mode)
        before = password(api, mode)
        api.install(mode, {"mode": mode, **LARGER})
        expect("the password after an upgrade", password(api, mode), before)
    for release, values, part in REFUSED:
        expect_in(f"the error for {values}", api.refusal(release, values), part)
    api.install("group", {"allowScaleDown": True})
    with_unready_pods(api)
    with_flex(api)
    with_builtin_proxy(api)
    with_region(api)
    with_region_changes(lambda values: api.refusal("region", values))
    with_all_options(api)
    with_service_account(api)
    with_shared_users(api)
    without_shared_users(api)
    with_quota(api, lambda values: api.install("quota", values))
    return f"four modes are installed and upgraded, their pods count as restricted, {len(REFUSED)} mistakes are refused"


def with_unready_pods(api: ApiServer) -> None:
    """An update may go on only if it comes to the pods that are down first."""
    changed = {"config": "maxclients 100"}
    for down, states in enumerate([(None, True, True), (True, False, True)]):
        set_readiness(api, "group-seawall", states)
        expect_in(f"the error with the pods {states}", api.refusal("group", changed), f"group-seawall-{down} is not ready")
    api.install("group", {"proxy": {"enabled": True}})
    api.install("group", {**changed, "allowUnreadyPods": True})
    for number, states in enumerate([(True, True, False), (False, False, False)]):
        set_readiness(api, "group-seawall", states)
        api.install("group", {"config": f"maxclients 20{number}"})


def set_readiness(api: ApiServer, name: str, states: Sequence[bool | None]) -> None:
    """Gives a StatefulSet its pods. None stands for one that is missing."""
    path = f"{APPS}/statefulsets/{name}"
    api.send("DELETE", f"{CORE}/pods")
    api.set_status(path, {"replicas": len(states), "readyReplicas": states.count(True)})
    for number, is_ready in enumerate(states):
        if is_ready is not None:
            api.create(f"{CORE}/pods", pod_of(api.get(path), number))
            api.set_status(f"{CORE}/pods/{name}-{number}", {"conditions": [{"type": "Ready", "status": str(is_ready)}]})


def with_flex(api: ApiServer) -> None:
    """An upgrade can add the volume, and change it."""
    for volume in ["claim", "emptyDir"]:
        api.install("group", {"config": "maxmemory 1gb", "flex": {"enabled": True, "size": "10Gi", "volume": volume}})
    expect_in("the configuration", api.get(f"{CORE}/configmaps/group-seawall")["data"]["server.conf"], "flex-max-storage 9216mb\n")


def with_builtin_proxy(api: ApiServer) -> None:
    """The Service keeps its address when the members take the place of HAProxy, and when HAProxy returns."""
    path = f"{CORE}/services/one-seawall-primary"
    api.install("one", {"proxy": {"enabled": True}})
    before = api.get(path)["spec"]
    api.install("one", {"proxy": BUILTIN_PROXY})
    admit_pods(api, "one")
    service, (members,) = api.get(path)["spec"], api.stateful_sets("one")
    expect("the address of the Service", service["clusterIP"], before["clusterIP"])
    expect("the pods of the Service", service["selector"], members["spec"]["selector"]["matchLabels"])
    expect("the ports of the Service", [(it["port"], it["targetPort"]) for it in service["ports"]], [(6379, 6380)])
    expect("the Deployments that are left", api.get(f"{APPS}/deployments?labelSelector=app.kubernetes.io/instance=one")["items"], [])
    expect_in("the configuration", api.get(f"{CORE}/configmaps/one-seawall")["data"]["server.conf"], "\nproxy-port 6380\n")
    first = f"one-seawall-0.one-seawall-pods.{NAMESPACE}.svc.cluster.local:6379"
    expect_in("the notes", api.helm("get", "notes", "one").stdout, f"--proxy-to {first} one-seawall-1.")
    api.install("one", {"proxy": {"enabled": True}})
    expect("the Service with HAProxy again", api.get(path)["spec"], before)
    expect("the status of helm uninstall", api.helm("uninstall", "one").returncode, 0)
    api.install("one-tls", {"proxy": BUILTIN_PROXY, "tls": {"existingSecret": "certificate"}})
    lines = api.get(f"{CORE}/configmaps/one-tls-seawall")["data"]["server.conf"].splitlines()
    expect("the proxy ports with TLS", [line for line in lines if line.startswith("proxy-")], ["proxy-tls-port 6380"])


def with_region(api: ApiServer) -> None:
    """A running group can become a region. Each server gets a Service, which leads to its pod before that is ready."""
    api.install("region", OWN_SECRET)
    service = BALANCER | {"annotations": {"host": "{pod}.eu.example"}}
    api.install("region", {"region": REGION | {"service": service}, **OWN_SECRET})
    lines = "\nregion eu\nregion-peer ap 192.0.2.1:7000\nregion-peer us us-0.example:6379 [2001:db8::1]:6379\n"
    expect_in("the configuration", api.get(f"{CORE}/configmaps/region-seawall")["data"]["server.conf"], lines)
    for number in range(3):
        expect_region_service(api, pod_of(api.stateful_sets("region")[0], number)["metadata"])
    expect_in("the notes", api.helm("get", "notes", "region").stdout, "  region-seawall-2-region\n")


def expect_region_service(api: ApiServer, pod: Any) -> None:
    service = api.get(f"{CORE}/services/{pod['name']}-region")
    spec, own_label = service["spec"], {"statefulset.kubernetes.io/pod-name": pod["name"]}
    expect("whether the Service selects only its pod", own_label.items() <= spec["selector"].items() <= (pod["labels"] | own_label).items(), True)
    expect("the settings of the Service", (spec["type"], spec["publishNotReadyAddresses"]), ("LoadBalancer", True))
    expect("the annotation of the Service", service["metadata"]["annotations"]["host"], f"{pod['name']}.eu.example")


def with_region_changes(refusal: Callable[[dict[str, Any]], str]) -> None:
    """`refusal` installs or upgrades one release, and returns the error."""
    expect("the error for a region", refusal({"region": REGION, **OWN_SECRET}), "")
    expect("the error for other peers", refusal({"region": {"name": "eu"}, **OWN_SECRET}), "")
    for name in ["", "eu2"]:
        expect_in(f"the error for the name {name!r}", refusal({"region": {"name": name}, **OWN_SECRET}), "is the region eu,")
    expect("the error for a change that is allowed", refusal({"region": {"allowChange": True}, **OWN_SECRET}), "")
    expect("the error for the next upgrade", refusal(OWN_SECRET), "")


def shared_users_after(api: ApiServer, release: str, value: bool | None = None) -> str:
    """Installs or upgrades a release, and returns what its servers are told. With no value at all, Helm would reuse the last ones."""
    api.install(release, {"mode": "group"} if value is None else {"auth": {"sharedUsers": value}})
    variables = api.stateful_sets(release)[0]["spec"]["template"]["spec"]["containers"][0]["env"]
    return str(next(it["value"] for it in variables if it["name"] == "SHARED_USERS"))


def with_shared_users(api: ApiServer) -> None:
    seen = [shared_users_after(api, "users", value) for value in [None, None, False, None, True, None]]
    expect("shared users over upgrades", seen, ["if-supported", "if-supported", "no", "no", "yes", "yes"])
    first = api.helm("install", "users", api.case.package("*.tgz"), "--namespace=absent", "--create-namespace", "--output=json")
    expect_in("a release in a new namespace", json.loads(first.stdout)["manifest"], 'shared-users: "if-supported"')


def without_shared_users(api: ApiServer) -> None:
    """The ConfigMap of an earlier chart lacks the key."""
    path = f"{CORE}/configmaps/users-seawall"
    earlier = api.get(path)
    del earlier["data"]["shared-users"]
    api.send("PUT", path, earlier)
    expect("shared users after an earlier chart", shared_users_after(api, "users"), "no")


def with_all_options(api: ApiServer) -> None:
    release = "a-release.with-the-longest-name-that-helm-allows-5353"
    # These stand apart from OPTIONAL, whose console and backup are also given to earlier charts.
    newer = {"console": OPTIONAL["console"] | {"service": BALANCER}, "backup": OPTIONAL["backup"] | VOLUMES}
    api.install(release, {"mode": "sentinel", **OPTIONAL, **newer})
    admit_pods(api, release)
    (console, proxy), (backup,) = api.get(f"{APPS}/deployments")["items"], api.get(f"{BATCH}/cronjobs")["items"]
    for owner in [console, proxy, backup["spec"]["jobTemplate"]]:
        admit_template(api, owner)
        expect("the affinity of a client's pod", list(owner["spec"]["template"]["spec"]["affinity"]), ["nodeAffinity"])
    for stateful_set in api.stateful_sets(release):
        expect_pod_options(stateful_set)
    expect_mount(backup["spec"]["jobTemplate"]["spec"]["template"]["spec"])
    expect("the spread of the proxy", spread_of(proxy), [(ZONE, 2), ("rack", 1), ("kubernetes.io/hostname", 1)])
    expect_services(api, release)
    files = api.get(f"{CORE}/configmaps/{api.stateful_sets(release)[0]['metadata']['name']}")["data"]
    for name in ["server.conf", "sentinel.conf"]:
        expect_in(name, files[name], '\naudit-log "/dev/stderr"\naudit-events admin write\naudit-users "a" "b"\n')
    (rule,) = api.get(f"/apis/{MONITORING}/v1/namespaces/{NAMESPACE}/prometheusrules")["items"]
    expect_in("the PrometheusRule", str(rule["spec"]["groups"]), "{{ $labels.instance }}")
    expect("the status of helm uninstall", api.helm("uninstall", release).returncode, 0)
    expect("the StatefulSets that are left", api.stateful_sets(release), [])


def expect_pod_options(stateful_set: Any) -> None:
    pod, selector = stateful_set["spec"]["template"]["spec"], stateful_set["spec"]["selector"]
    image = f"registry.example/seawall@{DIGEST}"
    expect("the images", [it["image"] for it in pod["initContainers"] + pod["containers"]], [image, image, "other"])
    expect_mount(pod)
    own = {"weight": 100, "podAffinityTerm": {"topologyKey": "kubernetes.io/hostname", "labelSelector": selector}}
    expect("the affinity", pod["affinity"], OPTIONAL["affinity"] | {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [own, APART]}})
    expect("the spread", spread_of(stateful_set), [(ZONE, 2), ("rack", 1)])
    expect("the pods that are spread", [it["labelSelector"] for it in pod["topologySpreadConstraints"]], [selector] * 2)


def expect_mount(pod: Any) -> None:
    expect("the last mount", pod["containers"][0]["volumeMounts"][-1:], VOLUMES["extraVolumeMounts"])


def spread_of(owner: Any) -> list[tuple[str, int]]:
    return [(it["topologyKey"], it["maxSkew"]) for it in owner["spec"]["template"]["spec"]["topologySpreadConstraints"]]


def expect_services(api: ApiServer, release: str) -> None:
    """All but the headless Service are load balancers."""
    services = api.get(f"{CORE}/services?labelSelector=app.kubernetes.io/instance={release}")["items"]
    seen = [{**it["spec"], "annotations": {"a": it["metadata"]["annotations"].get("a")}} for it in services if it["spec"]["clusterIP"] != "None"]
    expect("the settings of Services", [{key: it.get(key) for key in BALANCER} for it in seen], [BALANCER] * 3)


def with_quota(api: ApiServer, install: Callable[[dict[str, Any]], None]) -> None:
    """Leaves a quota in the namespace. `install` installs or upgrades the release `quota`, and its hooks must be admitted too."""
    api.create(f"{CORE}/resourcequotas", {"metadata": {"name": "limits"}, "spec": {"hard": QUOTA}})
    api.set_status(f"{CORE}/resourcequotas/limits", {"hard": QUOTA, "used": dict.fromkeys(QUOTA, "0")})
    api.install("unlimited", {})
    unlimited = pod_of(api.stateful_sets("unlimited")[0], 0)["spec"]
    eventually("the quota refuses a pod without limits", lambda: "must specify limits.cpu" in class_of(api, unlimited))
    hooks, run_job = [], api.run_job

    def record(job: Any) -> bool:
        hooks.append(job["spec"]["template"]["spec"])
        return run_job(job)

    api.run_job = record
    for mode in [*LARGER, "strong-cluster"]:
        values = {key: {**OPTIONAL[key], "resources": GUARANTEED} for key in ["sentinel", "console", "backup", "proxy"]}
        values["proxy"]["enabled"] = not mode.endswith("cluster")
        install({"mode": mode, "auth": OPTIONAL["auth"], "resources": GUARANTEED, **CONTAINERS, **values})
        owners = api.get(f"{APPS}/deployments?labelSelector=app.kubernetes.io/instance=quota")["items"]
        owners.append(api.get(f"{BATCH}/cronjobs/quota-seawall-backup")["spec"]["jobTemplate"])
        pods = [it["spec"]["template"]["spec"] for it in owners] + [pod_of(it, 0)["spec"] for it in api.stateful_sets("quota")]
        expect(f"the classes of pods in the mode {mode}", {class_of(api, it) for it in pods + hooks}, {"Guaranteed"})
        expect("the status of helm uninstall", api.helm("uninstall", "quota").returncode, 0)
    own = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "2", "memory": "2Gi"}}
    install({"mode": "strong-cluster", "auth": OPTIONAL["auth"], "join": {"resources": own}, "jobs": {"resources": own}})
    containers = [api.stateful_sets("quota")[0]["spec"]["template"]["spec"]["containers"][1], hooks[-1]["containers"][0]]
    expect("the resources from the values", {it["name"]: it["resources"] for it in containers}, {"join": own, "shards": own})


def class_of(api: ApiServer, pod: Any) -> str:
    """The quality of service that the API server gives such a pod, or why it refuses the pod."""
    try:
        answer = api.send("POST", f"{CORE}/pods?dryRun=All", {"metadata": {"name": "pod"}, "spec": pod})
    except urllib.error.HTTPError as error:
        return error.read().decode()
    return str(json.loads(answer)["status"]["qosClass"])


def with_service_account(api: ApiServer) -> None:
    role = {"eks.amazonaws.com/role-arn": "arn:aws:iam::000000000000:role/backups"}
    pod = backup_pod(api, {"env": {"AWS_REGION": "eu-west-1"}}, {"create": True, "annotations": role})
    expect("the account of backups", pod["serviceAccountName"], "s3-seawall-backup")
    annotations = api.get(f"{CORE}/serviceaccounts/s3-seawall-backup")["metadata"]["annotations"]
    expect("whether the account has the role", role.items() <= annotations.items(), True)
    expect("the last variable", pod["containers"][0]["env"][-1], {"name": "AWS_REGION", "value": "eu-west-1"})
    expect("the accounts of servers", [it["spec"]["template"]["spec"].get("serviceAccountName") for it in api.stateful_sets("s3")], [None])
    api.create(f"{CORE}/serviceaccounts", {"metadata": {"name": "own"}})
    expect("an existing account", backup_pod(api, {}, {"name": "own"})["serviceAccountName"], "own")
    pod = backup_pod(api, {"existingSecret": "keys", "sse": "aws:kms", "sseKmsKeyId": "alias/backups", "storageClass": "STANDARD_IA"}, {})
    options = {it["name"]: it["value"] for it in pod["containers"][0]["env"][-3:]}
    expect("the options of the upload", options, {"S3_SSE": "aws:kms", "S3_SSE_KMS_KEY_ID": "alias/backups", "S3_STORAGE_CLASS": "STANDARD_IA"})
    expect("the account with a Secret", pod.get("serviceAccountName", "default"), "default")
    expect("the source of variables", pod["containers"][0]["envFrom"], [{"secretRef": {"name": "keys"}}])


def backup_pod(api: ApiServer, s3: dict[str, Any], account: dict[str, Any]) -> Any:
    """Installs or upgrades a release with backups to S3. The API server admits their pod only if its account exists."""
    api.install("s3", {"backup": {"schedule": "@daily", "s3": {"url": "s3://bucket", **s3}, "serviceAccount": account}})
    job = api.get(f"{BATCH}/cronjobs/s3-seawall-backup")["spec"]["jobTemplate"]
    admit_template(api, job)
    return job["spec"]["template"]["spec"]


def password(api: ApiServer, release: str) -> str:
    return str(api.get(f"{CORE}/secrets/{release}-seawall-login")["data"]["password"])


def admit_template(api: ApiServer, owner: Any) -> bool:
    api.create(f"{CORE}/pods?dryRun=All", {"metadata": {"name": "pod"}, "spec": owner["spec"]["template"]["spec"]})
    return True


def admit_pods(api: ApiServer, release: str) -> None:
    """Offers a pod of each StatefulSet as its controller would. Only pods are checked against the namespace's policy."""
    sets = api.stateful_sets(release)
    expect(f"whether {release} has StatefulSets", bool(sets), True)
    for found in sets:
        api.create(f"{CORE}/pods?dryRun=All", pod_of(found, 0))


def pod_of(stateful_set: Any, number: int) -> dict[str, Any]:
    name, template = stateful_set["metadata"]["name"], stateful_set["spec"]["template"]
    labels = {**template["metadata"]["labels"], "controller-revision-hash": f"{name}-0123456789"}
    volumes = [*template["spec"]["volumes"], {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    spec = {**template["spec"], "volumes": volumes, "hostname": f"{name}-{number}", "subdomain": stateful_set["spec"]["serviceName"]}
    return {"metadata": {"name": f"{name}-{number}", "labels": labels}, "spec": spec}


def define_monitoring(api: ApiServer) -> None:
    """Stand-ins for the kinds of the Prometheus Operator. They accept any fields."""
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    for kind in ["ServiceMonitor", "PrometheusRule"]:
        names = {"kind": kind, "plural": f"{kind.lower()}s"}
        versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
        spec = {"group": MONITORING, "scope": "Namespaced", "names": names, "versions": versions}
        definition = {"metadata": {"name": f"{names['plural']}.{MONITORING}"}, "spec": spec}
        api.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    eventually("both kinds are served", lambda: len(api.get(f"/apis/{MONITORING}/v1")["resources"]) == 2)
