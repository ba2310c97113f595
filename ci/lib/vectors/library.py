"""faiss as a library in this process: with floats, one thread, and no protocol."""

import importlib
import importlib.util
import time
from collections.abc import Callable, Sequence
from typing import Any

from lib.vectors.speed import EFS, HITS, ROUNDS, Hits, at_effort, least_effort, recall

M = 16
ADDING_EF = 200


def is_installed() -> bool:
    return importlib.util.find_spec("faiss") is not None


def library_us(run: Callable[[], object], count: int, rounds: int = ROUNDS) -> float:
    """The CPU time for each of `count` items, in the fastest round."""

    def once_s() -> float:
        before_s = time.thread_time()
        run()
        return time.thread_time() - before_s

    return min(once_s() for _ in range(rounds)) / count * 1e6


class Faiss:
    """`truth` has the nearest vectors of each query, which are found by comparing all."""

    def __init__(self, vectors: Sequence[bytes], queries: Sequence[bytes]) -> None:
        self.faiss = importlib.import_module("faiss")
        self.faiss.omp_set_num_threads(1)
        self.added, self.asked = self.matrix(vectors), self.matrix(queries)
        self.flat = self.faiss.IndexFlatIP(self.added.shape[1])
        self.flat.add(self.added)
        self.truth = self.hits(self.flat)

    def matrix(self, vectors: Sequence[bytes]) -> Any:
        matrix = importlib.import_module("numpy").frombuffer(b"".join(vectors), "<f4").reshape(len(vectors), -1).copy()
        self.faiss.normalize_L2(matrix)
        return matrix

    def hits(self, index: Any) -> Hits:
        return [{b"e%d" % number for number in row} for row in index.search(self.asked, HITS)[1]]

    def graph_us(self) -> tuple[float, float]:
        """The times of HNSW to add a vector, and for a query with the least effort that reaches the recall."""
        graph = self.faiss.IndexHNSWFlat(self.added.shape[1], M, self.faiss.METRIC_INNER_PRODUCT)
        graph.hnsw.efConstruction = ADDING_EF
        adding = library_us(lambda: graph.add(self.added), len(self.added), rounds=1)

        def recall_at(ef: int) -> float:
            graph.hnsw.efSearch = ef
            return recall(self.hits(graph), self.truth)

        ef, reached = least_effort(EFS, recall_at)
        graph.hnsw.efSearch = ef
        return adding, at_effort(library_us(lambda: graph.search(self.asked, HITS), len(self.asked)), ef, reached)

    def flat_us(self) -> float:
        """One query at a time, as a server gets them."""
        return library_us(lambda: [self.flat.search(query[None], HITS) for query in self.asked], len(self.asked))
