"""The chart's console, asked through its Service as an ingress would."""

import json
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from lib.kubernetes.cluster import Kubernetes, eventually
from lib.kubernetes.release import SERVERS, Release
from lib.package_tests.case import expect
from lib.package_tests.options import EXTENSIONS
from lib.secured.pki import Pki

HOST = "console.example"
VALUES = {"enabled": True, "publicUrl": f"https://{HOST}"}


def post(call: str, body: object, token: str = "") -> tuple[int, Any]:
    headers = {"Host": HOST, "Origin": f"https://{HOST}", "Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    with closing(HTTPConnection("seawall-console", 8001, timeout=30)) as connection:
        connection.request("POST", f"/api/{call}", json.dumps(body), headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def log_in(password: str) -> Any:
    status, text = post("login", {"user": "default", "password": password})
    return json.loads(text) if status == 200 else text


def console_is_enabled(release: Release) -> None:
    before = [pod["metadata"]["uid"] for pod in release.pods().values()]
    release.helm("upgrade", console=VALUES)
    expect("the pods that the servers' selector matches", [pod["metadata"]["uid"] for pod in release.pods().values()], before)
    token = eventually("the console takes the password", lambda: log_in(release.password))["token"]
    eventually("the overview has all servers", lambda: shows_servers(release, token))
    expect("the status without a token", post("overview", {})[0], 401)
    expect("the status with a wrong password", post("login", {"user": "default", "password": "wrong"})[0], 401)


def shows_servers(release: Release, token: str) -> bool | str:
    status, text = post("overview", {}, token)
    return (status == 200 and all(f"{name}.seawall-pods" in text for name in release.pods(SERVERS))) or text


def console_with_tls(api: Kubernetes) -> None:
    identity = Pki(api.case.folder("pki")).issue("seawall", extensions=EXTENSIONS)
    files = {"tls.crt": identity.cert, "tls.key": identity.key, "ca.crt": identity.ca}
    api.set_secret("certificate", {name: file.read_text() for name, file in files.items()})
    release = Release(api, "group")
    release.helm("install", tls={"existingSecret": "certificate", "authClients": True})
    console_is_enabled(release)
