"""Usual arguments for a command: those of a transcript, or drawn from the syntax in COMMAND DOCS."""

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from random import Random

from lib.extremes import search
from lib.extremes.commands import Argument, Command
from lib.extremes.data import SCRIPT, SCRIPT_SHA
from lib.extremes.requests import Role, Word

USUAL_BY_NAME = {
    "path": b"$",
    "group": b"g",
    "consumer": b"a",
    "function": b"a",
    "pattern": b"*",
    "cursor": b"0",
    "script": SCRIPT,
    "sha1": SCRIPT_SHA,
    "from": b"-",
    "to": b"+",
    "start": b"0",
    "min": b"0",
    "max": b"999999",
    "end": b"999999",
    "stop": b"999999",
}


def template(random: Random, command: Command) -> list[Word]:
    if command.name in search.USUAL and random.random() < 0.8:
        return search.usual(random, command.name)
    words = _described(random, command)
    if words and search.needs_index(command.name) and "create" not in command.name:
        # A transcript has its own names.
        for at, argument in enumerate(command.arguments[: len(words)]):
            if argument.name == "index":
                words[at] = Word(search.INDEX)
    return words


def _described(random: Random, command: Command) -> list[Word]:
    if command.samples and random.random() < 0.6:
        return list(random.choice(random.choice(list(command.samples.values()))))
    return list(_sequence(random, command, command.arguments))


def _sequence(random: Random, command: Command, arguments: list[Argument]) -> Iterator[Word]:
    # Among many options, some exclude each other.
    share = 2 / max(3, sum("optional" in it.flags for it in arguments))
    for argument in arguments:
        if "optional" not in argument.flags or random.random() < share:
            yield from _argument(random, command, argument)


def _argument(random: Random, command: Command, argument: Argument) -> list[Word]:
    token = [Word(argument.token, Role.TOKEN)] if argument.token else []
    words = token + _content(random, command, argument)
    recorded = _recorded_after(command, argument.token)
    if recorded and words[1:] and words[1].role is Role.VALUE:
        words[1] = replace(words[1], text=random.choice(recorded))
    start = 0 if "multiple_token" in argument.flags else len(token)
    if "multiple" in argument.flags and words[start:]:
        words[start] = replace(words[start], span=len(words) - start)
    return words


def _content(random: Random, command: Command, argument: Argument) -> list[Word]:
    match argument.type:
        case "pure-token":
            return []
        case "oneof":
            return _argument(random, command, random.choice(argument.children))
        case "block":
            return list(_sequence(random, command, argument.children))
        case "key":
            return [Word(b"", Role.KEY)]
    if re.fullmatch(r"num.*s", argument.name):
        return [Word(b"1", Role.COUNT)]
    return [Word(USUAL_BY_NAME.get(argument.name) or random.choice([b"1", b"1", b"a" if argument.type == "string" else b"2"]))]


def _recorded_after(command: Command, token: bytes) -> list[bytes]:
    samples = (it for options, samples in command.samples.items() if token in options for it in samples)
    return [value.text for it in samples for before, value in pairwise(it) if before.text == token]
