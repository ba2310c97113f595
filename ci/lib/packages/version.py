"""The version, which Cargo.toml sets. The chart must install from a checkout, and the manual's commands as they stand, so both have copies."""

import re
import tomllib
from pathlib import Path

from lib.checks import require
from lib.programs import PACKAGING, ROOT

NUMBER = r"\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?"
# In the name of a file or an image, in the tag of the action, and in Chart.yaml.
COPY = re.compile(rf"(seawall(?:[-_]sim)?[-_:]|action@v|^version: |^appVersion: ){NUMBER}", re.MULTILINE)


def source_version() -> str:
    version = str(tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"])
    require(re.fullmatch(NUMBER, version), f"the version {version} must have the form 1.2.3 or 1.2.3-rc.1, which all registries take")
    return version


def files_with_copies() -> list[Path]:
    return [PACKAGING / "chart/Chart.yaml", ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def corrected_files() -> dict[Path, str]:
    """The files that have a stale copy, each with its right text."""
    replacement = rf"\g<1>{source_version()}"
    texts = {file: file.read_text() for file in files_with_copies()}
    return {file: right for file, text in texts.items() if (right := COPY.sub(replacement, text)) != text}


def check_copies() -> None:
    stale = ", ".join(str(file.relative_to(ROOT)) for file in corrected_files())
    require(not stale, f"these name another version than {source_version()}: {stale}. Run `ci/release --write-version`")


def write_copies() -> None:
    for file, text in corrected_files().items():
        file.write_text(text)
        print(file.relative_to(ROOT))
