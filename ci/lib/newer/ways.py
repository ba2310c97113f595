"""The five ways in: a file, a replica, `copy`, `backup` and `restore`. Each takes a snapshot whole, or names a key and changes nothing."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from lib.cases import Case, Setup
from lib.checks import expect, require
from lib.newer.primary import Primary
from lib.newer.rdb import Key
from lib.newer.running import (
    OLD_KEYS,
    contents,
    put,
    run,
    start_on,
    start_with_old_keys,
    try_start,
)
from lib.newer.sources import SOURCES, UNREADABLE_KEY, Source, expect_key, expect_keys
from lib.newer.values import UNKNOWN_TYPE, Hologram, NewlyEncodedHash, Text
from lib.resp import encode
from lib.servers import Server, all_up
from lib.waiting import wait_for

Way = Callable[[Setup, Source], None]
LOADS = ("disabled", "swapdb")
# What a refusal must name.
CULPRIT = (UNREADABLE_KEY, f"type {UNKNOWN_TYPE}")
HOLOGRAM = Hologram(b"light")


def expect_restored(setup: Setup, origin: Path, source: Source) -> None:
    run(setup, "restore", origin, "--to", setup.home / "restored").expect_success()
    expect_keys(setup.start("restored"), source.keys)
    target = setup.start("target")
    run(setup, "restore", origin, "--into", target.endpoint).expect_success()
    expect_keys(target, source.keys)


def expect_stream_follows(primary: Primary, replica: Server) -> None:
    """The stream goes on at the offset, and in the database, that the snapshot has left."""
    source, write = primary.source, encode(["SET", "streamed", "later"])
    wait_for("the replica acknowledges the snapshot", lambda: primary.seen.acknowledged >= 0)
    primary.feed(write)
    replica.call("SELECT", source.stream_db)
    wait_for(f"the write arrives in database {source.stream_db}", lambda: replica.call("EXISTS", "streamed"))
    expect_key(replica, Key(b"streamed", Text(b"later"), source.stream_db))
    expect("the replica's offset", replica.offset(), source.offset + len(write))


# ---- All types are known.


def file_arrives(setup: Setup, source: Source) -> None:
    """The data also survive in the file that Seawall then writes."""
    server = start_on(setup, "server", source.snapshot)
    expect_keys(server, source.keys)
    server.shut_down("SAVE")
    server.start()
    expect_keys(server, source.keys)
    run(setup, "--check-rdb", put(setup.home / "given.rdb", source.snapshot)).expect_success()


def replica_arrives(setup: Setup, source: Source) -> None:
    """A replica that loads beside its old data may need a second snapshot, if the first turns out to have commands."""
    for load in LOADS:
        primary, replica = Primary(setup, source), start_with_old_keys(setup, load, "--repl-diskless-load", load)
        replica.follow(primary.port)
        all_up(replica)
        expect_keys(replica, source.keys)
        expect_stream_follows(primary, replica)
        most = 2 if load == "swapdb" and source.history else 1
        require(primary.seen.snapshots <= most, f"the replica has taken {primary.seen.snapshots} snapshots")


def copy_arrives(setup: Setup, source: Source) -> None:
    target = setup.start("target")
    run(setup, "copy", Primary(setup, source).endpoint, target.endpoint).expect_success()
    expect_keys(target, source.keys)


def backup_arrives(setup: Setup, source: Source) -> None:
    run(setup, "backup", Primary(setup, source).endpoint, setup.home / "backup").expect_success()
    expect_restored(setup, setup.home / "backup", source)


def restore_arrives(setup: Setup, source: Source) -> None:
    expect_restored(setup, put(setup.home / "given.rdb", source.snapshot), source)


# ---- One type is unknown.


def file_is_refused(setup: Setup, source: Source) -> None:
    snapshot = source.with_unreadable(HOLOGRAM).snapshot
    dump = put(setup.home / "server" / "dump.rdb", snapshot)
    try_start(setup, dump.parent).expect_refusal(*CULPRIT)
    run(setup, "--check-rdb", dump).expect_refusal(*CULPRIT)
    expect("the files", contents(dump.parent), {"dump.rdb": snapshot})


def start_stuck_replica(setup: Setup, source: Source, load: str) -> tuple[Primary, Server]:
    """Returns when the replica has failed on a snapshot, and has since asked twice whether the key is still there."""
    primary, replica = Primary(setup, source.with_unreadable(HOLOGRAM)), start_with_old_keys(setup, load, "--repl-diskless-load", load)
    files = contents(Path(replica.home))
    replica.follow(primary.port)
    wait_for("the replica asks twice for the key's type", lambda: primary.seen.types_asked.count(UNREADABLE_KEY.encode()) >= 2)
    expect("the snapshots", primary.seen.snapshots, 1)
    log = Path(replica.log).read_text()
    require(all(part in log for part in CULPRIT), f"the replica does not name the key and its type; {replica.end_of_log()}")
    expect_keys(replica, OLD_KEYS)
    expect("the replica's files", contents(Path(replica.home)), files)
    return primary, replica


def replica_is_refused(setup: Setup, source: Source, load: str) -> None:
    """The replica goes on by itself when the key is gone."""
    primary, replica = start_stuck_replica(setup, source, load)
    primary.source = source
    all_up(replica)
    expect_keys(replica, source.keys)
    expect("the snapshots", primary.seen.snapshots, 2)


def replica_is_told_again(setup: Setup, source: Source) -> None:
    primary, replica = start_stuck_replica(setup, source, "disabled")
    replica.follow(primary.port)
    wait_for("the replica asks for a second snapshot", lambda: primary.seen.snapshots == 2)


def copy_is_refused(setup: Setup, source: Source) -> None:
    """A copy goes key by key, so others may have arrived. The target's key of the same name must stay."""
    target = start_with_old_keys(setup, "target")
    target.call("SET", UNREADABLE_KEY, "mine")
    primary = Primary(setup, source.with_unreadable(HOLOGRAM))
    run(setup, "copy", "--replace", primary.endpoint, target.endpoint).expect_refusal(UNREADABLE_KEY, HOLOGRAM.kind)
    for key in [*OLD_KEYS, Key(UNREADABLE_KEY.encode(), Text(b"mine"))]:
        expect_key(target, key)
    expect("keys that neither side had", set(target.call("KEYS", "*")) - {key.name for key in [*OLD_KEYS, *primary.source.keys]}, set())


