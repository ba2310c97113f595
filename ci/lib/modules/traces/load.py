"""The load of one seed: episodes on a single server, then with a replica, and then after the replica's promotion."""

import time
from collections.abc import Callable

from lib.modules.traces import blocking
from lib.modules.traces.driver import Driver, Node, poll, title_of
from lib.modules.traces.writes import (
    NEW_VALUES,
    ON_DATABASES,
    Writes,
    script,
    transaction,
)
from lib.resp import encode

Episode = Callable[[Driver, Writes], None]


def write(driver: Driver, writes: Writes) -> None:
    driver.pipeline(*writes.batch())


def select(driver: Driver, writes: Writes) -> None:
    driver.db = writes.rng.randrange(2)
    driver.pipeline(["SELECT", driver.db])


def change_databases(driver: Driver, writes: Writes) -> None:
    request = writes.one_of(ON_DATABASES)
    driver.pipeline(*writes.rng.choice([[request], [request], transaction(request, writes.single()), [script(request, writes.single())]]))


def dump_and_restore(driver: Driver, writes: Writes) -> None:
    driver.pipeline(writes.one_of([*NEW_VALUES, "SET K N"], "c"))
    request = writes.one_of(["RESTORE K 0 PAYLOAD", "RESTORE K 0 PAYLOAD REPLACE", "RESTORE K 100000 PAYLOAD REPLACE", "RESTORE K 1 PAYLOAD REPLACE ABSTTL"])
    with driver.step(f"DUMP c; {title_of([request])}"):
        payload = driver.primary.writer.call("DUMP", "c")
        driver.send([payload if word == "PAYLOAD" else word for word in request])


def inspect(driver: Driver, writes: Writes) -> None:
    """The replies are each server's own."""
    request = writes.one_of(["MEMORY USAGE K", "MEMORY USAGE K SAMPLES 3", "DEBUG DIGEST-VALUE K", "DEBUG DIGEST"])
    with driver.step(title_of([request])):
        driver.primary.writer.call(*request)


def let_expire(driver: Driver, writes: Writes, key: str) -> None:
    """Afterwards the key has expired and is still there. The servers have the clock of this process."""
    driver.pipeline(writes.one_of([*NEW_VALUES, "SET K N"], key))
    driver.pipeline(["PEXPIRE", key, 2])
    expired_at = time.time() + 0.004
    poll("the key has expired", lambda: time.time() > expired_at)


def expire_on_access(driver: Driver, writes: Writes) -> None:
    """Calls and stores differ by design here, and in a batch that would change all later lines. So they are tried alone."""
    let_expire(driver, writes, key := writes.key())
    batch = writes.batch(key)
    while "TRACE.CALL" in title_of(batch) or "STORE" in title_of(batch):
        batch = writes.batch(key)
    driver.pipeline(*batch, ["EXISTS", key])


def expire_in_call_or_store(driver: Driver, writes: Writes) -> None:
    let_expire(driver, writes, "b")
    driver.pipeline(writes.one_of(["TRACE.CALL GET b", "TRACE.CALL TRACE.READ b", "SUNIONSTORE b missing"]))


def expire_within_batch(driver: Driver, writes: Writes) -> None:
    """Time stands still in a transaction or script, so its callbacks still find the key."""
    key = writes.key()
    patterns = ["TRACE.WRITE K new N", "TRACE.SLEEP 3", "PEXPIRE K 1", "TRACE.READ K", "TRACE.CALL PEXPIRE K 1", "PERSIST K"]
    requests = [writes.one_of([pattern], key) for pattern in patterns]
    driver.pipeline(*writes.rng.choice([transaction(*requests), [script(*requests)]]))


def expire_in_background(driver: Driver, writes: Writes) -> None:
    let_expire(driver, writes, key := writes.key())
    server = driver.primary
    with driver.step(f"the server finds that {key} has expired"):
        before = server.count("stats", "expired_keys")
        driver.send(["DEBUG", "SET-ACTIVE-EXPIRE", 1])
        poll("the key is deleted", lambda: server.count("stats", "expired_keys") > before)
        driver.send(["DEBUG", "SET-ACTIVE-EXPIRE", 0])


