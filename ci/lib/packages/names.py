"""The names under which a release is published. packaging/names.toml sets and explains them."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from lib.checks import require
from lib.programs import PACKAGING
from lib.waiting import Failed

NAMES_FILE = PACKAGING / "names.toml"
NPM = r"(@[a-z0-9][a-z0-9._-]*/)?[a-z0-9][a-z0-9._-]*"
REPOSITORY = r"([a-z0-9.-]+(:\d+)?/)?[a-z0-9][a-z0-9._/-]*"
FORMS = {
    "pypi": r"[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?",
    "npm": NPM,
    "npm_platform_prefix": rf"{NPM}|@[a-z0-9][a-z0-9._-]*/",
    "image": REPOSITORY,
    "simulator_image": REPOSITORY,
}


@dataclass(frozen=True)
class Names:
    pypi: str
    npm: str
    npm_platform_prefix: str
    image: str
    simulator_image: str


def read_names(file: Path = NAMES_FILE) -> Names:
    try:
        names = tomllib.loads(file.read_text())
    except tomllib.TOMLDecodeError as error:
        raise Failed(f"{file}: {error}") from None
    require(names.keys() == FORMS.keys(), f"{file} must set exactly these: {', '.join(FORMS)}")
    for key, name in names.items():
        require(isinstance(name, str) and re.fullmatch(FORMS[key], name), f"{file}: {name!r} is no valid name for {key}")
    return Names(**names)
