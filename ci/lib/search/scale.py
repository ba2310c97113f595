"""Ten times the documents: how time and memory grow, and how long other clients wait."""

from collections.abc import Iterable, Iterator, Sequence

from lib.performance.rows import Row
from lib.search import nouns, vector_costs
from lib.search.measures import INDEX, expect_documents, stall_ms, wait_until_idle
from lib.search.nouns import search
from lib.search.site import SearchSite
from lib.servers import Server
from lib.types_scale.measures import send, used_bytes
from lib.types_scale.workload import Command
from lib.usage import cpu_s

FACTOR = 10
STALL_MAX_MS = 20
Jobs = dict[str, Iterable[Command]]


def stall_row(name: str, stall: float) -> Row:
    return Row(f"longest PING during {name}, ms", [stall, STALL_MAX_MS], 1, "the limit")


def backfill(server: Server, create: Command, documents: Sequence[Command]) -> tuple[float, float, float]:
    """The seconds, the MB and the stall of an index on keys that exist."""
    send(server, documents)
    wait_until_idle(server)
    before_s, before_bytes = cpu_s(server.process.pid), used_bytes(server)
    stall = stall_ms(server, [create])
    expect_documents(server, len(documents))
    return cpu_s(server.process.pid) - before_s, (used_bytes(server) - before_bytes) / 1e6, stall


def rows(site: SearchSite, create: Command, documents: Sequence[Command], jobs: Jobs) -> Iterator[Row]:
    small_time, small_size, _ = backfill(site.ours(), create, documents[: len(documents) // FACTOR])
    server = site.ours()
    time, size, stall = backfill(server, create, documents)
    yield Row(f"building with {len(documents):,} documents, s", [time, small_time], 13, "a tenth of them")
    yield Row("the index, MB", [size, small_size], 11, "a tenth of them")
    yield stall_row("the build", stall)
    for name, commands in jobs.items():
        before_s = cpu_s(server.process.pid)
        stall = stall_ms(server, commands)
        yield stall_row(f"{name} ({cpu_s(server.process.pid) - before_s:.2f} s)", stall)


def text_rows(site: SearchSite) -> Iterator[Row]:
    documents = nouns.read(site.scale)
    jobs: Jobs = {
        "common words and a phrase": [search("who|from|used|having|genus"), search('"united states"'), search("-genus")],
        "patterns and a fuzzy word": [search("co*"), search("*er*"), search("%%%station%%%")],
        "a late page of all, sorted": [search("*", "SORTBY", "offset", "DESC", "LIMIT", 500_000, 10)],
        "sorting all by a text": [search("*", "SORTBY", "gloss")],
        "a late page, sorted by a text": [search("*", "SORTBY", "gloss", "LIMIT", 500_000, 10)],
        "a reply of 100,000 documents": [search("*", "LIMIT", 0, 100_000)],
        "GROUPBY over all": [nouns.GROUP_ALL],
        "GROUPBY with a group for each": [["FT.AGGREGATE", INDEX, "*", "GROUPBY", 1, "@offset", "SORTBY", 1, "@offset"]],
        "changing a third, with merges": (noun.write(copy, "changed") for noun in documents[::3] for copy in range(FACTOR)),
        "FT.DROPINDEX": [["FT.DROPINDEX", INDEX]],
        "a build of one tag field": [["FT.CREATE", INDEX, "SCHEMA", "category", "TAG"]],
    }
    return rows(site, nouns.CREATE, [noun.write(copy) for copy in range(FACTOR) for noun in documents], jobs)


def hnsw_rows(site: SearchSite) -> Iterator[Row]:
    vectors = vector_costs.generated(FACTOR * vector_costs.documents(site))
    others = vector_costs.generated(5000, seed=2)
    jobs: Jobs = {
        "KNN 10000": [vector_costs.by_vector("*=>[KNN 10000 @vector $v]", others[0])],
        "a range that has all": [vector_costs.by_vector("@vector:[VECTOR_RANGE 2 $v]", others[0])],
        "BGSAVE and 5,000 changes": [["BGSAVE"], *vector_costs.writes(others)],
        "FT.DROPINDEX": [["FT.DROPINDEX", INDEX]],
    }
    return rows(site, vector_costs.create("HNSW"), vector_costs.writes(vectors), jobs)
