"""Applies the events of a round to one side. Each event deletes the keys that it has written."""

import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

from lib.endurance import requests
from lib.endurance.meter import Interval
from lib.endurance.plan import (
    EVENTS_END_S,
    ClientPause,
    Event,
    LargeDeletion,
    ReplicaStop,
    Resync,
    Save,
    SlowCommands,
    SlowReaders,
    WriteBurst,
)
from lib.endurance.rules import Measure
from lib.endurance.side import REPLY_TIMEOUT_S, Client, Side, is_snapshotting
from lib.resp import Connection, Refused, encode

# Slow commands keep a server busy on purpose, so they have no rate. This and their duration bound them.
SLOW_COMMANDS_MAX = 50_000
BURST_KEYS = 8


def prepare(side: Side, event: Event) -> None:
    """Does what must be done before any event of the round begins."""
    match event:
        case Resync():
            detach_replica(side)
        case SlowCommands():
            with Client(side) as client:
                client.send_all(requests.slow_operands(event), 1)
        case LargeDeletion():
            with Client(side, event.db) as client:
                client.send_all(requests.large_value(event), 1)


def apply(side: Side, event: Event, origin_s: float) -> None:
    """Waits for the event's start, which counts from `origin_s`, and returns when the event is over."""
    if not side.sleep_until(origin_s + event.start_s):
        return
    match event:
        case SlowCommands():
            send_slow_commands(side, event)
        case SlowReaders():
            read_slowly(side, event)
        case Save():
            time_save(side, event, origin_s + EVENTS_END_S)
        case LargeDeletion():
            with Client(side, event.db) as client:
                side.has_evicted_large_value = client.call("EXISTS", requests.LARGE_KEY) == 0
                client.send([requests.large_deletion(event)])
                # SET leaves a string, to which the next round could not add elements.
                if event.command == "SET":
                    client.call("DEL", requests.LARGE_KEY)
        case Resync():
            time_resync(side, event, origin_s + EVENTS_END_S)
        case WriteBurst():
            write_burst(side, event)
        case ClientPause():
            pause_clients(side, event)
        case ReplicaStop():
            stop_replica(side, event)


# ---- Clients.


def read_reply(side: Side, connection: Connection) -> None:
    if isinstance(reply := connection.reply(), Refused):
        side.meter.note_error(str(reply))


def send_slow_commands(side: Side, event: SlowCommands) -> None:
    try:
        with ExitStack() as stack:
            connections = [stack.enter_context(closing(side.primary.connect(REPLY_TIMEOUT_S))) for _ in range(event.clients)]
            keep_busy(side, connections, encode(requests.slow_command(event)), time.monotonic() + event.duration_s)
    except OSError as error:
        side.meter.note_error(f"{event.command}: {error}")
    with Client(side) as client:
        client.call("UNLINK", *requests.OPERAND_KEYS)