def copy_uses_plain_commands(setup: Setup, source: Source) -> None:
    copy_arrives(setup, source.with_unreadable(NewlyEncodedHash({b"a": b"1", b"b": b"2"})))


def backup_is_refused(setup: Setup, source: Source) -> None:
    primary = Primary(setup, source.with_unreadable(HOLOGRAM))
    run(setup, "backup", primary.endpoint, setup.home / "backup").expect_refusal(*CULPRIT)
    expect("the backup's files", list(contents(setup.home / "backup")), [])
    expect("the snapshots", primary.seen.snapshots, 1)


def restore_is_refused(setup: Setup, source: Source) -> None:
    given = put(setup.home / "given.rdb", source.with_unreadable(HOLOGRAM).snapshot)
    run(setup, "restore", given, "--to", setup.home / "restored").expect_refusal(*CULPRIT)
    expect("the restored files", list(contents(setup.home / "restored")), [])
    target = start_with_old_keys(setup, "target")
    run(setup, "restore", given, "--into", target.endpoint, "--existing", "replace").expect_refusal(*CULPRIT)
    expect_keys(target, OLD_KEYS)


def play(way: Way, source: Source, setup: Setup) -> str:
    way(setup, source)
    return f"{len(source.keys)} known keys of version {source.version}"


def table(group: str, ways: dict[str, Way], *sources: str) -> dict[str, Case]:
    return {f"{group}/{name}/{source}": partial(play, way, SOURCES[source]) for name, way in ways.items() for source in sources}


ARRIVALS: dict[str, Way] = {"file": file_arrives, "replica": replica_arrives, "copy": copy_arrives, "backup": backup_arrives, "restore": restore_arrives}
REFUSALS: dict[str, Way] = {
    "file": file_is_refused,
    "backup": backup_is_refused,
    "restore": restore_is_refused,
}
CASES = {
    **table("known", ARRIVALS, "redis17", "redis31", "valkey81", "valkey95"),
    # A copy takes no snapshot, so it does not matter how the source would make one.
    **table("known", {name: way for name, way in ARRIVALS.items() if name != "copy"}, "forkless"),
    **table("unknown", {"copy": copy_is_refused, "plain-copy": copy_uses_plain_commands}, "redis31"),
    **table("unknown", {"copy": copy_is_refused}, "valkey95"),
    **table("unknown", REFUSALS, "redis17", "redis31", "forkless", "valkey95"),
    # These wait for the replica's next attempts, so each has one source.
    **table("unknown", {"replica": partial(replica_is_refused, load="disabled")}, "redis31"),
    **table("unknown", {"replica": partial(replica_is_refused, load="swapdb")}, "valkey95"),
    **table("unknown", {"replicaof": replica_is_told_again}, "redis17"),
}
