"""Runs a tool's cases with real processes. Each case gets an empty folder and a network namespace of its own."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NoReturn

from lib.group_operations.group import Setup
from lib.namespaces import enter_new_network
from lib.programs import ROOT, ours
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.upgrade.main import build_release
from lib.waiting import Failed

# Returns a line about what it has seen.
Case = Callable[[Setup], str]


def matching(word: str, names: Iterable[str]) -> list[str]:
    """A word such as `audit` names all cases `audit/...`."""
    return [name for name in names if f"{name}/".startswith(f"{word}/")]


def absolute(program: str) -> str:
    if not (found := shutil.which(program)):
        raise Failed(f"{program} is no program")
    return os.path.abspath(found)


def case_parser(tool: str, description: str | None, old_release: str = "") -> argparse.ArgumentParser:
    """A tool that compares with an old release also gets --old."""
    parser = argparse.ArgumentParser(tool, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="CASE")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    if old_release:
        parser.add_argument("--old", metavar="PROGRAM", help=f"by default the release {old_release}")
    parser.set_defaults(old="", old_release=old_release, manual=ROOT / "docs")
    return parser


class Runner:
    """Has the cases that the command line names. If it names none, those are all that are not `only_by_name`."""

    def __init__(self, parser: argparse.ArgumentParser, cases: Mapping[str, Case], only_by_name: Iterable[str] = ()) -> None:
        self.tool, self.options = parser.prog, parser.parse_args()
        words = self.options.words or [name for name in cases if name not in only_by_name]
        if not all(matching(word, cases) for word in words):
            parser.error(f"the cases are: {', '.join(cases)}")
        self.cases = [(name, cases[name]) for word in words for name in matching(word, cases)]

    def has(self, *words: str) -> bool:
        return any(matching(word, dict(self.cases)) for word in words)

    def run(self, needs_old: bool = False, install: Callable[[], object] | None = None) -> NoReturn:
        """`install` runs before the cases, while there is a network."""
        exit_on_signals()
        with self.requirements():
            self.find_programs(needs_old)
            if install:
                install()
        failed = [name for name, case in self.cases if not self.passes(name, case)]
        print(f"{len(self.cases) - len(failed)} passed, {len(failed)} failed")
        sys.exit(1 if failed else 0)

    @contextmanager
    def requirements(self) -> Iterator[None]:
        """Exits with status 2 if a requirement is missing."""
        try:
            yield
        except Failed as error:
            print(f"{self.tool}: {error}", file=sys.stderr)
            sys.exit(2)

    def find_programs(self, needs_old: bool) -> None:
        if os.geteuid():
            raise Failed("namespaces need root")
        # The old release comes first, so that a checkout without its commit fails before anything is compiled.
        if needs_old:
            self.options.old = absolute(self.options.old or build_release(self.options.old_release))
        self.options.ours = absolute(self.options.ours or ours())

    def passes(self, name: str, case: Case) -> bool:
        home, began = Path(tempfile.mkdtemp(prefix="seawall-case-")).resolve(), time.monotonic()
        try:
            with ExitStack() as stack:
                enter_new_network()
                seen = case(Setup(self.options.ours, self.options.old, self.options.manual, home, stack))
        except (Failed, Refused, OSError, subprocess.TimeoutExpired) as error:
            print(f"{name:25} FAIL: {error}\n    logs: {home}", flush=True)
            return False
        print(f"{name:25} ok in {time.monotonic() - began:.0f} s: {seen}", flush=True)
        shutil.rmtree(home)
        return True
