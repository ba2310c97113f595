"""Compares EMBED with sentence-transformers, which runs the model's original weights in PyTorch."""

import json
import math
import struct
from collections.abc import Sequence
from functools import cache

from lib.cases import Setup
from lib.checks import expect
from lib.commands import run
from lib.installers import python_with
from lib.modules.embeddings.builds import HOME
from lib.modules.embeddings.servers import start_embed
from lib.waiting import Failed

COSINE_MIN = 0.999
PACKAGE = "sentence-transformers==6.3.0"
REFERENCE = """
import json, sys
from sentence_transformers import SentenceTransformer
model = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2", device="cpu")
print(json.dumps(model.encode(json.load(sys.stdin), batch_size=1).tolist()))
"""
# Its subject changes every 100 tokens, so a cut at another length gives another vector.
LONG_TEXT = "".join(f"this is about {subject}. " * 20 for subject in ("trains", "bread", "taxes", "whales", "chess", "rain"))
TEXTS = [
    "How do I reset my password?",
    "",
    " \t\r\n",
    "a",
    "a NUL \0 and a [SEP] within the text",
    "Größere Änderungen müssen früh geprüft werden.",
    "Où est la gare, s'il vous plaît ?",
    "Поезд прибывает завтра утром.",
    "北京今天天气很好。",
    "パスワードを忘れました",
    "أين محطة القطار؟",
    "मौसम अच्छा है",
    "🚂🍞 e\u0301",
    "x" * 5000,
    *("word " * count + "volcano" for count in (252, 253, 254)),
    LONG_TEXT,
    LONG_TEXT * 50,
]


@cache
def reference() -> list[list[float]]:
    python = python_with(HOME / "sentence-transformers", PACKAGE)
    return list(json.loads(run(python, "-c", REFERENCE, stdin=json.dumps(TEXTS))))


def cosine(first: Sequence[float], second: Sequence[float]) -> float:
    return sum(a * b for a, b in zip(first, second, strict=True)) / math.hypot(*first) / math.hypot(*second)


def compare(text: str, reply: bytes, expected: Sequence[float]) -> float:
    expect("the bytes of a vector", len(reply), 4 * len(expected))
    vector = struct.unpack(f"<{len(expected)}f", reply)
    expect(f"the length of the vector of {text!r:.60}", round(math.hypot(*vector), 4), 1)
    if (found := cosine(vector, expected)) >= COSINE_MIN:
        return found
    raise Failed(f"the vectors of {text!r:.60} have a cosine of {found}")


def equal_to_reference(setup: Setup) -> str:
    replies = start_embed(setup).call("EMBED", "mini", *TEXTS)
    least = min(compare(*row) for row in zip(TEXTS, replies, reference(), strict=True))
    return f"the least cosine of {len(TEXTS)} texts is {least:.8f}"
