"""What the commands that measure have in common: their options, and how they end when something fails."""

import argparse
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lib import programs
from lib.arguments import named_command
from lib.cases import FAILURES
from lib.servers import exit_on_signals
from lib.topologies.site import Site


class Parser(argparse.ArgumentParser):
    """Prints the description of a command as it is written."""

    def __init__(self, description: str | None, epilog: str | None = None) -> None:
        super().__init__(description=description, epilog=epilog, formatter_class=argparse.RawDescriptionHelpFormatter)

    def add_ours(self) -> None:
        self.add_argument("--ours", metavar="PROGRAM", help="Seawall (default: SERVER, or else a release is built)")

    def add_dir(self) -> None:
        self.add_argument("--dir", type=directory, default=Path(), help="where the files are put (default: the current directory)")

    def add_servers(self) -> None:
        self.add_argument("servers", metavar="NAME=COMMAND", nargs="+", type=named_command, help="a server, and its name in the results")

    def add_count(self, name: str, default: int | None, most: int, meaning: str, least: int = 1) -> None:
        suffix = "" if default is None else f" (default: {default})"
        self.add_argument(name, metavar="N", type=within(least, most), default=default, help=meaning + suffix)


def within(least: int, most: int) -> Callable[[str], int]:
    def number(word: str) -> int:
        if not least <= int(word) <= most:
            raise argparse.ArgumentTypeError(f"{word} is not from {least} to {most}")
        return int(word)

    return number


def directory(word: str) -> Path:
    if not Path(word).is_dir():
        raise argparse.ArgumentTypeError(f"{word} is no directory")
    return Path(word)


def built() -> str:
    programs.build("seawall", default_profile="release")
    return programs.path_of(default_profile="release")


def chosen_program(options: argparse.Namespace) -> str:
    """The program that `Parser.add_ours` describes."""
    return options.ours or os.environ.get("SERVER") or built()


@contextmanager
def exit_on_errors(tool: str, status: int, advice: str = "") -> Iterator[None]:
    """Signals end the block by an exception too, so that the servers which it has started are stopped."""
    exit_on_signals()
    try:
        yield
    except FAILURES as error:
        print(f"{tool}: {error}{advice}", file=sys.stderr)
        sys.exit(status)
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)


@contextmanager
def folder_kept_on_errors(tool: str, parent: Path | None = None) -> Iterator[Path]:
    """A folder for the servers' files. An error in the block keeps it for its logs, and exits with status 2."""
    home = Path(tempfile.mkdtemp(prefix=f"{Path(tool).name}-", dir=parent)).resolve()
    with exit_on_errors(tool, 2, f"\nThe logs are in {home}."):
        try:
            yield home
        except (KeyboardInterrupt, SystemExit):
            shutil.rmtree(home)
            raise
    shutil.rmtree(home)


@contextmanager
def site_kept_on_errors(tool: str, options: argparse.Namespace) -> Iterator[Site]:
    """For a command with --ours and --dir. Other work on the machine distorts its figures, so the load is printed too."""
    with folder_kept_on_errors(tool, options.dir) as home, ExitStack() as stack:
        yield Site(chosen_program(options), home, stack)
    print(f"Load of the machine: {os.getloadavg()[0]:.1f}")
