"""The commands of a server, as it describes them, with the requests that the transcripts have for each."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from lib.extremes.requests import Role, Word
from lib.programs import ROOT
from lib.resp import Connection

CONNECTS = "makes the server connect to another"
NOT_SENT = {
    "shutdown": "is meant to end the server",
    "debug": "is meant to stop or crash the server",
    "config|set": "changes the limits under test, and the server's addresses and directory",
    "replicaof": CONNECTS,
    "slaveof": CONNECTS,
    "failover": CONNECTS,
    "migrate": CONNECTS,
    "cluster|meet": CONNECTS,
}
# A script, or a command that takes another as its arguments, must not bring them back.
MENTIONS_NOT_SENT = re.compile(rf"\b({'|'.join(name.replace('|', '.*') for name in NOT_SENT)})\b".encode(), re.IGNORECASE)
# What these leave behind is undone by a restart.
LASTING = {"acl|setuser", "client|pause", "bgsave", "bgrewriteaof", "backup|start", "sync", "psync", "ft.config", "ft.config|set"}
# These may answer late or never, without having the flag `blocking`.
WAITING = {"wait", "waitaof", "ts.read", "client|pause", "acl|setuser", "sync", "psync"}
# These have no reply, several, or one that is not RESP.
IRREGULAR = re.compile(r".*subscribe|p?sync|monitor|replconf|client\|reply|multi|exec|discard|reset|script\|debug")
FAMILY_OF_GROUP = {"bitmap": "string", "module": "vectors"}

REQUEST_LINE = re.compile(rb"(?!raw)\w*> (.*)")
WORD = re.compile(rb""""((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|(\S+)""")
ESCAPE = re.compile(rb"\\(x[0-9a-fA-F]{2}|.)")
ESCAPED = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"a": b"\a", b"b": b"\b"}


@dataclass(frozen=True)
class Argument:
    name: str
    type: str
    token: bytes
    flags: list[str]
    children: list["Argument"]

    @property
    def repeats(self) -> bool:
        return "multiple" in self.flags or any(it.repeats for it in self.children)


@dataclass
class Command:
    name: str
    # With its ACL categories.
    flags: list[str]
    # The type of the values that it works on, or its group.
    family: str
    arguments: list[Argument]
    has_keys: bool
    # By their options, so that a rare option is drawn as often as a usual one.
    samples: dict[frozenset[bytes], list[list[Word]]] = field(default_factory=dict)

    @property
    def is_variadic(self) -> bool:
        return any(it.repeats for it in self.arguments)

    @property
    def may_write(self) -> bool:
        return "write" in self.flags or self.family == "scripting"

    @property
    def may_wait(self) -> bool:
        return "blocking" in self.flags or self.name in WAITING

    @property
    def is_read(self) -> bool:
        return not (self.may_write or self.name in LASTING or self.name == "save")


def discover(connection: Connection) -> dict[str, Command]:
    """All commands and subcommands that may be sent."""
    described = _commands(connection.call("COMMAND"), connection.call("COMMAND", "DOCS"))
    commands = {it.name: it for it in sorted(described, key=lambda it: it.name) if it.name not in NOT_SENT}
    requests = list(dict.fromkeys(_recorded_requests()))
    for start in range(0, len(requests), 500):
        batch = requests[start : start + 500]
        for words, keys in zip(batch, connection.pipeline([("COMMAND", "GETKEYS", *it) for it in batch]), strict=True):
            _add_sample(commands, words, keys if isinstance(keys, list) else [])
    return commands


def _map(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2], strict=True))


def _commands(infos: list[Any], docs: list[Any]) -> Iterator[Command]:
    by_name = _map(docs)
    for name, _, flags, _, _, _, categories, _, key_specs, subcommands in infos:
        doc = _map(by_name.get(name, []))
        if subcommands:
            yield from _commands(subcommands, doc.get(b"subcommands", []))
        else:
            family = _family(name.decode().lower(), doc.get(b"group", b"").decode())
            yield Command(name.decode().lower(), flags + categories, family, _arguments(doc), bool(key_specs))


def _family(name: str, group: str) -> str:
    return name.partition(".")[0] if "." in name else FAMILY_OF_GROUP.get(group, group)


def _arguments(doc: dict[bytes, Any]) -> list[Argument]:
    return [
        Argument(it[b"name"].decode(), it[b"type"].decode(), it.get(b"token", b""), it.get(b"flags", []), _arguments(it))
        for it in map(_map, doc.get(b"arguments", []))
    ]


def _recorded_requests() -> Iterator[tuple[bytes, ...]]:
    """The requests of the transcripts that were answered at once, and without an error."""
    for path in sorted((ROOT / "tests/transcripts").glob("*/*.txt")):
        for line, reply in pairwise(path.read_bytes().splitlines()):
            request = REQUEST_LINE.fullmatch(line)
            if request and not reply.startswith((b"-", b"none", b"closed")) and not re.search(rb"\$\{|repeat\(", line):
                yield tuple(ESCAPE.sub(_unescape, a) + b + c for a, b, c in WORD.findall(request[1]))


def _unescape(escape: re.Match[bytes]) -> bytes:
    return bytes([int(escape[1][1:], 16)]) if len(escape[1]) == 3 else ESCAPED.get(escape[1], escape[1])


def _add_sample(commands: dict[str, Command], words: tuple[bytes, ...], keys: list[bytes]) -> None:
    for length in (1, 2):
        command = commands.get(b"|".join(words[:length]).decode("latin-1").lower())
        if command and not MENTIONS_NOT_SENT.search(b" ".join(words[length:])):
            sample = [Word(text, _role(command, text, after, keys)) for text, after in pairwise([*words[length:], b""])]
            options = frozenset(it.text for it in sample if it.role is Role.TOKEN)
            command.samples.setdefault(options, []).append(sample)


def _role(command: Command, text: bytes, following: bytes, keys: list[bytes]) -> Role:
    if keys and text == keys[0]:
        keys.pop(0)
        return Role.KEY
    if text.isdigit() and following in keys and "movablekeys" in command.flags:
        return Role.COUNT
    return Role.TOKEN if re.fullmatch(rb"[A-Z][A-Z0-9_-]+", text) else Role.VALUE