def run_timers(driver: Driver, writes: Writes) -> None:
    driver.pipeline(writes.one_of(["TRACE.TIMERS K", "TRACE.TIMERS K L"]))


def configure(driver: Driver, writes: Writes) -> None:
    lazy = [f"CONFIG SET lazyfree-lazy-{name} {value}" for name in ("user-del", "server-del", "expire") for value in ("yes", "no")]
    driver.pipeline(writes.one_of([*lazy, "CONFIG SET slowlog-max-len N maxmemory-samples 5", "CONFIG SET hash-max-ziplist-entries 100"]))


def reload(driver: Driver, _: Writes) -> None:
    driver.pipeline(["DEBUG", "RELOAD"])


WEIGHTS: dict[Episode, float] = {
    write: 20,
    select: 2,
    change_databases: 2,
    dump_and_restore: 2,
    inspect: 2,
    expire_on_access: 2,
    expire_in_call_or_store: 0.7,
    expire_within_batch: 0.3,
    expire_in_background: 0.5,
    run_timers: 1,
    configure: 1,
    reload: 0.5,
    blocking.wait_in_queue: 2,
    blocking.time_out: 1,
    blocking.race_with_timeouts: 0.3,
    blocking.wait_for_thread: 1,
    blocking.wait_for_keys: 1.5,
    blocking.wait_through_change_of_databases: 0.5,
    blocking.may_not_block: 0.5,
}


def run_episodes(driver: Driver, writes: Writes, count: int) -> None:
    for episode in writes.rng.choices(list(WEIGHTS), list(WEIGHTS.values()), k=count):
        episode(driver, writes)


def restart(driver: Driver) -> None:
    node = driver.primary
    with driver.step("SHUTDOWN SAVE, and a start from the file"):
        node.writer.socket.sendall(encode(["SHUTDOWN", "SAVE"]))
        poll("the server has ended", lambda: not node.server.alive())
        node.server.start()
        node.prepare()
        driver.send(["SELECT", driver.db])


def wait_for_link(primary: Node, replica: Node) -> None:
    poll("the link is up", lambda: replica.server.fields("replication")["master_link_status"] == "up")
    poll("the replica is online", lambda: "state=online" in primary.server.fields("replication").get("slave0", ""))


def follow(driver: Driver) -> None:
    primary, replica = driver.nodes
    with driver.step(f"{replica.server.name} becomes a replica"):
        driver.send(["REPLICAOF", "127.0.0.1", primary.server.port], client=replica.writer)
        wait_for_link(primary, replica)
        driver.has_replica = True


def add_replica(driver: Driver, writes: Writes) -> None:
    """The full resync has a value to flush."""
    with driver.step("a second server starts and gets a value"):
        driver.send(writes.one_of(NEW_VALUES), client=driver.start_node("second").writer)
    follow(driver)


def break_link(driver: Driver) -> None:
    primary, replica = driver.nodes
    with driver.step("the primary closes the link, and the replica makes a partial resync"):
        before = primary.count("stats", "sync_partial_ok")
        driver.send(["CLIENT", "KILL", "TYPE", "replica"])
        poll("the replica is back", lambda: primary.count("stats", "sync_partial_ok") > before)
        wait_for_link(primary, replica)


def promote(driver: Driver) -> None:
    former, replica = driver.nodes
    with driver.step("the replica is promoted"):
        driver.has_replica = False
        driver.nodes.reverse()
        driver.send(["REPLICAOF", "NO", "ONE"], ["SELECT", driver.db], client=replica.writer)
        poll("the former primary has no replica", lambda: former.count("replication", "connected_slaves") == 0)


def run_load(driver: Driver, seed: int) -> None:
    writes = Writes(seed)
    with driver.step("the server starts"):
        driver.start_node("first")
    run_episodes(driver, writes, 20)
    if writes.rng.random() < 0.3:
        restart(driver)
    add_replica(driver, writes)
    run_episodes(driver, writes, 10)
    if writes.rng.random() < 0.3:
        break_link(driver)
    promote(driver)
    if writes.rng.random() < 0.5:
        follow(driver)
    run_episodes(driver, writes, 5)
