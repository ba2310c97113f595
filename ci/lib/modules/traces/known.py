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
    walk,
    without,
)

REFERENCE = "reference/module-api.md"
# The start of the field `holds` for a value of a module's type, and a bit of a client's field `state`.
MODULE_VALUE, BLOCKED = "6:", 4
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

    def in_seawall(self, change: Callable[[Lines], Lines]) -> "Pair":
        return replace(self, ours=change(self.ours))

    def in_both(self, change: Callable[[Lines], Lines]) -> "Pair":
        return replace(self, theirs=change(self.theirs), ours=change(self.ours))


def filters_of_stream(pair: Pair) -> Pair:
    def drop(lines: Lines) -> Lines:
        return tuple(line for line in lines if not (line.kind == "filter" and line.field("client") == "0"))

    return pair.in_redis(drop) if pair.is_replica else pair


def multi_of_stream(pair: Pair) -> Pair:
    return pair.in_redis(lambda lines: each(lines, lambda line: line.without_flag("MULTI"))) if pair.is_replica else pair


def stream_may_not_block(pair: Pair) -> Pair:
    def deny(line: Line) -> Line:
        return line.with_flag("DENY_BLOCKING") if line.kind == "command" and line.has_flag("REPLICATED") else line

    return pair.in_redis(lambda lines: each(lines, deny))


def client_of_script(pair: Pair) -> Pair:
    def name_caller(lines: Lines) -> Lines:
        caller = next((line.field("client") for line in lines if line.kind == "filter" and line.words[0] == "EVAL"), "0")
        return tuple(line.with_field("client", caller) if line.kind in ("filter", "command") and line.field("client") == "0" else line for line in lines)

    return pair.in_redis(name_caller)


def saves_in_child(pair: Pair) -> Pair:
    return pair.in_redis(lambda lines: without(lines, lambda line: line.kind in ("rdb_save", "aux_save"))) if pair.title.startswith(("DEBUG RELOAD", "SHUTDOWN SAVE")) else pair


def frees_on_main_thread(pair: Pair) -> Pair:
    """What Redis frees in the background has no place among the other lines of the step."""
    values = {line.field("value") for line in pair.theirs if line.kind == "free" and line.on_other_thread}
    pair = pair.in_redis(lambda lines: each(lines, lambda line: replace(line, on_other_thread=False) if line.kind == "free" else line))
    return pair.in_both(lambda lines: move_to_end(lines, lambda line: line.kind == "free" and line.field("value") in values))


def unlink_of_expired_payload(pair: Pair) -> Pair:
    """The value has the number of the one that was dumped, and that one may be replaced by it."""
    loaded = [line.field("value") for line in pair.theirs if line.kind == "rdb_load"]

    def drop_last(lines: Lines) -> Lines:
        places = [at for at, line in enumerate(lines) if line.kind == "unlink" and line.field("value") in loaded]
        return tuple(line for at, line in enumerate(lines) if at not in places[-1:])

    return pair.in_seawall(drop_last) if "ABSTTL" in pair.title else pair


def change_of_module_type(pair: Pair) -> Pair:
    """The replaced value was a module's if it is unlinked or freed in this step."""

    def is_extra(line: Line) -> bool:
        return line.is_event("type_changed") and line.field("holds").startswith(MODULE_VALUE) and line.field("key") in unlinked

    unlinked = {line.field("key").rpartition("/")[2] for line in walk(pair.theirs) if line.kind == "unlink"}
    return pair.in_both(lambda lines: without(lines, is_extra))


def empty_store(pair: Pair) -> Pair:
    """Redis then replicates the command, whose source is missing on the replica too."""

    def as_expired(line: Line) -> Line:
        return replace(line, words=("expired", *line.words[1:])).with_field("class", "0x100") if line.is_event("del") else line

    if pair.title != "SUNIONSTORE b missing":
        return pair
    return pair.in_redis(lambda lines: without(lines, lambda line: line.is_event("keymiss")) if pair.is_replica else each(lines, as_expired))


def expiry_before_call(pair: Pair) -> Pair:
    def is_of_expiry(line: Line) -> bool:
        return line.kind in ("unlink", "free") or line.is_event("expired")

    return pair.in_both(lambda lines: move_to_end(lines, is_of_expiry)) if pair.title == "TRACE.CALL TRACE.READ b" else pair


