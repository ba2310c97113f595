"""The hook that checks an upgrade in a rendering, run by itself as the manual does for kubectl."""

from lib.checks import expect_in
from lib.commands import run
from lib.kubernetes.cluster import eventually, kubectl
from lib.kubernetes.release import Release
from lib.package_tests.api_server import NAMESPACE

CHECKS = "--selector=app.kubernetes.io/component=check"


def objection_to(rendering: str, deployment: Release) -> str:
    """Returns the log of the deployment's check if that fails, and otherwise nothing."""
    kubectl("delete", "jobs", CHECKS, "--cascade=foreground")
    run("kubectl", "apply", CHECKS, "--filename=-", stdin=rendering)
    job = f"job/{deployment.name}-check"

    def outcome() -> set[str]:
        return {"Complete", "Failed"}.intersection(kubectl("get", job, "--output=jsonpath={.status.conditions[*].type}").split())

    return kubectl("logs", job) if "Failed" in eventually("the check ends", outcome) else ""


def expect_tls_to_stay_on(release: Release) -> None:
    """The check knows that pods run only if it reaches them through TLS."""
    options = [f"--namespace={NAMESPACE}", "--set=auth.existingSecret=own,image.pullPolicy=Never"]
    rendering = run("helm", "template", release.name, release.api.case.package("*.tgz"), *options)
    expect_in("the objection to a rendering without TLS", objection_to(rendering, release), "turn TLS on or off")
