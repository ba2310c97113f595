"""Runs the program of the manual's semantic cache. Then each answer of a fuller cache must be the one that NumPy finds."""

import contextlib
import io
import re
import sys
from pathlib import Path

import numpy
from deployment import expect

PAGE = Path(__file__).parents[3] / "docs/search/semantic-cache.md"
THINGS = ["bicycle", "laptop", "tent", "sofa", "camera", "piano", "watch", "fridge", "kayak", "printer", "carpet", "phone"]
ACTIONS = ["clean", "repair", "sell", "insure", "ship", "recycle", "store", "return", "choose", "rent", "paint", "weigh"]
# Embeddings have 32 bits.
TOLERANCE = 1e-5


def block(kind: str) -> str:
    return re.search(rf"^```{kind}\n(.*?)^```", PAGE.read_text(), re.MULTILINE | re.DOTALL)[1]


program, replaced = re.subn(r"redis://[\w.:]+", f"redis://127.0.0.1:{sys.argv[1]}", block("python"))
expect(replaced, 1)
names = {}
with contextlib.redirect_stdout(io.StringIO()) as printed:
    exec(program, names)  # noqa: S102
expect(printed.getvalue(), block("text"))

cache, embed = names["cache"], names["embed"]
cache.clear()
topics = [f"{action} a {thing}" for thing in THINGS for action in ACTIONS]
stored = topics[::2]
vectors = numpy.array([embed(f"How do I {topic}?") for topic in stored])
for topic, vector in zip(stored, vectors, strict=True):
    cache.store(f"How do I {topic}?", topic, vector.tolist())

asked = {topic: embed(f"What is the best way to {topic}?") for topic in topics}
for threshold in (0.1, 0.2, 0.3):
    right = wrong = 0
    for topic, vector in asked.items():
        distances = 1 - vectors @ vector
        hits = cache.check(vector=vector, distance_threshold=threshold)
        if abs(distances.min() - threshold) > TOLERANCE:
            expect([hit["response"] for hit in hits], [stored[distances.argmin()]] if distances.min() < threshold else [])
        assert all(abs(hit["vector_distance"] - distances.min()) < TOLERANCE for hit in hits), hits
        right += sum(hit["response"] == topic for hit in hits)
        wrong += sum(hit["response"] != topic for hit in hits)
    print(f"threshold {threshold}: {right} of {len(stored)} cached answers found; {wrong} of {len(asked)} questions got another's")
