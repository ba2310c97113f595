"""Installs the libraries once, and gives the commands that start the sample programs and the third-party checkers."""

from functools import cache
from pathlib import Path

from lib.commands import run
from lib.group_clients import libraries
from lib.installers import node_with, python_with
from lib.programs import CACHE, ROOT

HOME = CACHE / "sim-test"
SOURCES = ROOT / "tests/programs-under-faults"
PYTHON_PACKAGES = (f"redis=={libraries.REDIS_PY}", "rq==2.12.0", "celery[redis]==5.7.0", "edn-format==0.8.0")
NODE_PACKAGES = ("bullmq@6.9.0", f"ioredis@{libraries.IOREDIS}")


@cache
def python_with_libraries() -> Path:
    return python_with(HOME / "python", *PYTHON_PACKAGES)


@cache
def node_modules() -> Path:
    return node_with(HOME / "node", *NODE_PACKAGES) / "node_modules"


def python(name: str, *arguments: object) -> list[str]:
    return [str(word) for word in (python_with_libraries(), SOURCES / f"{name}.py", *arguments)]


def bullmq() -> list[str]:
    return ["env", f"NODE_PATH={node_modules()}", "node", str(SOURCES / "bullmq.cjs")]


def go_redis() -> list[str]:
    return libraries.go_redis(SOURCES).command


@cache
def porcupine() -> Path:
    run("cargo", "build", "--quiet", "--locked", "--target-dir", HOME / "porcupine", cwd=SOURCES / "porcupine")
    return HOME / "porcupine/debug/check-history"
