"""Makes a case from a seed, a command and a number. No case depends on another, or on a reply."""

from dataclasses import dataclass, replace
from enum import Enum
from random import Random

from lib.extremes import data, search, values
from lib.extremes.commands import LASTING, Command
from lib.extremes.requests import Request, Role, Word
from lib.extremes.templates import template
from lib.resp import encode

CLIENTS = 100
# For a word, and for the repeated words of a request, over all clients and repetitions.
INPUT_BYTES = 16 << 20
ARGUMENTS = 1_000_000
# Lua's `unpack` gives fewer than 8,000 values.
SCRIPT_ARGUMENTS = 7900
SCRIPT = b"local replies = {} for i = 1, %d do replies[i] = redis.call(unpack(ARGV)) end return replies"
NEW_KEY = b"new"


class Mode(Enum):
    ALONE = "alone"
    SCRIPT = "in a script"
    TRANSACTION = "in a transaction"
    READING = f"from {CLIENTS} clients"
    NOT_READING = f"from {CLIENTS} clients that do not read"
    LEAVING = f"from {CLIENTS} clients that leave"

    @property
    def clients(self) -> int:
        return CLIENTS if self in (Mode.READING, Mode.NOT_READING, Mode.LEAVING) else 1


@dataclass(frozen=True)
class Case:
    command: Command
    number: int
    mode: Mode
    # How often the script or the transaction has the request.
    times: int
    protocol: int
    # Writes that make NEW_KEY or an index first.
    setup: list[Request]
    request: Request

    @property
    def reply_count(self) -> int:
        return self.times + 2 if self.mode is Mode.TRANSACTION else 1

    def encode(self) -> bytes:
        if self.mode is Mode.SCRIPT:
            return self.request.encode(b"EVAL", SCRIPT % self.times, b"0")
        if self.mode is Mode.TRANSACTION:
            return encode(["MULTI"]) + self.request.encode() * self.times + encode(["EXEC"])
        return self.request.encode()

    def __str__(self) -> str:
        times = f"{self.times} times " if self.times > 1 else ""
        return f"{'; '.join(map(str, [*self.setup, self.request]))} [{times}{self.mode.value}, RESP{self.protocol}]"


def cases_in_round(command: Command) -> int:
    return 4 if command.has_keys or command.name in search.USUAL or ("readonly" in command.flags and command.arguments) else 1


@dataclass(frozen=True)
class Generator:
    seed: int
    commands: dict[str, Command]
    # The keys of the data, each with the command that has created it.
    creators: dict[bytes, str]
    only_alone: bool

    def case(self, command: Command, number: int) -> Case:
        random = Random(f"{self.seed} {command.name} {number}")
        mode = Mode.ALONE if self.only_alone else _mode(random, command, number)
        times = random.choice([1, 1, 100, 1000]) if mode in (Mode.SCRIPT, Mode.TRANSACTION) else 1
        keys, setup = self._operands(random, command) if command.has_keys else ([NEW_KEY], [])
        request = _request(random, command, keys, times * mode.clients, mode is Mode.SCRIPT)
        setup = search.setup(random) if search.needs_index(command.name) else setup if request.has(NEW_KEY) else []
        return Case(command, number, mode, times, random.choice([2, 2, 3]), setup, request)

    def _operands(self, random: Random, command: Command) -> tuple[list[bytes], list[Request]]:
        """The keys to choose from, and the requests that make them."""
        if "denyoom" in command.flags and random.random() < (0.4 if command.name in self.creators.values() else 0.15):
            return [NEW_KEY], []
        family = self._family(random, command)
        # What a sketch costs depends on the parameters with which it was created.
        if not self._keys(family) or random.random() < (0.5 if family in data.SKETCHES else 0.1):
            return [NEW_KEY], self._setup(random, family)
        return self._keys(family), []

    def _keys(self, family: str) -> list[bytes]:
        return [key for key in self.creators if key.startswith(f"{family}:".encode())]

    def _family(self, random: Random, command: Command) -> str:
        if self._keys(command.family) or "module" in command.flags:
            return command.family
        families = sorted({key.decode().partition(":")[0] for key in self.creators})
        return random.choice([it for it in families if f"@{it.replace('-', '')}" in command.flags] or families)

    def _setup(self, random: Random, family: str) -> list[Request]:
        """Several attempts to create the key, since many extreme requests are refused, and another write."""
        writes = [it for it in self.commands.values() if it.family == family and "denyoom" in it.flags and not it.may_wait]
        creators = [it for it in writes if it.name in self.creators.values()] or writes
        chosen = [*random.choices(creators, k=2), random.choice(writes)] if writes else []
        requests = [_request(random, it, [NEW_KEY], copies=16, in_script=False) for it in chosen]
        if family in data.SKETCHES and random.random() < 0.5:
            requests[:2] = _largest(random, chosen[0])
        return requests


