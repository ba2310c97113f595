"""The file of results, such as docs/performance.json, and where each result has come from."""

import json
import os
import platform
import re
import shlex
import time
from collections.abc import Mapping
from pathlib import Path

from lib.commands import attempt
from lib.performance.figures import ROUNDS, Result, Setup, Table
from lib.programs import ROOT
from lib.waiting import Failed

SERVER_SOURCES = ["src", "Cargo.toml", "Cargo.lock"]
# The files of earlier releases lack these fields.
DEFAULTS = {"rounds": ROUNDS, "commit": "", "build": ""}


def machine() -> str:
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()})"


def commit() -> str:
    """The last commit of this tree that has changed the server. It is empty outside a repository."""
    last = attempt("git", "log", "-1", "--format=%h", "--", *SERVER_SOURCES, cwd=ROOT).stdout.strip()
    is_edited = attempt("git", "status", "--porcelain", "--", *SERVER_SOURCES, cwd=ROOT).stdout
    return f"{last} with edits" if is_edited else last


def build_of(command: str) -> str:
    """Cargo names a program's folder after its profile. The rest of the path would mean nothing on another machine."""
    program, *options = shlex.split(command)
    return shlex.join(["/".join(Path(program).parts[-2:]), *options])


def new_result(setup: Setup, tables: list[Table]) -> Result:
    date, build = time.strftime("%Y-%m-%d"), build_of(setup.first_build)
    return Result(date=date, machine=machine(), commit=commit(), build=build, scale=setup.scale, rounds=setup.rounds, tables=tables)


def read(file: Path) -> dict[str, Result]:
    try:
        results: dict[str, Result] = json.loads(file.read_text(), object_hook=with_defaults) if file.exists() else {}
        if all(result.keys() >= Result.__required_keys__ for result in results.values()):
            return results
    except (ValueError, AttributeError):
        pass
    raise Failed(f"{file} is not a file of this command")


def with_defaults(fields: dict[str, object]) -> dict[str, object]:
    is_result = "tables" in fields and "machine" in fields
    return fields | {name: fields.get(name, default) for name, default in DEFAULTS.items()} if is_result else fields


def write(file: Path, results: Mapping[str, Result]) -> None:
    rounded = json.loads(json.dumps(results), parse_float=lambda text: float(f"{float(text):.6g}"))
    file.write_text(json.dumps(rounded, indent=1, ensure_ascii=False) + "\n")
