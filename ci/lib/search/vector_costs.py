"""Vector fields beside RediSearch, faiss and our vector sets, at equal recall."""

import itertools
from collections.abc import Callable, Iterator, Sequence

from lib.performance.rows import Row
from lib.search.environments import library
from lib.search.measures import (
    INDEX,
    build,
    expect_documents,
    reading_us,
    wait_until_idle,
)
from lib.search.site import PEER, SearchSite
from lib.servers import Server
from lib.types_scale.measures import send
from lib.types_scale.workload import Command
from lib.usage import cpu_s
from lib.vectors import data
from lib.vectors.library import Faiss
from lib.vectors.main import DIMENSIONS, ELEMENTS, ELEMENTS_MIN, vectors_and_queries
from lib.vectors.speed import EFS, HITS, RECALL, Hits, at_effort, least_effort, recall

# Makes a request from a vector and an effort.
Request = Callable[[bytes, int], Command]


def create(algorithm: str) -> Command:
    options: Command = ["TYPE", "FLOAT32", "DIM", DIMENSIONS, "DISTANCE_METRIC", "COSINE"]
    return ["FT.CREATE", INDEX, "SCHEMA", "vector", "VECTOR", algorithm, len(options), *options]


def generated(count: int, seed: int = 1) -> list[bytes]:
    return list(itertools.islice(data.generated(DIMENSIONS, seed), count))


def writes(vectors: Sequence[bytes]) -> list[Command]:
    return [["HSET", f"e{number}", "vector", vector] for number, vector in enumerate(vectors)]


def by_vector(query: str, vector: bytes) -> Command:
    return ["FT.SEARCH", INDEX, query, "PARAMS", 2, "v", vector, "NOCONTENT", "DIALECT", 2]


def knn(vector: bytes, ef: int) -> Command:
    """An effort of 0 is for FLAT."""
    effort = f" EF_RUNTIME {ef}" if ef else ""
    return [*by_vector(f"*=>[KNN {HITS} @vector $v{effort} AS distance]", vector), "SORTBY", "distance"]


def vsim(vector: bytes, ef: int) -> Command:
    return ["VSIM", "set", "FP32", vector, "COUNT", HITS, "EF", ef]


def documents(site: SearchSite) -> int:
    return max(round(ELEMENTS * site.scale), ELEMENTS_MIN)


class Workload:
    """The vectors and queries of ci/vectors."""

    def __init__(self, site: SearchSite) -> None:
        self.vectors, self.queries = vectors_and_queries(documents(site))
        library("faiss")
        self.faiss = Faiss(self.vectors, self.queries)

    def effort(self, server: Server, request: Request, efforts: Sequence[int]) -> tuple[int, float]:
        def hits(ef: int) -> Hits:
            return [set(server.call(*request(query, ef))[-HITS:]) for query in self.queries]

        return least_effort(efforts, lambda ef: recall(hits(ef), self.faiss.truth))

    def query_us(self, askers: Sequence[tuple[Server, Request]], efforts: Sequence[int]) -> list[float]:
        chosen = {server: self.effort(server, request, efforts) for server, request in askers}
        times = reading_us([(server, [request(it, chosen[server][0]) for it in self.queries] * 2) for server, request in askers])
        return [at_effort(figure, *effort) for figure, effort in zip(times, chosen.values(), strict=True)]


def loading_us(server: Server, count: int) -> float:
    """All that a new process needs until it is idle, for each document."""
    server.shut_down("SAVE")
    server.start()
    wait_until_idle(server)
    expect_documents(server, count)
    return cpu_s(server.process.pid) / count * 1e6


def hnsw_rows(site: SearchSite) -> Iterator[Row]:
    servers, with_set, workload = site.compared(), site.ours(), Workload(site)
    sizes, adding = build(servers, create("HNSW"), writes(workload.vectors))
    faiss_adding, faiss_query = workload.faiss.graph_us()
    yield Row("HNSW: index bytes a document", sizes, 0.35, PEER)
    yield Row("HNSW: adding, µs", adding, 0.5, PEER)
    yield Row("HNSW: adding, µs", [adding[0], faiss_adding], None, "faiss")
    send(with_set, (data.addition("set", *it) for it in enumerate(workload.vectors)))
    *queries, set_query = workload.query_us([*((server, knn) for server in servers), (with_set, vsim)], EFS)
    name = f"HNSW: a query at recall {RECALL}, µs"
    yield Row(name, queries, 0.5, PEER)
    yield Row(name, [queries[0], set_query], 1.5, "our VSIM")
    yield Row(name, [queries[0], faiss_query], None, "faiss")
    yield Row("HNSW: loading, µs a document", [loading_us(server, len(workload.vectors)) for server in servers], 0.05, PEER)


def flat_rows(site: SearchSite) -> Iterator[Row]:
    servers, workload = site.compared(), Workload(site)
    sizes, adding = build(servers, create("FLAT"), writes(workload.vectors))
    yield Row("FLAT: index bytes a document", sizes, 0.3, PEER)
    yield Row("FLAT: adding, µs", adding, None, PEER)
    queries = workload.query_us([(server, knn) for server in servers], [0])
    yield Row("FLAT: a query, µs", queries, 0.3, PEER)
    yield Row("FLAT: a query, µs", [queries[0], workload.faiss.flat_us()], None, "faiss")
