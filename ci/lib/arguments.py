"""Types of arguments that several tools take."""

import argparse
import math


def named_command(word: str) -> tuple[str, str]:
    name, _, command = word.partition("=")
    if not (name and command):
        raise argparse.ArgumentTypeError(f"{word!r} is not NAME=COMMAND")
    return name, command


def positive(word: str) -> float:
    if not 0 < float(word) < math.inf:
        raise argparse.ArgumentTypeError(f"{word} is not above 0")
    return float(word)


def count(word: str) -> int:
    if int(word) < 1:
        raise argparse.ArgumentTypeError(f"{word} is not at least 1")
    return int(word)
