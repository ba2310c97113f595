"""The npm package: the simulator and its helper for Node.js, as `npm pack` would make it.

Its command is the program itself, so no script stands between the caller and the program's signals or status.
"""

import json
import tarfile

from lib.packages.release import Release
from lib.packages.tree import Tree
from lib.programs import PACKAGING

INPUTS = PACKAGING / "node"
# The names of Node.js, by those of the kernel.
CPUS = {"x86_64": "x64", "aarch64": "arm64"}


def npm(release: Release) -> dict[str, bytes]:
    tree, program = Tree(), release.program
    for file in [*INPUTS.glob("*.js"), *INPUTS.glob("*.d.ts")]:
        tree.file(f"package/{file.name}", file)
    manifest = json.loads((INPUTS / "package.json").read_text()) | {"version": program.version, "cpu": [CPUS[program.machine]]}
    tree.file("package/package.json", json.dumps(manifest, indent=2) + "\n")
    tree.file("package/bin/seawall-sim", program.stripped, 0o755)
    release.add_licenses(tree, "package")
    files = Tree({path: entry for path, entry in tree.entries.items() if entry.kind == tarfile.REGTYPE})
    # Scripts find the chart by *.tgz.
    return {f"seawall-sim-{program.version}-linux-{program.machine}-npm.tar.gz": files.tar_gz(release.form)}
