"""Real JSON and HTML from packages, which are downloaded once. No value occurs twice, since that would flatter a dictionary.

The JSON is botocore's description of the operations and data types of AWS, without white space. Much of it is English
prose. The HTML is the manuals of Python and PostgreSQL.
"""

import gzip
import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from random import Random

from lib.commands import run
from lib.installers import cached, python_with
from lib.performance.figures import Setup
from lib.waiting import Failed

# Values by their keys.
Corpus = dict[str, bytes]
# The name of a service, that of one of its operations or types, and the JSON that describes this.
Definition = tuple[str, str, bytes]

HOME = Path.home() / ".cache/seawall-corpora"
BOTOCORE = "botocore==1.35.99"
# Debian withdraws a revision when it publishes the next, so only these names say which versions are meant.
MANUALS = ["python3.11-doc", "postgresql-doc-15"]
RECORDS, DOCUMENTS, PAGES = "JSON records", "JSON documents", "HTML pages"
RECORD_BYTES = range(200, 2049)
# A document ends with the definition that takes it beyond this size.
DOCUMENT_BYTES = 19_000
# A smaller corpus would be lost among the buffers of a server.
CORPUS_BYTES_MIN = 4 << 20
# No value takes more than this part of a corpus, so that each fits into a cache. At the full scale none is that large.
VALUE_DIVISOR = 16


def load(setup: Setup) -> dict[str, Corpus]:
    found = list(definitions())
    whole = {RECORDS: records(found), DOCUMENTS: documents(found), PAGES: pages()}
    return {title: sample(setup, title, pairs) for title, pairs in whole.items()}


def size(corpus: Corpus) -> int:
    return sum(len(key) + len(value) for key, value in corpus.items())


def sample(setup: Setup, title: str, pairs: Iterable[tuple[str, bytes]]) -> Corpus:
    """Distinct values in a random order, so the first keys are a fair choice too. A scale above 1 adds none."""
    distinct = list({value: key for key, value in pairs}.items())
    Random(1).shuffle(distinct)
    all_bytes = sum(len(value) for value, _ in distinct)
    if all_bytes < CORPUS_BYTES_MIN:
        raise Failed(f"the packages in {HOME} have only {all_bytes} bytes of {title}")
    corpus, taken_bytes, wanted_bytes = {}, 0, setup.scaled(all_bytes, least=CORPUS_BYTES_MIN)
    for value, key in distinct:
        if taken_bytes < wanted_bytes and len(value) <= wanted_bytes // VALUE_DIVISOR:
            corpus[key] = value
            taken_bytes += len(value)
    return corpus


def definitions() -> Iterator[Definition]:
    """Many services have the same definition of an error, for example. Only the first is taken."""
    python_with(HOME / "botocore", "--no-deps", BOTOCORE)
    seen = set()
    for file in sorted(HOME.glob("botocore/lib/*/site-packages/botocore/data/*/*/service-2.json.gz")):
        model, service = json.loads(gzip.decompress(file.read_bytes())), ":".join(file.parts[-3:-1])
        for section in ("operations", "shapes"):
            for name, definition in model[section].items():
                text = json.dumps(definition, ensure_ascii=False, separators=(",", ":")).encode()
                if text not in seen:
                    seen.add(text)
                    yield service, f"{section}:{name}", text


def records(found: Iterable[Definition]) -> Iterator[tuple[str, bytes]]:
    return ((f"{service}:{name}", text) for service, name, text in found if len(text) in RECORD_BYTES)


def documents(found: Iterable[Definition]) -> Iterator[tuple[str, bytes]]:
    """Few definitions are that large, so a document has consecutive ones, like a page of an API's results."""
    members: list[bytes] = []
    for number, (service, name, text) in enumerate(found):
        members.append(b'"%s":%s' % (name.partition(":")[2].encode(), text))
        if sum(map(len, members)) >= DOCUMENT_BYTES:
            yield f"api:{service}:{number}", b"{%s}" % b",".join(members)
            members = []


def pages() -> Iterator[tuple[str, bytes]]:
    folder = cached(HOME / "manuals", MANUALS, unpack_manuals) / "usr/share/doc"
    return ((f"page:/{file.relative_to(folder)}", file.read_bytes()) for file in sorted(folder.rglob("*.html")) if file.is_file())


def unpack_manuals(home: Path) -> None:
    home.mkdir()
    run("apt-get", "download", "-qq", *MANUALS, cwd=home)
    for package in list(home.glob("*.deb")):
        run("dpkg", "--extract", package, home)
        package.unlink()
