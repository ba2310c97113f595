"""The text that is measured: the 82,115 nouns of Princeton's WordNet 3.0, and queries on them."""

import random
import re
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib.search.environments import HOME
from lib.search.measures import INDEX
from lib.types_scale.workload import Command

INSTALLED = Path("/usr/share/wordnet/data.noun")
SCHEMA = ["words", "TEXT", "gloss", "TEXT", "category", "TAG", "offset", "NUMERIC", "SORTABLE"]
CREATE: Command = ["FT.CREATE", INDEX, "PREFIX", 1, "noun:", "SCHEMA", *SCHEMA]
GROUP_ALL: Command = ["FT.AGGREGATE", INDEX, "*", "GROUPBY", 1, "@category", "REDUCE", "COUNT", 0, "REDUCE", "AVG", 1, "@offset"]
COMMON_WORDS = 100
# With fewer nouns, there would not be enough words for the queries.
LEAST_SHARE = 0.02


@dataclass(frozen=True)
class Noun:
    offset: int
    category: str
    words: str
    gloss: str

    def write(self, copy: int = 0, more: str = "") -> Command:
        """Each further copy has one word of its own, so that the vocabulary grows with the documents."""
        words = self.words.replace(" ", f"{copy or ''} ", 1) + more
        fields: Command = ["words", words, "gloss", self.gloss, "category", self.category, "offset", self.offset + copy]
        return ["HSET", f"noun:{self.offset + copy}", *fields]


def fetched() -> Path:
    file = INSTALLED if INSTALLED.exists() else HOME / INSTALLED.name
    if not file.exists():
        HOME.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=HOME) as scratch:
            subprocess.run(["bash", "-ec", "apt-get download -qq wordnet-base; dpkg -x ./*.deb ."], cwd=scratch, check=True)
            Path(scratch, INSTALLED.relative_to("/")).rename(file)
    return file


def parsed(line: str) -> Noun:
    head, _, gloss = line.partition(" | ")
    offset, category, _, count, *rest = head.split()
    words = "".join(word.replace("_", " ") + " " for word in rest[: 2 * int(count, 16) : 2])
    return Noun(int(offset), f"c{category}", words, gloss.strip())


def read(share: float) -> list[Noun]:
    """A share of the nouns, from all categories. The indented lines are the licence."""
    lines = [line for line in fetched().read_text().splitlines() if not line.startswith(" ")]
    return [parsed(line) for line in lines[:: round(1 / min(max(share, LEAST_SHARE), 1))]]


def query_words(nouns: Sequence[Noun], count: int) -> list[str]:
    """Words are drawn as often as they occur, apart from the most common ones and stop words."""
    words = [word for noun in nouns for word in re.findall(r"\b[a-z]{4,}\b", noun.gloss)]
    left_out = {word for word, _ in Counter(words).most_common(COMMON_WORDS)} | {"then", "there", "these", "they", "this", "will"}
    return random.Random(1).sample([word for word in words if word not in left_out], count)


def search(query: str, *options: str | int) -> Command:
    return ["FT.SEARCH", INDEX, query, *options, "SCORER", "BM25STD", "DIALECT", 2]


def sorted_ranges(nouns: Sequence[Noun], count: int) -> Iterator[Command]:
    for noun in random.Random(2).sample(nouns, count):
        yield search(f"@category:{{{noun.category}}} @offset:[{noun.offset - 500_000} {noun.offset + 500_000}]", "SORTBY", "offset")
