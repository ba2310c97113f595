"""A release of an earlier chart is upgraded under load, and then gets the proxy, TLS and backups."""

import ssl
from collections.abc import Callable
from contextlib import closing

from lib.checks import expect, expect_in
from lib.commands import run
from lib.history import require_commit
from lib.package_tests import backups
from lib.package_tests.api_server import APPS, CORE, NAMESPACE
from lib.package_tests.case import Case, eventually
from lib.package_tests.containers import image_of_program
from lib.package_tests.kubelet import Pod
from lib.package_tests.pods import (
    first_start,
    primary_crashes,
    primary_is_deleted,
    primary_loses_its_volume,
    run_steps,
    shard_is_added,
)
from lib.package_tests.release import Release
from lib.programs import ROOT
from lib.secured.pki import Pki

# The last commit whose chart has none of these options.
EARLIER = "82515957"
# As the manual asks for.
EXTENSIONS = ["extendedKeyUsage=serverAuth,clientAuth", f"subjectAltName=DNS:*.seawall-pods.{NAMESPACE}.svc.cluster.local,DNS:seawall-primary"]


def upgrade_of_the_chart(release: Release) -> None:
    before = release.pods()
    with release.load:
        done = release.api.helm("upgrade", "seawall", release.case.package("*.tgz"), "--reuse-values")
        expect(f"the status of helm upgrade ({done.stderr})", done.returncode, 0)
        release.kubelet.reconcile()
    expect("the pods that were not replaced", set(before) & set(release.pods()), set())


def start_proxy(release: Release) -> None:
    """From now on the writers know only its address, and do not ask for the role."""
    release.upgrade(proxy={"enabled": True})
    template = release.api.get(f"{APPS}/deployments/seawall-proxy")["spec"]["template"]
    service = release.api.get(f"{CORE}/services/seawall-primary")["spec"]
    expect("whether the Service selects the proxy", service["selector"].items() <= template["metadata"]["labels"].items(), True)
    proxy = release.kubelet.run("proxy", template, image_of_program(release.case, "haproxy"))
    eventually("the proxy is ready", proxy.readiness)
    for writer in release.load.writers:
        writer.find = lambda _: release.log_in(proxy.sandbox.ip, ("seawall-primary", service["ports"][0]["port"]), release.password)


def proxy_sees_two_primaries(release: Release) -> None:
    """The sentinels take some seconds to undo this promotion."""

    def is_refused() -> bool:
        try:
            release.load.writers[0].find("").close()
        except ConnectionError:
            return True
        return False

    release.ask(next(pod for pod in release.pods() if pod is not release.primary()), "REPLICAOF", "NO", "ONE")
    eventually("the proxy refuses new clients", is_refused)


def issue_certificate(release: Release, pki: Pki) -> bytes:
    identity = pki.issue("seawall", extensions=EXTENSIONS)
    files = {"tls.crt": identity.cert, "tls.key": identity.key, "ca.crt": identity.ca}
    release.api.set_secret("certificate", {key: file.read_text() for key, file in files.items()})
    release.kubelet.secret_volume("certificate")
    return ssl.PEM_cert_to_DER_cert(identity.cert.read_text())


def tls_is_turned_on(release: Release) -> None:
    pki, values = Pki(release.case.folder("pki")), {"existingSecret": "certificate", "authClients": True}
    issue_certificate(release, pki)
    expect_in("the error while pods run", release.api.refusal("seawall", {**release.values, "tls": values}), "stop all pods first")
    release.api.send("DELETE", f"{APPS}/statefulsets")
    release.kubelet.reconcile()
    release.upgrade(tls=values)
    tls = ssl.create_default_context(cafile=pki.root.cert)
    expect_refusals(release, None)
    expect_refusals(release, tls)
    client = pki.issue("client")
    tls.load_cert_chain(client.cert, client.key)
    renewed = issue_certificate(release, pki)
    for pod in release.kubelet.pods.values():
        wait_for_certificate(release, pod, renewed)
    if not release.has_shards:
        start_proxy(release)


def client_ports(pod: Pod) -> list[int]:
    return [port["containerPort"] for port in pod.spec["containers"][0]["ports"] if port["name"] in ("redis", "sentinel")]


def expect_refusals(release: Release, tls: ssl.SSLContext | None) -> None:
    def is_served(pod: Pod, port: int) -> bool:
        try:
            release.connect((pod.host, port)).close()
        except OSError:
            return False
        return True

    release.tls = tls
    served = [(pod.name, port) for pod in release.kubelet.pods.values() for port in client_ports(pod) if is_served(pod, port)]
    expect(f"the ports that serve a client without {'a certificate' if tls else 'TLS'}", served, [])


def wait_for_certificate(release: Release, pod: Pod, certificate: bytes) -> None:
    def is_shown(port: int) -> bool:
        with closing(release.connect((pod.host, port))) as connection:
            return isinstance(connection.socket, ssl.SSLSocket) and connection.socket.getpeercert(binary_form=True) == certificate

    eventually(f"{pod.name} shows the renewed certificate", lambda: all(map(is_shown, client_ports(pod))))


def options_of(mode: str) -> Callable[[Case], str]:
    def test(case: Case) -> str:
        require_commit(EARLIER)
        earlier = case.home / "earlier.tgz"
        run("git", "archive", "--prefix=seawall/", f"--output={earlier}", f"{EARLIER}:packaging/chart", cwd=ROOT)
        proxied = {"group": [start_proxy], "sentinel": [start_proxy, proxy_sees_two_primaries], "cluster": []}[mode]
        with_tls = [tls_is_turned_on, primary_is_deleted, primary_crashes, primary_loses_its_volume]
        with_tls += [shard_is_added] if mode == "cluster" else []
        steps = [first_start, upgrade_of_the_chart, *proxied, primary_is_deleted, *with_tls, backups.backups_to_a_volume, backups.backup_to_s3]
        return run_steps(Release(case, mode, earlier), steps)

    return test


def options_of_strong_cluster(case: Case) -> str:
    """The earlier chart lacks this mode."""
    steps = [first_start, tls_is_turned_on, primary_crashes, shard_is_added, backups.backups_to_a_volume]
    return run_steps(Release(case, "strong-cluster"), steps)