def _largest(random: Random, creator: Command) -> list[Request]:
    """One of its numbers falls from request to request, so the key gets about the largest that the server accepts."""
    words = [creator.name.upper().encode(), *(NEW_KEY if it.role is Role.KEY else it.text for it in template(random, creator))]
    at = random.choice([at for at, it in enumerate(words) if it.isdigit()] or [len(words)])
    factor = random.choice([1, 2, 5])
    return [Request([*words[:at], b"%d" % (factor * 10**power), *words[at + 1 :]]) for power in range(8, 1, -1)]


def _mode(random: Random, command: Command, number: int) -> Mode:
    crowd = random.choice([Mode.READING, Mode.NOT_READING, Mode.LEAVING])
    script = Mode.ALONE if "noscript" in command.flags or command.name in LASTING else Mode.SCRIPT
    return [Mode.ALONE, script, crowd, random.choice([Mode.ALONE, Mode.TRANSACTION])][number % 4]


def _request(random: Random, command: Command, keys: list[bytes], copies: int, in_script: bool) -> Request:
    name = command.name.upper().encode().split(b"|")
    words = [replace(it, text=random.choice(keys)) if it.role is Role.KEY else it for it in template(random, command)]
    for _ in range(random.choice([0, 1, 1, 1, 2, 3]) if words else 0):
        _mutate(random, words, command.family, INPUT_BYTES // copies)
    if words and random.random() < (0.6 if any(it.span for it in words) else 0.3 if command.is_variadic else 0.02):
        arguments = min(ARGUMENTS // copies, SCRIPT_ARGUMENTS if in_script else ARGUMENTS)
        request = _repeat(random, words, arguments, INPUT_BYTES // copies)
        return replace(request, head=[*name, *request.head])
    return Request([*name, *(it.text for it in words)])


def _mutate(random: Random, words: list[Word], family: str, limit_bytes: int) -> None:
    any_word = random.random() < 0.1
    places = [at for at, it in enumerate(words) if any_word or it.role is Role.VALUE]
    if not places:
        return
    texts = [at for at in places if family == "ft" and search.is_query_or_expression(words[at].text)]
    at = random.choice(places + texts * 4)
    if at in texts and random.random() < 0.8:
        words[at] = replace(words[at], text=search.extreme(random, words[at].text, limit_bytes))
    elif at + 1 in places and family != "json" and random.random() < 0.2:
        words[at : at + 2] = map(Word, random.choice(values.RANGES))
    else:
        words[at] = replace(words[at], text=values.extreme(random, words[at].text, family, limit_bytes))


def _repeat(random: Random, words: list[Word], limit_arguments: int, limit_bytes: int) -> Request:
    start, end = _span(random, words)
    texts = [it.text for it in words]
    size = sum(len(it) + 8 for it in texts[start:end])
    times = values.times(random, min(limit_arguments // (end - start), limit_bytes // size))
    repeated: list[bytes | None] = list(texts[start:end])
    if random.random() < 0.35:
        repeated[random.randrange(len(repeated))] = None
        times = min(times, 50_000)
    if start and words[start - 1].role is Role.COUNT and texts[start - 1].isdigit():
        texts[start - 1] = b"%d" % (int(texts[start - 1][:20]) + times - 1)
    return Request(texts[:start], repeated, times, texts[end:])


def _span(random: Random, words: list[Word]) -> tuple[int, int]:
    known = [(at, at + it.span) for at, it in enumerate(words) if it.span]
    counted = [(at + 1, at + 2) for at, it in enumerate(words[:-1]) if it.role is Role.COUNT]
    end = random.choice([len(words), random.randint(1, len(words))])
    return random.choice(known or counted or [(max(0, end - random.choice([1, 1, 2, 3])), end)])
