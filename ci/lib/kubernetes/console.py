"""The chart's console, asked through its Service as an ingress would."""

import json
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from lib.checks import expect
from lib.kubernetes.cluster import Kubernetes
from lib.kubernetes.hook import expect_tls_to_stay_on
from lib.kubernetes.release import SERVERS, USER, Release
from lib.package_tests.case import eventually
from lib.package_tests.options import EXTENSIONS
from lib.secured.pki import Pki

HOST = "console.example"
VALUES = {"enabled": True, "publicUrl": f"https://{HOST}"}


def post(call: str, body: object, token: str = "") -> tuple[int, str]:
    headers = {"Host": HOST, "Origin": f"https://{HOST}", "Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    with closing(HTTPConnection("seawall-console", 8001, timeout=30)) as connection:
        connection.request("POST", f"/api/{call}", json.dumps(body), headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def log_in(user: str, password: str) -> Any:
    status, text = post("login", {"user": user, "password": password})
    return json.loads(text) if status == 200 else text


def console_is_enabled(release: Release) -> None:
    before = [pod["metadata"]["uid"] for pod in release.pods().values()]
    release.helm("upgrade", console=VALUES)
    expect("the pods that the servers' selector matches", [pod["metadata"]["uid"] for pod in release.pods().values()], before)
    expect_overview(release, "default", release.password)
    expect_overview(release, USER, USER)
    expect("the status without a token", post("overview", {})[0], 401)
    expect("the status with a wrong password", post("login", {"user": "default", "password": "wrong"})[0], 401)


def expect_overview(release: Release, user: str, password: str) -> None:
    token = eventually(f"{user} logs in", lambda: log_in(user, password))["token"]
    eventually(f"the overview of {user} has all servers", lambda: shows_servers(release, token))


def shows_servers(release: Release, token: str) -> bool | str:
    status, text = post("overview", {}, token)
    are_shown = (f"{name}.seawall-pods" in text or f"{pod['status']['podIP']}:6379" in text for name, pod in release.pods(SERVERS).items())
    return (status == 200 and all(are_shown)) or text


def console_with_tls(api: Kubernetes) -> None:
    identity = Pki(api.case.folder("pki")).issue("seawall", extensions=EXTENSIONS)
    files = {"tls.crt": identity.cert, "tls.key": identity.key, "ca.crt": identity.ca}
    api.set_secret("certificate", {name: file.read_text() for name, file in files.items()})
    release = Release(api, "group")
    release.helm("install", tls={"existingSecret": "certificate", "authClients": True})
    expect_tls_to_stay_on(release)
    console_is_enabled(release)
