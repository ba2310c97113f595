"""The differences from Redis that stay by design. Each has a sentence in the reference, and allows only what that says."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import groupby

from lib.cases import Setup
from lib.checks import require
from lib.modules.traces.lines import (
    Line,
    Lines,
    at_each_depth,
    each,
    move_to_end,
    place_of,
    sort_runs,
    without,
)

REFERENCE = "reference/module-api.md"
LINK_FLAGS = ("REPLICA_IS_STALE", "REPLICA_IS_CONNECTING", "REPLICA_IS_TRANSFERRING", "REPLICA_IS_ONLINE")


@dataclass(frozen=True)
class Pair:
    """The lines of one step on one server, from Redis and from Seawall."""

    title: str
    is_replica: bool
    theirs: Lines
    ours: Lines

    def differs(self) -> bool:
        return self.theirs != self.ours

    def in_redis(self, change: Callable[[Lines], Lines]) -> "Pair":
        return replace(self, theirs=change(self.theirs))

    def in_both(self, change: Callable[[Lines], Lines]) -> "Pair":
        return replace(self, theirs=change(self.theirs), ours=change(self.ours))


def filters_of_stream(pair: Pair) -> Pair:
    def drop(lines: Lines) -> Lines:
        return tuple(line for line in lines if not (line.kind == "filter" and line.field("client") == "0"))

    return pair.in_redis(drop) if pair.is_replica else pair


def multi_of_stream(pair: Pair) -> Pair:
    return pair.in_redis(lambda lines: each(lines, lambda line: line.without_flag("MULTI"))) if pair.is_replica else pair


def client_of_script(pair: Pair) -> Pair:
    def name_caller(lines: Lines) -> Lines:
        caller = next((line.field("client") for line in lines if line.kind == "filter" and line.words[0] == "EVAL"), "0")
        return tuple(line.with_field("client", caller) if line.kind in ("filter", "command") and line.field("client") == "0" else line for line in lines)

    return pair.in_redis(name_caller)


def saves_in_child(pair: Pair) -> Pair:
    return pair.in_redis(lambda lines: without(lines, lambda line: line.kind in ("rdb_save", "aux_save"))) if pair.title.startswith(("DEBUG RELOAD", "SHUTDOWN SAVE")) else pair


def frees_on_main_thread(pair: Pair) -> Pair:
    """What Redis frees in the background has no place among the other lines of the step."""
    values = {line.field("value") for line in pair.theirs if line.kind == "free" and line.thread != "main"}
    pair = pair.in_redis(lambda lines: each(lines, lambda line: replace(line, thread="main") if line.kind == "free" else line))
    return pair.in_both(lambda lines: move_to_end(lines, lambda line: line.kind == "free" and line.field("value") in values))


def synchronous_flush(pair: Pair) -> Pair:
    def report(line: Line) -> Line:
        return line.with_field("sync", "1") if line.kind == "flush" else line

    return pair if "ASYNC" in pair.title else pair.in_redis(lambda lines: each(lines, report))


def writes_of_callback(pair: Pair) -> Pair:
    """Only the callback of a keyspace event writes the key `by-event`."""
    return pair.in_both(lambda lines: move_to_end(lines, lambda line: line.field("key") == "by-event")) if pair.is_replica else pair


def hide_values_between_events(level: Lines) -> Iterator[Line]:
    """If a command goes on to delete or create the key, its earlier events see that already."""
    for _, group in groupby(level, lambda line: line.kind == "event"):
        run = list(group)
        for at, line in enumerate(run):
            following = next((later for later in run[at + 1 :] if place_of(later) == place_of(line)), None)
            yield line.with_field("holds", "?") if following and (following.is_event("del") or following.is_event("new")) else line


def events_after_command(pair: Pair) -> Pair:
    """Among neighbours, the events keep their order, and so do `unlink` and `free`."""

    def defer(lines: Lines) -> Lines:
        lines = sort_runs(lines, lambda line: line.kind in ("event", "unlink", "free"), lambda line: str(line.kind == "event"))
        return at_each_depth(lines, hide_values_between_events)

    return pair.in_both(defer)


def flags_of_link(pair: Pair) -> Pair:
    def drop(line: Line) -> Line:
        for flag in LINK_FLAGS if line.kind in ("role", "link", "client", "loading") else ():
            line = line.without_flag(flag)
        return line

    return pair.in_both(lambda lines: each(lines, drop))


def one_end_of_link(pair: Pair) -> Pair:
    ends = [at for at, line in enumerate(pair.theirs) if line.kind == "link" and line.words[0] == "down"]
    return pair.in_redis(lambda lines: tuple(line for at, line in enumerate(lines) if at not in ends[1:]))


def further_attempts(pair: Pair) -> Pair:
    """Each attempt of Redis must still come, and only those may serve the client."""
    kept: list[Line] = []
    for line in pair.ours:
        if line.kind != "wait_ready" or line.inner or pair.theirs[len(kept) : len(kept) + 1] == (line,):
            kept.append(line)
    # After another difference the lines are out of step, and the report should show all attempts.
    return replace(pair, ours=pair.theirs) if tuple(kept) == pair.theirs else pair


# Each function takes one difference out of a pair. They are applied in this order.
KNOWN: dict[str, Callable[[Pair], Pair]] = {
    "`RegisterCommandFilter` sees the requests of clients, scripts, triggers and `Call`, but not those from a primary or an AOF.": filters_of_stream,
    "It has no `MULTI` for commands from a primary or an AOF.": multi_of_stream,
    "In a script, `GetClientId` and `CommandFilterGetClientId` give the ID of the client that runs the script.": client_of_script,
    "`rdb_save` and `aux_save` run in a child for every snapshot, also for SAVE and DEBUG RELOAD.": saves_in_child,
    "`unlink` and `free` run after the key has gone, and never in the background.": frees_on_main_thread,
    "`FlushDB` reports a flush as asynchronous only if ASYNC or a `lazyfree` parameter asks for that.": synchronous_flush,
    "So what its callback writes is replicated after that command.": writes_of_callback,
    "`SubscribeToKeyspaceEvents` gets its events when the command that caused them has ended, within the same atomic batch.": events_after_command,
    "During a server event, the flags about the link to the primary can already be those after the change.": flags_of_link,
    "`MasterLinkChange` reports the end of a link once, where Redis reports it twice at a promotion.": one_end_of_link,
    "`BlockClientOnKeys` tries its callback after each write to a key.": further_attempts,
}


def allow(pair: Pair, sentences: Iterable[str]) -> Pair:
    for sentence in sentences:
        pair = KNOWN[sentence](pair)
    return pair


def in_reference(setup: Setup) -> str:
    text = (setup.manual / REFERENCE).read_text()
    missing = [sentence for sentence in KNOWN if sentence not in text]
    require(not missing, "\n    ".join([f"{REFERENCE} lacks:", *missing]))
    return f"{REFERENCE} has all {len(KNOWN)} known differences"
