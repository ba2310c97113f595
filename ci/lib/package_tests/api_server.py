"""A real kube-apiserver with etcd, and helm as its client. No controller runs: it stores objects, and a test runs the hooks."""

import json
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path
from typing import Any

from lib.commands import attempt, run, start_program
from lib.namespaces import OTHER_ADDRESS, add_loopback_address
from lib.package_tests.case import Case, eventually
from lib.waiting import Failed

URL = f"https://{OTHER_ADDRESS}:6443"
NAMESPACE = "test"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
APPS = f"/apis/apps/v1/namespaces/{NAMESPACE}"
BATCH = f"/apis/batch/v1/namespaces/{NAMESPACE}"


class ApiServer:
    def __init__(self, case: Case) -> None:
        self.case, self.home, self.token = case, case.folder("kubernetes"), secrets.token_hex()
        self.authority = self.home / "apiserver.crt"
        # Stands in for the controller of Jobs. Returns whether the Job has succeeded.
        self.run_job: Callable[[Any], bool] = lambda _: True
        self.start("etcd", f"--data-dir={self.home}/etcd")
        self.start("kube-apiserver", *self.options())
        eventually("the API server is ready", lambda: self.send("GET", "/readyz") == b"ok")
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.create("/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})
        self.create(f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})

    def options(self) -> list[str]:
        key, tokens = self.home / "key.pem", self.home / "tokens.csv"
        run("openssl", "ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", key)
        tokens.write_text(f"{self.token},test,test,system:masters\n")
        return [
            "--etcd-servers=http://127.0.0.1:2379",
            f"--bind-address={OTHER_ADDRESS}",
            f"--advertise-address={add_loopback_address()}",
            "--service-cluster-ip-range=203.0.113.0/24",
            f"--cert-dir={self.home}",
            f"--token-auth-file={tokens}",
            f"--service-account-issuer={URL}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
        ]

    def start(self, *words: str) -> None:
        start_program(self.case.stack, words, self.case.home / f"{words[0]}.log")

    def send(self, method: str, path: str, body: object = None) -> bytes:
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        request = urllib.request.Request(URL + path, json.dumps(body).encode() if body else None, headers, method=method)
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.authority))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(request, timeout=60) as answer:
            return bytes(answer.read())

    def get(self, path: str) -> Any:
        return json.loads(self.send("GET", path))

    def create(self, path: str, body: object) -> None:
        try:
            self.send("POST", path, body)
        except urllib.error.HTTPError as error:
            raise Failed(f"the API server refuses {path}: {error.read().decode()[:1000]}") from None

    def set_secret(self, name: str, texts: dict[str, str]) -> None:
        with suppress(urllib.error.HTTPError):
            self.send("DELETE", f"{CORE}/secrets/{name}")
        self.create(f"{CORE}/secrets", {"metadata": {"name": name}, "stringData": texts})

    def set_status(self, path: str, status: object) -> None:
        self.send("PUT", f"{path}/status", {**self.get(path), "status": status})

    def stateful_sets(self, release: str) -> list[Any]:
        return list(self.get(f"{APPS}/statefulsets?labelSelector=app.kubernetes.io/instance={release}")["items"])

    def helm(self, *words: object) -> subprocess.CompletedProcess[str]:
        access = {"APISERVER": URL, "TOKEN": self.token, "CAFILE": str(self.authority)}
        folders = {f"HELM_{kind}_HOME": str(self.home / "helm") for kind in ["CACHE", "CONFIG", "DATA"]}
        env = {**{f"HELM_KUBE{name}": value for name, value in access.items()}, **folders, "KUBECONFIG": "/dev/null"}
        with ThreadPoolExecutor() as pool:
            helm = pool.submit(attempt, "helm", "--namespace", NAMESPACE, *words, env=env)
            while wait([helm], 0.5).not_done:
                self.run_hooks()
            return helm.result()

    def run_hooks(self) -> None:
        for job in [it for it in self.get(f"{BATCH}/jobs")["items"] if not it["status"]]:
            has_succeeded = False
            try:
                has_succeeded = self.run_job(job)
            finally:
                self.set_status(f"{BATCH}/jobs/{job['metadata']['name']}", final_status(job, has_succeeded))

    def refusal(self, release: str, values: dict[str, Any], chart: Path | None = None) -> str:
        """Installs or upgrades a release. Returns helm's error, which is empty after a success."""
        (file := self.home / "values.json").write_text(json.dumps(values))
        done = self.helm("upgrade", "--install", release, chart or self.case.package("*.tgz"), "--values", file, "--timeout=20m")
        return done.stderr if done.returncode else ""

    def install(self, release: str, values: dict[str, Any], chart: Path | None = None) -> None:
        if error := self.refusal(release, values, chart):
            raise Failed(f"{release} is not installed with {values}: {error}")


def final_status(job: Any, has_succeeded: bool) -> dict[str, Any]:
    kinds = ["SuccessCriteriaMet", "Complete"] if has_succeeded else ["FailureTarget", "Failed"]
    times = dict.fromkeys(["startTime", "completionTime"] if has_succeeded else ["startTime"], job["metadata"]["creationTimestamp"])
    return {**times, "conditions": [{"type": kind, "status": "True"} for kind in kinds]}
