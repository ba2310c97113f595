"""Types of arguments that several tools take."""

import argparse
import math
import shlex
from collections.abc import Sequence
from pathlib import Path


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