def keep_busy(side: Side, connections: list[Connection], request: bytes, end_s: float) -> None:
    """Keeps one request under way on each connection."""
    for connection in connections:
        connection.socket.sendall(request)
    for _ in range(SLOW_COMMANDS_MAX // len(connections)):
        if time.monotonic() > end_s:
            break
        for connection in connections:
            read_reply(side, connection)
            connection.socket.sendall(request)
    for connection in connections:
        read_reply(side, connection)


def read_slowly(side: Side, event: SlowReaders) -> None:
    with Client(side) as client:
        client.call("SET", requests.READ_KEY, requests.value(0, event.value_bytes))
        # Each reader has a thread, since a server may hold one reader back until another has read.
        with ThreadPoolExecutor(event.clients) as readers:
            for reader in [readers.submit(run_slow_reader, side, event) for _ in range(event.clients)]:
                reader.result()
        client.call("DEL", requests.READ_KEY)


def run_slow_reader(side: Side, event: SlowReaders) -> None:
    try:
        with closing(side.primary.connect(REPLY_TIMEOUT_S)) as connection:
            connection.socket.sendall(encode(requests.slow_read(event)) * event.requests)
            side.sleep_until(time.monotonic() + event.delay_s)
            for _ in range(event.requests):
                read_reply(side, connection)
    except OSError as error:
        side.meter.note_error(f"a slow reader: {error}")


def write_burst(side: Side, event: WriteBurst) -> None:
    """The slowdown is the planned rate divided by the rate that the server has taken. An intended one is no figure."""
    keys, content = [f"burst:{number}" for number in range(BURST_KEYS)], requests.value(0, event.value_bytes)
    start_s, written_bytes = time.monotonic(), 0
    with Client(side) as client:
        for numbers in side.batches(event.bytes_per_s / event.value_bytes, start_s + event.duration_s):
            client.send([("SET", keys[number % BURST_KEYS], content) for number in numbers])
            written_bytes += len(numbers) * event.value_bytes
        if written_bytes and not side.plan.slows_writers:
            side.meter.note_peak(Measure("burst_slowdown"), (time.monotonic() - start_s) * event.bytes_per_s / written_bytes)
        client.call("DEL", *keys)


def pause_clients(side: Side, event: ClientPause) -> None:
    with Client(side) as client:
        client.call("CLIENT", "PAUSE", event.duration_ms, event.mode)
    now_s = time.monotonic()
    side.client_pause = Interval(now_s, now_s + event.duration_ms / 1000)


# ---- Saves and replicas.


def time_save(side: Side, event: Save, end_s: float) -> None:
    """A save that has not ended by `end_s` counts with its time so far."""
    with Client(side) as client:
        if not begin_save(client, event, end_s):
            return
        start_s = time.monotonic()
        # The last status of the save's own kind is the only sign of its failure.
        flag, status = (
            ("rdb_bgsave_in_progress", "rdb_last_bgsave_status")
            if event.command == "BGSAVE"
            else ("aof_rewrite_in_progress", "aof_last_bgrewrite_status")
        )
        for _ in side.ticks(end_s):
            if (info := client.info("persistence")).get(flag) == "0":
                if info[status] != "ok":
                    side.meter.note_error(f"{event.command} has failed")
                break
    now_s = time.monotonic()
    side.meter.note_peak(Measure("save_s", event.command), now_s - start_s - side.client_pause.overlap_s(start_s, now_s))


def begin_save(client: Client, event: Save, end_s: float) -> bool:
    """Waits until no other snapshot is under way. Returns false if the save has not begun, as when another was quicker."""
    for _ in client.side.ticks(end_s):
        if not is_snapshotting(client.info("persistence")):
            reply = client.call(event.command, expected_error="ERR")
            if isinstance(reply, Refused) and not any(words in str(reply) for words in ("in progress", "is active")):
                client.side.meter.note_error(str(reply))
            return isinstance(reply, str) and "started" in reply
    return False


def detach_replica(side: Side) -> None:
    """The replica becomes a primary and drops its data, so that it will need a full resync."""
    with Client(side, server=side.replica) as replica:
        for command in (("REPLICAOF", "NO", "ONE"), ("FLUSHALL",)):
            for _ in side.ticks(time.monotonic() + REPLY_TIMEOUT_S):
                if "LOADING" not in str(replica.call(*command, expected_error="LOADING")):
                    break
    # The link may still hold bytes for the replica, and the primary would go on sending until they have passed.
    assert side.link
    side.link.cut()


def time_resync(side: Side, event: Resync, end_s: float) -> None:
    """A resync that has not ended by `end_s` counts with its time so far, and goes on."""
    assert side.link
    side.link.rate = event.link_bytes_per_s
    start_s = time.monotonic()
    with Client(side, server=side.replica) as replica:
        replica.call("REPLICAOF", "127.0.0.1", side.link.port)
        for _ in side.ticks(end_s):
            if replica.info("replication").get("master_link_status") == "up":
                break
    now_s = time.monotonic()
    side.meter.note_peak(Measure("resync_s"), now_s - start_s - side.replica_stop.overlap_s(start_s, now_s))


def stop_replica(side: Side, event: ReplicaStop) -> None:
    now_s = time.monotonic()
    side.replica_stop = Interval(now_s, now_s + event.duration_s)
    side.replica.process.send_signal(signal.SIGSTOP)
    side.sleep_until(side.replica_stop.end_s)
    side.replica.process.send_signal(signal.SIGCONT)
