"""Puts the tables of the part together. It measures only the first build."""

import shutil

from lib.performance.compression import corpora, costs, hits, memory
from lib.performance.figures import Setup, Table
from lib.waiting import Failed


def measure(setup: Setup) -> list[Table]:
    if not shutil.which("valgrind"):
        raise Failed("valgrind is not installed")
    texts = corpora.load(setup)
    return [*memory.measure(setup, texts), *hits.measure(setup, texts), *costs.measure(setup, texts[corpora.RECORDS])]
