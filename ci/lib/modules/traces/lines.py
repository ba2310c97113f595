"""The lines of a trace, and the orders among them that Redis itself does not keep from run to run."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import groupby


@dataclass(frozen=True, order=True)
class Line:
    """A callback, with the lines that were written while it ran."""

    kind: str
    words: tuple[str, ...] = ()
    # Only the outermost line of a thread has it.
    on_other_thread: bool = False
    inner: tuple["Line", ...] = ()

    def field(self, name: str) -> str:
        return next((word.removeprefix(f"{name}=") for word in self.words if word.startswith(f"{name}=")), "")

    def with_field(self, name: str, value: str) -> "Line":
        return replace(self, words=tuple(f"{name}={value}" if word.startswith(f"{name}=") else word for word in self.words))

    def has_flag(self, flag: str) -> bool:
        return flag in self.field("flags").split(",")

    def with_flag(self, flag: str) -> "Line":
        return self.with_field("flags", ",".join(sorted({*self.field("flags").split(","), flag})))

    def without_flag(self, flag: str) -> "Line":
        return self.with_field("flags", ",".join(other for other in self.field("flags").split(",") if other != flag))

    def is_event(self, name: str) -> bool:
        return self.kind == "event" and self.words[0] == name


Lines = tuple[Line, ...]


def parse(text: str) -> Lines:
    """A line belongs to the last one of its thread that is less deep."""
    later: dict[tuple[str, int], Lines] = {}
    for row in reversed(text.splitlines()):
        number, thread, kind, *words = row.split(" ")
        depth = int(number)
        line = Line(kind, tuple(words), thread != "main" and not depth, later.pop((thread, depth + 1), ()))
        level = (thread if depth else "", depth)
        later[level] = (line, *later.get(level, ()))
    return later.get(("", 0), ())


def render(lines: Lines, indent: str = "") -> Iterator[str]:
    for line in lines:
        yield " ".join([indent + line.kind, *line.words]) + " (on another thread)" * line.on_other_thread
        yield from render(line.inner, indent + "    ")


def walk(lines: Lines) -> Iterator[Line]:
    for line in lines:
        yield line
        yield from walk(line.inner)


def at_each_depth(lines: Lines, change: Callable[[Lines], Iterable[Line]]) -> Lines:
    """Changes the innermost lines first."""
    return tuple(change(tuple(replace(line, inner=at_each_depth(line.inner, change)) for line in lines)))


def each(lines: Lines, change: Callable[[Line], Line]) -> Lines:
    return at_each_depth(lines, lambda level: map(change, level))


def without(lines: Lines, is_dropped: Callable[[Line], bool]) -> Lines:
    return at_each_depth(lines, lambda level: (line for line in level if not is_dropped(line)))


def sort_runs(lines: Lines, is_in_run: Callable[[Line], bool], key: Callable[[Line], str]) -> Lines:
    """Sorts neighbours that are in a run. Lines with the same key keep their order."""

    def sort(level: Lines) -> Iterator[Line]:
        for is_run, group in groupby(level, is_in_run):
            run = list(group)
            yield from sorted(run, key=key) if is_run else run

    return at_each_depth(lines, sort)


def move_to_end(lines: Lines, is_moved: Callable[[Line], bool]) -> Lines:
    return (*without(lines, is_moved), *sorted(filter(is_moved, walk(lines))))


def place_of(line: Line) -> str:
    return f"{line.field('db')}/{line.field('key')}" if line.kind == "event" else line.field("key")


def without_chance(lines: Lines) -> Lines:
    """Saves, loads, digests and flushes follow the order of a hash table, and Redis's background thread has no order."""
    lines = sort_runs(lines, lambda line: line.kind in ("rdb_save", "digest"), place_of)
    lines = sort_runs(lines, lambda line: line.is_event("loaded") or (line.kind == "rdb_load" and line.has_flag("LOADING")), place_of)
    lines = move_to_end(lines, lambda line: line.kind == "free" and line.on_other_thread)
    return sort_runs(lines, lambda line: line.kind == "free", lambda line: line.field("value"))
