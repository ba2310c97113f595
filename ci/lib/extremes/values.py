"""Extreme words, of the same form as the usual word that they replace."""

import re
from random import Random

EDGES = [b"%d" % (2**bits + step) for bits in (8, 16, 31, 32, 53, 63, 64) for step in (-2, -1, 0)]
FLOATS = b"1e308 -1e308 5e-324 1e-300 1e-9 0.000001 0.999999999999 inf -inf nan -0".split()
RANGES = [(b"0", b"-1"), (b"-", b"+"), (b"+", b"-"), (b"-inf", b"+inf"), (b"0", b"999999"), (b"0", b"%d" % (2**63 - 1))]
RANGES += [(b"%d" % -(2**63), b"%d" % (2**63 - 1)), (b"%d" % (2**64 - 2), b"0")]
STREAM_IDS = [b"0-0", b"0-1", b"-", b"+", b"%d-%d" % (2**64 - 1, 2**64 - 1), b"(%d" % (2**64 - 1)]
REGEXES = [b"(a*)*b", b"(a|aa)+$", b"((a{99}){99}){99}", b"^.{1,250}b", b".*a.{200}b", b"(.*)(.*)(.*)\\\\1b"]
SELECTORS = b"..* ..* ..* [*] .* ..a [0] [::-1] [0,0,0,0] [*,*] ..[?@] [?@..*] [?@.a==$[*].a] [?$..a] ..[?@==$]".split()


def extreme(random: Random, usual: bytes, family: str, limit_bytes: int) -> bytes:
    if random.random() < 0.07:
        return random.choice([_number(random), _text(random, usual, limit_bytes)])
    if family == "json" and usual.startswith((b"$", b".")):
        return _path(random, limit_bytes)
    if re.fullmatch(rb"[-+(]?(\d*\.\d+|inf)", usual):
        return random.choice([*FLOATS, _number(random)])
    if re.fullmatch(rb"[-+(#]?\d+|[-+]", usual):
        return _number(random)
    if re.fullmatch(rb"\d+-[\d*]+", usual):
        return random.choice(STREAM_IDS)
    if usual.startswith((b"{", b'"')) or (usual.startswith(b"[") and usual.endswith(b"]")):
        return _document(random, limit_bytes)
    return _pattern(random, limit_bytes) if b"*" in usual and len(usual) < 12 else _text(random, usual, limit_bytes)


def times(random: Random, limit: int) -> int:
    return max(1, min(limit, random.choice([4, 16, 100, 250, 1000, 10_000, 100_000, 1_000_000, limit])))


def _number(random: Random) -> bytes:
    # A number just below a limit costs more than one above it, so every magnitude is tried.
    magnitude = b"%d" % (random.choice([1, 1, 2, 5]) * 10 ** random.randint(2, 9))
    size = random.choices([magnitude, random.choice(EDGES), b"1", b"0"], [10, 6, 3, 1])[0]
    return random.choices([size, b"-" + size, random.choice(FLOATS)], [15, 4, 1])[0]


def _nested(random: Random, limit_bytes: int, before: bytes, inner: bytes = b"", after: bytes = b"") -> bytes:
    count = times(random, limit_bytes // max(1, len(before + after)))
    return before * count + inner + after * count


def _text(random: Random, usual: bytes, limit_bytes: int) -> bytes:
    match random.randrange(8):
        case 0:
            return random.choice([b"", b"\0", b"\r\n", b"\xff\xfe", b"a", b"1"])
        case 1:
            return _pattern(random, limit_bytes)
        case 2:
            return _nested(random, limit_bytes, b"(", usual, b")")
        case 3 | 4:
            separator = b" or " if b" " in usual else b","
            return separator.join([usual] * times(random, limit_bytes // len(usual + separator)))
        case _:
            return usual[:1] + _nested(random, limit_bytes, random.choice([b"a", b"a", b"\xff", usual]))


def _pattern(random: Random, limit_bytes: int) -> bytes:
    glob = b"*" + _nested(random, limit_bytes, random.choice([b"a*", b"*", b"?", b"a", b"[a-z]", b"[", b"\\"]), b"b*")
    return random.choice([b"*", glob, glob, random.choice(REGEXES)])


def _path(random: Random, limit_bytes: int) -> bytes:
    match random.randrange(10):
        case 0:
            return b"$" + _nested(random, limit_bytes, random.choice(SELECTORS))
        case 1:
            return b"$[%s]" % _nested(random, limit_bytes, random.choice([b"0,", b"*,", b"'a',", b":,"]), b"0")
        case 2:
            before, after = random.choice([(b"(", b")"), (b"@[?", b"]"), (b"$..[?", b"]"), (b"!", b""), (b"@.b||", b"")])
            return b"$[?%s]" % _nested(random, limit_bytes, before, b"@.a", after)
        case 3:
            bounds = b":".join(_number(random) for _ in range(3))
            return random.choice([b"$[%s]" % bounds, b'$..[?(@=~"%s")]' % random.choice(REGEXES)])
        case 4 | 5 | 6:
            return b"$" + random.choice(SELECTORS) * random.randint(1, 6)
        case _:
            return b"$" + b"".join(random.choices(SELECTORS, k=random.randint(0, 3)))


def _document(random: Random, limit_bytes: int) -> bytes:
    frame, *parts = random.choice(
        [(b"%s", b"[", b"1", b"]"), (b"%s", b'{"a":', b"1", b"}"), (b"[%s]", b"{},", b"1", b""), (b'"%s"', b"a", b"", b"")]
    )
    return frame % _nested(random, limit_bytes, *parts)
