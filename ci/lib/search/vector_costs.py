"""Vector fields beside RediSearch, faiss and our vector sets, at equal recall."""

import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from lib.search.deployments import Deployments
from lib.search.environments import library
from lib.search.measures import (
    INDEX,
    build,
    expect_documents,
    library_us,
    reading_us,
    wait_until_idle,
)
from lib.search.table import Row
from lib.servers import Server
from lib.types_scale.measures import send
from lib.types_scale.workload import Command
from lib.usage import cpu_s
from lib.vectors import data
from lib.vectors.library import ADDING_EF, M, as_hits, search
from lib.vectors.main import DIMENSIONS, QUERIES
from lib.vectors.speed import EFS, HITS, RECALL, Figure, Hits, least_effort, recall

DOCUMENTS = 10_000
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


def noted(figure: Figure, ef: int, reached: float) -> Figure:
    return Figure(figure.value, (f"EF {ef}, " if ef else "") + f"recall {reached:.3f}")


class Workload:
    """The vectors and queries of ci/vectors. The nearest vectors of each query are found by comparing all, in faiss."""

    def __init__(self) -> None:
        vectors = generated(DOCUMENTS + QUERIES)
        self.vectors, self.queries = vectors[:DOCUMENTS], vectors[DOCUMENTS:]
        self.faiss = library("faiss")
        self.faiss.omp_set_num_threads(1)
        self.added, self.asked = self.matrix(self.vectors), self.matrix(self.queries)
        self.flat = self.faiss.IndexFlatIP(DIMENSIONS)
        self.flat.add(self.added)
        self.truth = as_hits(self.flat.search(self.asked, HITS)[1])

    def matrix(self, vectors: Sequence[bytes]) -> Any:
        matrix = library("numpy").frombuffer(b"".join(vectors), "<f4").reshape(len(vectors), -1).copy()
        self.faiss.normalize_L2(matrix)
        return matrix

    def effort(self, server: Server, request: Request, efforts: Sequence[int]) -> tuple[int, float]:
        def hits(ef: int) -> Hits:
            return [set(server.call(*request(query, ef))[-HITS:]) for query in self.queries]

        return least_effort(efforts, lambda ef: recall(hits(ef), self.truth))

    def query_us(self, askers: Sequence[tuple[Server, Request]], efforts: Sequence[int]) -> list[Figure]:
        chosen = {server: self.effort(server, request, efforts) for server, request in askers}
        times = reading_us([(server, [request(it, chosen[server][0]) for it in self.queries] * 2) for server, request in askers])
        return [noted(figure, *effort) for figure, effort in zip(times, chosen.values(), strict=True)]

    def faiss_graph_us(self) -> tuple[Figure, Figure]:
        """To add a vector, and for a query."""
        graph = self.faiss.IndexHNSWFlat(DIMENSIONS, M, self.faiss.METRIC_INNER_PRODUCT)
        graph.hnsw.efConstruction = ADDING_EF
        adding = library_us(lambda: graph.add(self.added), DOCUMENTS, rounds=1)
        ef, reached = least_effort(EFS, lambda ef: recall(search(graph, self.asked, ef)[0], self.truth))
        return adding, noted(library_us(lambda: graph.search(self.asked, HITS), QUERIES), ef, reached)

    def faiss_flat_us(self) -> Figure:
        """One query at a time, as a server gets them."""
        return library_us(lambda: [self.flat.search(query[None], HITS) for query in self.asked], QUERIES)


def loading_us(server: Server) -> Figure:
    """All that a new process needs until it is idle, for each document."""
    server.shut_down("SAVE")
    server.start()
    wait_until_idle(server)
    expect_documents(server, DOCUMENTS)
    return Figure(cpu_s(server.process.pid) / DOCUMENTS * 1e6)


def hnsw_rows(deployments: Deployments) -> Iterator[Row]:
    servers, with_set, workload = deployments.compared(), deployments.ours(), Workload()
    sizes, adding = build(servers, create("HNSW"), writes(workload.vectors))
    faiss_adding, faiss_query = workload.faiss_graph_us()
    yield Row("HNSW: index bytes a document", sizes, 0.35)
    yield Row("HNSW: adding, µs", adding, 0.5)
    yield Row("HNSW: adding, µs", [adding[0], faiss_adding], None, "faiss")
    send(with_set, (data.addition("set", *it) for it in enumerate(workload.vectors)))
    *queries, set_query = workload.query_us([*((server, knn) for server in servers), (with_set, vsim)], EFS)
    name = f"HNSW: a query at recall {RECALL}, µs"
    yield Row(name, queries, 0.5)
    yield Row(name, [queries[0], set_query], 1.5, "our VSIM")
    yield Row(name, [queries[0], faiss_query], None, "faiss")
    yield Row("HNSW: loading, µs a document", [loading_us(server) for server in servers], 0.05)


def flat_rows(deployments: Deployments) -> Iterator[Row]:
    servers, workload = deployments.compared(), Workload()
    sizes, adding = build(servers, create("FLAT"), writes(workload.vectors))
    yield Row("FLAT: index bytes a document", sizes, 0.3)
    yield Row("FLAT: adding, µs", adding)
    queries = workload.query_us([(server, knn) for server in servers], [0])
    yield Row("FLAT: a query, µs", queries, 0.3)
    yield Row("FLAT: a query, µs", [queries[0], workload.faiss_flat_us()], None, "faiss")
