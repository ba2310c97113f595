"""The parser of each tool, and the types of arguments that several tools take."""

import argparse
import math
import os
import shlex
import shutil
from collections.abc import Callable, Collection, Sequence
from pathlib import Path


def tool_parser(tool: str, description: str | None) -> argparse.ArgumentParser:
    """The description is the docstring of the tool's module, which keeps its layout."""
    return argparse.ArgumentParser(tool, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)


def program(word: str) -> str:
    """The absolute path, since a tool may change its directory."""
    if found := shutil.which(word):
        return os.path.abspath(found)
    raise argparse.ArgumentTypeError(f"{word} is not a program")


def one_of(names: Collection[str]) -> Callable[[str], str]:
    """For an argument with `nargs="*"`, for which `choices` would refuse an empty list."""

    def check(word: str) -> str:
        if word not in names:
            raise argparse.ArgumentTypeError(f"{word} is none of: {', '.join(names)}")
        return word

    return check


def named_command(word: str) -> tuple[str, str]:
    name, _, command = word.partition("=")
    try:
        words = shlex.split(command)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{word!r}: {error}") from None
    if not (name and words):
        raise argparse.ArgumentTypeError(f"{word!r} is not NAME=COMMAND")
    return name, command


def by_name(parser: argparse.ArgumentParser, commands: Sequence[tuple[str, str]]) -> dict[str, str]:
    names = [name for name, _ in commands]
    if repeated := [name for name in names if names.count(name) > 1]:
        parser.error(f"two servers have the name {repeated[0]!r}")
    return dict(commands)


def output_file(word: str) -> Path:
    """Checked at the start, so that no measurement is lost."""
    if Path(word).is_dir() or not Path(word).parent.is_dir():
        raise argparse.ArgumentTypeError(f"{word} is not a file in a directory that exists")
    return Path(word)


def positive(word: str) -> float:
    if not 0 < float(word) < math.inf:
        raise argparse.ArgumentTypeError(f"{word} is not above 0")
    return float(word)


def count(word: str) -> int:
    if int(word) < 1:
        raise argparse.ArgumentTypeError(f"{word} is not at least 1")
    return int(word)
