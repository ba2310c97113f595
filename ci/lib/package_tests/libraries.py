"""Other people's packages from PyPI and npm that the tests need. They are fetched before the tests, which have no network."""

import sys
from pathlib import Path

from lib.commands import run
from lib.installers import node_with, python_with
from lib.programs import CACHE

# redis-py needs the last one only with Debian's Python, which may be older than the one that downloads it.
TUTORIAL_PACKAGES = ["pytest==9.2.0", "redis==8.2.1", "async-timeout==5.0.1"]
# For the tests of the pytest plug-in.
PYTHON_PACKAGES = [*TUTORIAL_PACKAGES, "freezegun==1.5.5", "time-machine==3.6.0", "pytest-asyncio==1.5.0", "pytest-xdist==3.9.0"]
# For the tests of the helpers for Node.js, and for the tutorial.
NODE_PACKAGES = ["vitest@5.1.2", "jest@30.5.2", "ioredis@5.11.1", "redis@6.4.0"]
# Both generations of Yarn have a command of the same name, so each manager gets a folder.
MANAGERS = {"pnpm": "pnpm@12.31.0", "yarn-1": "yarn@1.22.22", "yarn-4": "@yarnpkg/cli-dist@4.19.0"}
DOWNLOADS = CACHE / "wheels"


def download_python_packages() -> None:
    """Debian's Python has pip only in a virtual environment."""
    run(sys.executable, "-m", "venv", DOWNLOADS / "venv")
    run(DOWNLOADS / "venv/bin/pip", "download", "--dest", DOWNLOADS, *PYTHON_PACKAGES)


def wheel_tools() -> Path:
    """The folder with auditwheel, twine and uv."""
    return python_with(CACHE / "wheel-tools", "auditwheel==6.8.2", "twine==7.0.0", "uv==0.14.0").parent


def node_project() -> Path:
    """A project in which NODE_PACKAGES are installed."""
    return node_with(CACHE / "node-project", *NODE_PACKAGES)


def manager_command(manager: str) -> Path:
    return node_with(CACHE / manager, MANAGERS[manager]) / "node_modules/.bin" / manager.partition("-")[0]


def install_managers() -> None:
    for manager in MANAGERS:
        manager_command(manager)