def late_disconnect(pair: Pair) -> Pair:
    """By then the client is not blocked, and the link to a primary is gone."""

    def is_disconnect(line: Line) -> bool:
        return line.kind == "client" and line.words[0] == "disconnected"

    def as_closed(line: Line) -> Line:
        return line.with_field("state", hex(int(line.field("state"), 0) & ~BLOCKED)).without_flag("REPLICATED").without_flag("MULTI") if is_disconnect(line) else line

    if pair.title.startswith("SHUTDOWN"):
        return pair.in_seawall(lambda lines: without(lines, is_disconnect))
    return pair.in_both(lambda lines: move_to_end(each(lines, as_closed), is_disconnect))


def main_name_of_parameter(pair: Pair) -> Pair:
    def rename(line: Line) -> Line:
        return replace(line, words=tuple(word.replace("ziplist", "listpack") for word in line.words)) if line.kind == "config" else line

    return pair.in_redis(lambda lines: each(lines, rename))


def synchronous_flush(pair: Pair) -> Pair:
    def report(line: Line) -> Line:
        return line.with_field("sync", "1") if line.kind == "flush" else line

    return pair if "ASYNC" in pair.title else pair.in_redis(lambda lines: each(lines, report))


def flush_of_reload(pair: Pair) -> Pair:
    def load(line: Line) -> Line:
        return line.with_flag("LOADING") if line.kind == "flush" and line.words[0] == "end" else line

    return pair.in_redis(lambda lines: each(lines, load)) if pair.title == "DEBUG RELOAD" else pair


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
    return pair.in_redis(lambda lines: tuple(line for at, line in enumerate(lines) if at not in ends[:-1]))


def early_end_of_wait(pair: Pair) -> Pair:
    """The lines of a waiter that is freed too early still differ: they lack its number, or have too few `endings`."""
    pair = pair.in_both(lambda lines: move_to_end(lines, lambda line: line.kind in ("wait_free", "wait_summary")))
    if not pair.title.startswith("MULTI; TRACE.HAND"):
        return pair
    return pair.in_seawall(lambda lines: each(lines, lambda line: line.without_flag("MULTI") if line.kind == "wait_timeout" else line))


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
    "Commands from a primary or an AOF always have `DENY_BLOCKING`.": stream_may_not_block,
    "In a script, `GetClientId` and `CommandFilterGetClientId` give the ID of the client that runs the script.": client_of_script,
    "`rdb_save` and `aux_save` run in a child for every snapshot, also for SAVE and DEBUG RELOAD.": saves_in_child,
    "`unlink` also comes for a value that RESTORE drops because it has expired.": unlink_of_expired_payload,
    "`type_changed` also comes when a value of one module type replaces that of another.": change_of_module_type,
    "A command that stores an empty result in an expired key causes `expired`, where Redis has `del`.": empty_store,
    "`Call` deletes the expired keys of its command before the command runs.": expiry_before_call,
    "`unlink` and `free` run after the key has gone, and never in the background.": frees_on_main_thread,
    "`FlushDB` reports a flush as asynchronous only if ASYNC or a `lazyfree` parameter asks for that.": synchronous_flush,
    "DEBUG RELOAD ends its flush with the flag `LOADING`.": flush_of_reload,
    "So what its callback writes is replicated after that command.": writes_of_callback,
    "`SubscribeToKeyspaceEvents` gets its events when the command that caused them has ended, within the same atomic batch.": events_after_command,
    "During a server event, the flags about the link to the primary can already be those after the change.": flags_of_link,
    "`ClientChange` reports a disconnect when the connection has closed, which is after the other callbacks that its end causes.": late_disconnect,
    "`Config` gives the main name of a parameter, also if CONFIG SET has used an alias.": main_name_of_parameter,
    "`MasterLinkChange` reports the end of a link once, where Redis reports it twice at a promotion.": one_end_of_link,
    "`free_privdata`, and the timeout callback that `UnblockClient` causes, can come before the next command of a pipeline or transaction.": early_end_of_wait,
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
