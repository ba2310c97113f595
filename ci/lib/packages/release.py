"""What a package is made of, and the names of its files."""

from dataclasses import dataclass
from pathlib import Path

from lib.packages.names import Names
from lib.packages.program import Program
from lib.packages.tree import Format, Tree
from lib.programs import PACKAGING, ROOT

# Where shells look for completions, below `share`. The deb has Debian's folder for zsh.
COMPLETIONS = {
    "seawall.bash": "bash-completion/completions/seawall",
    "_seawall": "zsh/site-functions/_seawall",
    "seawall.fish": "fish/vendor_completions.d/seawall.fish",
}
UNITS = ["seawall@.service", "seawall-sentinel@.service"]
CONFIGS = ["main.conf", "sentinel-main.conf"]
# The page of the package on PyPI and npm.
DESCRIPTION = PACKAGING / "description.md"


@dataclass(frozen=True)
class Release:
    # Those that the package holds. The first gives it its version.
    programs: list[Program]
    form: Format
    third_party_licenses: str
    names: Names

    @property
    def program(self) -> Program:
        return self.programs[0]

    @property
    def stem(self) -> str:
        return f"seawall-{self.program.version}-{self.program.platform}"

    def add_licenses(self, tree: Tree, folder: str) -> None:
        add_own_licenses(tree, folder)
        tree.file(f"{folder}/THIRD-PARTY-LICENSES", self.third_party_licenses)


def add_own_licenses(tree: Tree, folder: str) -> None:
    for name in ["LICENSE-APACHE", "LICENSE-MIT"]:
        tree.file(f"{folder}/{name}", ROOT / name)


def add_manual_and_monitoring(tree: Tree, share: str) -> None:
    """Alerts name their paragraphs in the manual, and the project has no site that they could link to."""
    for name in ["README.md", "CHANGELOG.md"]:
        tree.file(f"{share}/doc/seawall/{name}", ROOT / name)
    tree.folder(f"{share}/doc/seawall/docs", ROOT / "docs")
    for name in ["alerts.yml", "dashboard.json"]:
        tree.file(f"{share}/seawall/monitoring/{name}", PACKAGING / "monitoring" / name)
    # Where the manual's links to these files lead.
    tree.link(f"{share}/doc/seawall/packaging", "../../seawall")


def unit(name: str, program: Path) -> str:
    """A unit for systemd: its own lines, and those that both units have."""
    text = (PACKAGING / "systemd" / name).read_text() + (PACKAGING / "systemd/common").read_text()
    return text.replace("/usr/bin/seawall", str(program))
