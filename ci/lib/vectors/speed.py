"""Memory and CPU time of Seawall and Redis, at equal recall. The servers take turns, so that a busy machine slows both."""

import functools
from collections.abc import Callable, Iterator, Sequence

from lib.performance.rows import Row, noted
from lib.servers import Server
from lib.types_scale.measures import send
from lib.types_scale.workload import Command
from lib.vectors.data import RARE, addition, attribute

HITS = 10
RECALL = 0.99
EFS = [10, 12, 14, 17, 20, 24, 28, 34, 40, 48, 56, 68, 80, 100, 120, 140, 170, 200, 250, 300, 400, 600, 1000]
FILTER_EFS = [500, 700, 1000, 1400, 2000, 3000, 5000, 10_000, 100_000]
ADDED_PER_TURN = 250
ROUNDS = 3
# A turn repeats quick searches, so that it hardly counts that the other server has emptied the caches.
REPETITIONS = 4
FILTERED_QUERIES = 100
KEY = "set"

Hits = list[set[bytes]]
# A title, the figure of each server, and the most that their ratio may be.
Measured = tuple[str, list[float], float | None]


def recall(found: Hits, truth: Hits) -> float:
    return sum(len(some & right) for some, right in zip(found, truth, strict=True)) / sum(map(len, truth))


def least_effort(efforts: Sequence[int], recall_at: Callable[[int], float]) -> tuple[int, float]:
    """The first effort that reaches RECALL, or else the last, and its recall."""
    cached = functools.cache(recall_at)
    effort = next((it for it in efforts if cached(it) >= RECALL), efforts[-1])
    return effort, cached(effort)


def at_effort(time_us: float, ef: int, reached: float) -> float:
    """An effort of 0 stands for a search that compares all vectors."""
    return noted(time_us, (f"EF {ef}, " if ef else "") + f"recall {reached:.3f}")


class Comparison:
    """The same set in each server."""

    def __init__(self, servers: Sequence[Server], vectors: Sequence[bytes], queries: Sequence[bytes]) -> None:
        self.servers, self.vectors, self.queries = servers, vectors, queries

    def searches(self, *options: str | int) -> list[Command]:
        """Without NOTHREAD, Redis would also pay for starting a thread."""
        queries = self.queries[:FILTERED_QUERIES] if "FILTER" in options else self.queries
        return [["VSIM", KEY, "FP32", query, "COUNT", HITS, "NOTHREAD", *options] for query in queries]

    def hits(self, server: Server, *options: str | int) -> Hits:
        return [set(server.call(*search)) for search in self.searches(*options)]

    def write(self, commands: Sequence[Command]) -> tuple[list[float], list[float]]:
        """The bytes and the time of a command."""
        turns = [commands[at : at + ADDED_PER_TURN] for at in range(0, len(commands), ADDED_PER_TURN)]
        before = [server.number("used_memory") for server in self.servers]
        spent = zip(*([send(server, turn).cpu_s for server in self.servers] for turn in turns), strict=True)
        grown = [server.number("used_memory") - old for server, old in zip(self.servers, before, strict=True)]
        return [it / len(commands) for it in grown], [sum(it) / len(commands) * 1e6 for it in spent]

    def search(self, options: Sequence[Sequence[str | int]], notes: Sequence[str]) -> list[float]:
        """The time of a search in the fastest round. Each server has its own options."""
        times = 1 if "FILTER" in options[0] else REPETITIONS
        work = [(server, self.searches(*its) * times) for server, its in zip(self.servers, options, strict=True)]
        spent = zip(*([send(*it).cpu_s for it in work] for _ in range(ROUNDS)), strict=True)
        return [noted(min(it) / len(work[0][1]) * 1e6, note) for it, note in zip(spent, notes, strict=True)]

    def at_equal_recall(self, option: str, efforts: Sequence[int], *others: str) -> list[float]:
        truth = self.hits(self.servers[-1], "TRUTH", *others)

        def recall_at(server: Server, effort: int) -> float:
            return recall(self.hits(server, option, effort, *others), truth)

        chosen = [least_effort(efforts, functools.partial(recall_at, server)) for server in self.servers]
        notes = [f"{option} {effort}, recall {reached:.3f}" for effort, reached in chosen]
        return self.search([[option, effort, *others] for effort, _ in chosen], notes)

    def with_defaults(self, *options: str) -> list[float]:
        truth = self.hits(self.servers[-1], "TRUTH", *options)
        notes = [f"recall {recall(self.hits(server, *options), truth):.3f}" for server in self.servers]
        return self.search([options] * len(self.servers), notes)

    def rows(self, quantization: str) -> Iterator[Row]:
        """Only Q8, which is the default, has targets and all rows."""
        is_default = quantization == "Q8"
        for title, figures, target in [*self.first_figures(quantization), *(self.further_figures() if is_default else [])]:
            yield Row(f"{quantization}: {title}", figures, target if is_default else None, self.servers[-1].name)

    def first_figures(self, quantization: str) -> Iterator[Measured]:
        for server in self.servers:
            server.call("FLUSHALL", "SYNC")
        size, adding = self.write([addition(KEY, *it, quantization) for it in enumerate(self.vectors)])
        yield "bytes an element", size, 0.6
        yield "VADD, µs", adding, 0.5
        # Bits give many equal distances, and then there is no one truth.
        if quantization != "BIN":
            yield f"VSIM at recall {RECALL}, µs", self.at_equal_recall("EF", EFS), 0.4
        yield "VSIM with defaults, µs", self.with_defaults(), None

    def further_figures(self) -> Iterator[Measured]:
        numbers = range(len(self.vectors))
        self.write([["VSETATTR", KEY, f"e{number}", attribute(number)] for number in numbers])
        yield f"VSIM with a filter of 1 % at recall {RECALL}, µs", self.at_equal_recall("FILTER-EF", FILTER_EFS, "FILTER", RARE), 0.2
        yield "VSIM with a filter of 1 % and defaults, µs", self.with_defaults("FILTER", RARE), None
        yield "VSIM with a filter of 14 % and defaults, µs", self.with_defaults("FILTER", '.genre == "g3"'), None
        yield "VREM of half the elements, µs", self.write([["VREM", KEY, f"e{it}"] for it in numbers[::2]])[1], None
        yield f"VSIM after that at recall {RECALL}, µs", self.at_equal_recall("EF", EFS), None
