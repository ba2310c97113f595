"""The Helm chart, as `helm package` would make it, with the alerts inside."""

from lib.checks import require
from lib.packages.names import Names
from lib.packages.release import Release
from lib.packages.tree import Format, Tree
from lib.programs import PACKAGING

INPUTS = PACKAGING / "chart"
DEFAULT_IMAGE = "\n  repository: seawall\n"


def chart(release: Release) -> dict[str, bytes]:
    return chart_of(release.program.version, release.names, release.form)


def chart_of(version: str, names: Names, form: Format) -> dict[str, bytes]:
    lines = set((INPUTS / "Chart.yaml").read_text().splitlines())
    require({f"version: {version}", f"appVersion: {version}"} <= lines, f"packaging/chart/Chart.yaml must have the program's version, {version}")
    tree = Tree()
    tree.folder("seawall", INPUTS)
    tree.file("seawall/values.yaml", values_with(names.image))
    tree.file("seawall/alerts.yml", PACKAGING / "monitoring/alerts.yml")
    return {f"seawall-{version}.tgz": tree.without_directories().tar_gz(form)}


def values_with(image: str) -> str:
    values = (INPUTS / "values.yaml").read_text()
    require(values.count(DEFAULT_IMAGE) == 1, f"packaging/chart/values.yaml must have one line {DEFAULT_IMAGE.strip()!r}")
    return values.replace(DEFAULT_IMAGE, f"\n  repository: {image}\n")
