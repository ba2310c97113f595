"""Installs the client libraries once, and runs the programs of tests/clients/proxy."""

import subprocess
import threading
from collections import defaultdict
from collections.abc import Iterable, Sequence

from lib.group_clients import libraries
from lib.installers import node_with, python_with
from lib.programs import CACHE, ROOT
from lib.topologies.site import Site
from lib.waiting import Failed

HOME = CACHE / "proxy"
SOURCES = ROOT / "tests/clients/proxy"


def folder_of(packages: Sequence[str]) -> str:
    return "".join(letter if letter.isalnum() else "-" for letter in packages[0])


def python(source: str, *packages: str) -> list[str]:
    return [str(python_with(HOME / folder_of(packages), *packages)), str(SOURCES / source)]


def node(source: str, *packages: str) -> list[str]:
    modules = node_with(HOME / folder_of(packages), *packages) / "node_modules"
    return ["env", f"NODE_PATH={modules}", "node", str(SOURCES / source)]


def go_redis() -> list[str]:
    return libraries.go_redis(SOURCES).command


class Program:
    """A client as a process, which ends with the site. The first word of each line that it prints is that line's subject."""

    def __init__(self, site: Site, name: str, words: Iterable[object]) -> None:
        self.name, self.log = name, site.home / f"{name}.log"
        # The rest of each line, by its subject.
        self.lines: defaultdict[str, list[str]] = defaultdict(list)
        with self.log.open("a") as errors:
            self.process = subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
        self.reader = threading.Thread(target=self.read_output, daemon=True)
        self.reader.start()
        site.stack.callback(self.kill)

    def read_output(self) -> None:
        with self.log.with_suffix(self.log.suffix + ".out").open("a") as copy:
            for line in self.process.stdout or ():
                subject, _, rest = line.strip().partition(" ")
                self.lines[subject].append(rest)
                copy.write(line)

    def send(self, lines: Iterable[object]) -> None:
        assert self.process.stdin
        self.process.stdin.write("".join(f"{line}\n" for line in lines))
        self.process.stdin.flush()

    def end_input(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()

    def complaints(self) -> str:
        """What the program has written to its standard error."""
        return self.log.read_text(errors="replace").strip()

    def expect_alive(self) -> None:
        if self.process.poll() is not None:
            raise Failed(f"{self.name} has ended with {self.process.returncode}: {self.complaints()[-500:]}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reader.join()
