"""The chart through `helm template`, which cannot look at the release. Its hook must refuse what `helm upgrade` refuses.

No pod runs here, so the hook's script runs on this machine. The checks that ask pods are tested in `lib.kubernetes`.
"""

import json
import tempfile
from pathlib import Path
from typing import Any

from lib.checks import expect, expect_in
from lib.commands import attempt
from lib.package_tests.api_server import CORE, ApiServer
from lib.package_tests.case import Case
from lib.package_tests.chart import (
    LARGER,
    OPTIONAL,
    OWN_SECRET,
    admit_template,
    with_quota,
    with_region_changes,
)
from lib.package_tests.dependencies import parent_of, start, wrapped


class Argo:
    """Applies renderings with their hooks, as Argo CD does."""

    def __init__(self, api: ApiServer) -> None:
        self.api, self.objections = api, ""
        api.run_job = self.run_job

    def run_job(self, job: Any) -> bool:
        admit_template(self.api, job)
        spec = job["spec"]["template"]["spec"]
        (container,) = spec["containers"]
        if container["name"] != "check":
            return True
        live = {it["metadata"]["name"]: it["data"] for it in self.api.get(f"{CORE}/configmaps")["items"]}
        sources = {it["name"]: it["configMap"]["name"] for it in spec["volumes"] if "configMap" in it}
        home = Path(tempfile.mkdtemp(dir=self.api.home))
        for mount in [it for it in container["volumeMounts"] if it["name"] in sources]:
            (folder := home / Path(mount["mountPath"]).relative_to(container["workingDir"])).mkdir()
            for key, text in live.get(sources[mount["name"]], {}).items():
                (folder / key).write_text(text)
        done = attempt(*container["command"], cwd=home, env={it["name"]: it.get("value", "") for it in container["env"]})
        self.objections += done.stderr
        return done.returncode == 0

    def render(self, release: str, values: dict[str, Any], chart: Path | None = None) -> tuple[str, str]:
        """Returns the output and the error."""
        (file := self.api.home / "rendered-values.json").write_text(json.dumps(values))
        done = self.api.helm("template", release, chart or self.api.case.package("*.tgz"), "--values", file)
        return done.stdout, done.stderr

    def refusal(self, release: str, values: dict[str, Any], chart: Path | None = None) -> str:
        """Returns why the sync has failed, or nothing."""
        rendering, error = self.render(release, values, chart)
        self.objections = ""
        error = error or self.api.refusal(release, {}, wrapped(self.api.case, rendering))
        return error and error + self.objections

    def sync(self, release: str, values: dict[str, Any], chart: Path | None = None) -> None:
        expect(f"the error for {release} with {values}", self.refusal(release, values, chart), "")


def renderings(case: Case) -> str:
    argo = Argo(start(case))
    with_passwords(argo)
    for mode in [*LARGER, "strong-cluster"]:
        with_upgrades(argo, mode)
    with_shared_users(argo)
    with_region_changes(lambda values: argo.refusal("region", values))
    with_aliases(argo)
    with_quota(argo.api, lambda values: argo.sync("quota", values))
    return "renderings are the same each time, and their hook refuses unsafe upgrades in four modes"


def with_passwords(argo: Argo) -> None:
    argo.sync("generated", {})
    for auth in [{}, {"existingSecret": "generated-seawall-login"}]:
        expect_in(f"the error for the values {auth} of auth", argo.refusal("generated", {"auth": auth}), "another password")
    for values in [OPTIONAL, {"auth": {"enabled": False}}]:
        first, error = argo.render("new", values)
        expect("the error of a rendering", error, "")
        expect("a second rendering", argo.render("new", values)[0], first)


def with_upgrades(argo: Argo, mode: str) -> None:
    values = {"mode": mode, **OWN_SECRET}
    argo.sync(mode, values)
    argo.sync(mode, values | LARGER)
    before = argo.api.stateful_sets(mode)
    other = "sentinel" if mode == "group" else "group"
    expect_in("the error for another mode", argo.refusal(mode, values | LARGER | {"mode": other}), f"has the mode {mode},")
    if mode == "cluster":
        argo.sync(mode, values | {"cluster": {"replicasPerShard": 2}})
        before = argo.api.stateful_sets(mode)
    expect_in("the error for fewer pods", argo.refusal(mode, values), f"This would shrink {mode}-seawall")
    expect("the StatefulSets after these refusals", argo.api.stateful_sets(mode), before)
    argo.sync(mode, values | {"allowScaleDown": True})
    if mode == "sentinel":
        argo.sync(mode, values | {"sentinel": {"servers": 2}})
    if mode == "cluster":
        argo.sync(mode, values | LARGER)
        remove_entry(argo.api, "cluster-seawall", "change-shards.sh")
        expect_in("the error for a chart that cannot drain", argo.refusal(mode, values), "shrink cluster-seawall-shard-3 from 2 pods to 0")


def remove_entry(api: ApiServer, name: str, key: str) -> None:
    """Makes a ConfigMap look as if an earlier chart had written it."""
    earlier = api.get(f"{CORE}/configmaps/{name}")
    del earlier["data"][key]
    api.send("PUT", f"{CORE}/configmaps/{name}", earlier)


def with_shared_users(argo: Argo) -> None:
    def after(value: bool | str) -> str:
        error = argo.refusal("users", {"auth": {"existingSecret": "own", "sharedUsers": value}})
        return "refused" if "turn shared users on" in error else error or argo.api.get(f"{CORE}/configmaps/users-seawall")["data"]["shared-users"]

    values: list[bool | str] = ["auto", "auto", False, "auto", True, "auto"]
    expect("shared users over syncs", list(map(after, values)), ["if-supported", "if-supported", "no", "refused", "yes", "if-supported"])
    remove_entry(argo.api, "users-seawall", "shared-users")
    expect("shared users after an earlier chart", after("auto"), "refused")


def with_aliases(argo: Argo) -> None:
    """An earlier chart gave a dependency with an alias the name that it has without one."""

    def parent(**values: Any) -> Path:
        return parent_of(argo.api.case, argo.api.case.package("*.tgz"), {alias: OWN_SECRET | own for alias, own in values.items()})

    expect_in("the error without an alias", argo.refusal("app", {}, parent(seawall={}, queue={})), "Give it an alias")
    named = {"fullnameOverride": "app-seawall"}
    argo.sync("app", {}, parent(cache=named))
    remove_entry(argo.api, "app-seawall", "dependency")
    expect_in("the error for a new name", argo.refusal("app", {}, parent(cache={})), "empty deployment app-cache in place of app-seawall")
    expect_in("the error for pods without the label", argo.refusal("app", {}, parent(cache=named)), "lack the label")
    argo.sync("app", {}, parent(cache={**named, "podLabels": {"seawall/deployment": "app-seawall"}}))
    argo.sync("app", {}, parent(cache=named, queue={}))
