"""Text, tags and numbers beside RediSearch and tantivy."""

import statistics
from collections.abc import Iterator, Sequence

from lib.performance.rows import Row
from lib.search import nouns
from lib.search.environments import library
from lib.search.measures import INDEX, build, reading_us, stall_ms, writing_us
from lib.search.nouns import Noun, search
from lib.search.site import PEER, SearchSite
from lib.servers import Server
from lib.types_scale.workload import Command
from lib.vectors.library import library_us
from lib.vectors.speed import HITS
from lib.waiting import Failed

QUERIES = 1000
RANGES = 100
CHANGES = 10_000
# The share by which the numbers of matches may differ, since tokenizers and stemmers do.
MATCHES_TOLERANCE = 0.05


class Tantivy:
    """One segment in memory, with stems and positions."""

    FIELDS = ("words", "gloss")

    def __init__(self, documents: Sequence[Noun]) -> None:
        tantivy = library("tantivy")
        schema = tantivy.SchemaBuilder()
        for field in self.FIELDS:
            schema.add_text_field(field, tokenizer_name="en_stem")
        self.index = tantivy.Index(schema.build())
        writer = self.index.writer(heap_size=256_000_000, num_threads=1)
        for noun in documents:
            writer.add_document(tantivy.Document(words=noun.words, gloss=noun.gloss))
        writer.commit()
        writer.wait_merging_threads()
        self.index.reload()

    def matches(self, queries: Sequence[str]) -> int:
        """Parses each query, counts its matches and finds the best, as FT.SEARCH does."""
        searcher = self.index.searcher()
        return sum(searcher.search(self.index.parse_query(it.replace("|", " "), self.FIELDS), HITS).count for it in queries)


def matches(server: Server, requests: Sequence[Command]) -> int:
    return sum(server.call(*request)[0] for request in requests)


def expect_same_work(name: str, counts: Sequence[int]) -> None:
    if min(counts) <= (1 - MATCHES_TOLERANCE) * max(counts):
        raise Failed(f"{name}: the numbers of matches are {counts}")


def query_rows(servers: Sequence[Server], kinds: dict[str, list[Command]]) -> Iterator[Row]:
    times = []
    for name, requests in kinds.items():
        counts = [matches(server, requests) for server in servers]
        expect_same_work(name, counts)
        times.append(reading_us([(server, requests) for server in servers]))
        yield Row(f"{name} ({counts[0] // len(requests):,} results), µs", times[-1], None, PEER)
    means = [statistics.geometric_mean(column) for column in zip(*times, strict=True)]
    yield Row("the geometric mean of these, µs", means, 0.25, PEER)


def tantivy_row(ours: Server, tantivy: Tantivy, name: str, queries: Sequence[str]) -> Row:
    requests = [search(query, "NOCONTENT") for query in queries]
    expect_same_work(name, [matches(ours, requests), tantivy.matches(queries)])
    figures = [*reading_us([(ours, requests)]), library_us(lambda: tantivy.matches(queries), len(queries))]
    return Row(f"{name}, NOCONTENT, µs", figures, 1.5, "tantivy")


def write_then_query_row(servers: Sequence[Server], documents: Sequence[Noun]) -> Row:
    commands = [it for noun in documents for it in (noun.write(more=f"new{noun.offset}"), search(f"new{noun.offset}"))]
    times = writing_us(servers, commands, len(documents))
    expect_same_work("a new word", [1, *(matches(server, commands[-1:]) for server in servers)])
    return Row("HSET, then a query that finds it, µs", times, 0.5, PEER)


def stall_rows(servers: Sequence[Server], documents: Sequence[Noun]) -> Iterator[Row]:
    ours, *theirs = (stall_ms(server, [nouns.GROUP_ALL]) for server in servers)
    yield Row("longest PING during GROUPBY over all, ms", [ours, *theirs], 0.1, PEER)
    jobs: dict[str, list[Command]] = {
        "a drop and a build": [["FT.DROPINDEX", INDEX], nouns.CREATE],
        "writes and merges": [noun.write(more="changed") for noun in documents[::2]],
    }
    for name, commands in jobs.items():
        yield Row(f"longest PING during {name}, ms", [stall_ms(servers[0], commands), *theirs], 0.1, "RediSearch's GROUPBY")
    # DD is atomic in both.
    yield Row("longest PING during FT.DROPINDEX DD, ms", [stall_ms(it, [["FT.DROPINDEX", INDEX, "DD"]]) for it in servers], 1, PEER)


def rows(site: SearchSite) -> Iterator[Row]:
    servers, documents = site.compared(), nouns.read(site.scale)
    sizes, times = build(servers, nouns.CREATE, [noun.write() for noun in documents])
    yield Row("index bytes a document", sizes, 0.3, PEER)
    yield Row("HSET, µs", times, 0.4, PEER)
    words = nouns.query_words(documents, 3 * QUERIES)
    texts = {"one word": words[:QUERIES], "three words with OR": ["|".join(words[at::QUERIES]) for at in range(QUERIES)]}
    kinds = {name: [search(query) for query in queries] for name, queries in texts.items()}
    kinds |= {"tag and range, sorted": list(nouns.sorted_ranges(documents, RANGES)), "GROUPBY over all": [nouns.GROUP_ALL] * 2}
    yield from query_rows(servers, kinds)
    tantivy = Tantivy(documents)
    yield from (tantivy_row(servers[0], tantivy, *it) for it in texts.items())
    yield write_then_query_row(servers, documents[:CHANGES])
    yield from stall_rows(servers, documents)
