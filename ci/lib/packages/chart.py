"""The Helm chart, as `helm package` would make it, with the alerts inside."""

import tarfile

from lib.packages.release import Release
from lib.packages.tree import Tree
from lib.programs import PACKAGING
from lib.waiting import Failed


def chart(release: Release) -> dict[str, bytes]:
    version, tree = release.program.version, Tree()
    lines = (PACKAGING / "chart/Chart.yaml").read_text().splitlines()
    if not {f"version: {version}", f"appVersion: {version}"} <= set(lines):
        raise Failed(f"packaging/chart/Chart.yaml must have the program's version, {version}")
    tree.folder("seawall", PACKAGING / "chart")
    tree.file("seawall/alerts.yml", PACKAGING / "monitoring/alerts.yml")
    files = Tree({path: entry for path, entry in tree.entries.items() if entry.kind == tarfile.REGTYPE})
    return {f"seawall-{version}.tgz": files.tar_gz(release.form)}
