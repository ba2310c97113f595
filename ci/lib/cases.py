"""The runner of all tools that check with real processes. A tool is a table of cases, and each case gets an empty folder."""

import argparse
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from lib.arguments import tool_parser
from lib.checks import require
from lib.history import build_release
from lib.namespaces import enter_new_network
from lib.programs import ROOT, ours
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.topologies.site import Site
from lib.waiting import Failed

# These tell of the system under test or of the machine. Any other exception is a mistake in a tool, and keeps its traceback.
FAILURES = (Failed, Refused, OSError, subprocess.SubprocessError)


@dataclass(frozen=True)
class Setup(Site):
    """What a case is given. Its servers run the program `ours`, unless the case names another."""

    ours: str
    old: str = ""
    manual: Path = ROOT / "docs"

    def with_old(self) -> Site:
        return Site(shlex.quote(self.old), self.home, self.stack)


# Returns a line about what it has seen.
Case = Callable[[Setup], str]


def matching(word: str, names: Iterable[str]) -> list[str]:
    """A word such as `audit` names all cases `audit/...`."""
    return [name for name in names if f"{name}/".startswith(f"{word}/")]


def absolute(program: str) -> str:
    if not (found := shutil.which(program)):
        raise Failed(f"{program} is no program")
    return os.path.abspath(found)


@contextmanager
def exit_on_failure(tool: str, status: int) -> Iterator[None]:
    """The status is 1 for a check that has failed, and 2 for a requirement that is missing."""
    try:
        yield
    except FAILURES as error:
        print(f"{tool}: {error}", file=sys.stderr)
        sys.exit(status)


def require_root(tool: str) -> None:
    with exit_on_failure(tool, 2):
        require(os.geteuid() == 0, "namespaces need root")


def case_parser(tool: str, description: str | None, old_release: str = "", *, names_cases: bool = True, has_ours: bool = True) -> argparse.ArgumentParser:
    """A tool that compares with an old release also gets --old."""
    parser = tool_parser(tool, description)
    parser.set_defaults(words=[], ours="", old="", old_release=old_release, manual=ROOT / "docs")
    if names_cases:
        parser.add_argument("words", nargs="*", metavar="CASE")
    if has_ours:
        parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    if old_release:
        parser.add_argument("--old", metavar="PROGRAM", help=f"by default the release {old_release}")
    parser.add_argument("--keep", action="store_true", help="keeps the folder of a case that passes, too")
    return parser


class Runner:
    """Has the cases that the command line names. If it names none, those are all that are not `only_by_name`."""

    def __init__(self, parser: argparse.ArgumentParser, cases: Mapping[str, Case], only_by_name: Iterable[str] = ()) -> None:
        self.tool, self.options = parser.prog, parser.parse_args()
        words = self.options.words or [name for name in cases if name not in only_by_name]
        if not all(matching(word, cases) for word in words):
            parser.error(f"the cases are: {', '.join(cases)}")
        self.cases = [(name, cases[name]) for word in words for name in matching(word, cases)]
        exit_on_signals()

    def has(self, *words: str) -> bool:
        return any(matching(word, dict(self.cases)) for word in words)

    def run(self, *, needs_ours: bool = True, needs_old: bool = False, install: Callable[[], object] | None = None, own_networks: bool = True) -> NoReturn:
        """With `own_networks`, each case gets a network namespace. `install` runs before the cases, while there is a network."""
        if own_networks:
            require_root(self.tool)
        with exit_on_failure(self.tool, 2):
            self.find_programs(needs_ours, needs_old)
            if install:
                install()
        failed = [name for name, case in self.cases if not self.passes(name, case, own_networks)]
        print(f"{len(self.cases) - len(failed)} passed, {len(failed)} failed")
        sys.exit(1 if failed else 0)

    def find_programs(self, needs_ours: bool, needs_old: bool) -> None:
        # The old release comes first, so that a checkout without its commit fails before anything is compiled.
        if needs_old:
            self.options.old = absolute(self.options.old or build_release(self.options.old_release))
        if needs_ours:
            self.options.ours = absolute(self.options.ours or ours())

    def passes(self, name: str, case: Case, own_network: bool) -> bool:
        home, began, options = Path(tempfile.mkdtemp(prefix="seawall-case-")).resolve(), time.monotonic(), self.options
        try:
            with ExitStack() as stack:
                if own_network:
                    enter_new_network()
                seen = case(Setup(shlex.quote(options.ours), home, stack, options.ours, options.old, options.manual))
        except FAILURES as error:
            print(f"{name:25} FAIL: {error}\n    logs: {home}", flush=True)
            return False
        print(f"{name:25} ok in {time.monotonic() - began:.0f} s: {seen}" + f"\n    logs: {home}" * options.keep, flush=True)
        if not options.keep:
            shutil.rmtree(home)
        return True
