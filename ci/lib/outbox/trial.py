"""The program under `ci/jepsen --beside`: it writes, kills a worker, crashes PostgreSQL, and saves what differs."""

import json
import random
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from typing import Any

from lib.outbox.nodes import call
from lib.outbox.page import FEED, RULES, Data, Postgres, is_drained, running_postgres
from lib.outbox.results import RESULTS_FILE, Result
from lib.outbox.workers import Worker, without_markers
from lib.outbox.workload import (
    ROUNDS,
    Workload,
    create_old_keys,
    key,
    kind_of,
    read_keys,
    set_ttls,
)
from lib.waiting import Failed, wait_for

KILLS, CRASHES = 15, 3


def with_feed(postgres: Postgres, seed: int) -> list[Result]:
    create_old_keys()
    call("CONFIG", "SET", "change-feed", RULES)
    worker = Worker("feed", ["worker.py"], postgres)
    drained_entries()
    check_equal(worker)
    set_ttls()
    entries, before = stable_state(worker)
    workload = work(worker, seed)
    entries = drained_entries() - entries
    return [compare(worker, workload, before, entries)]


def with_notifications(postgres: Postgres, seed: int) -> list[Result]:
    workers = [Worker(name, ["-m", "lib.outbox.subscriber"], postgres) for name in ("subscriber", "steady_subscriber")]
    await_markers(workers)
    create_old_keys()
    await_markers(workers)
    for worker in workers:
        check_equal(worker)
    before = workers[0].rows()
    set_ttls()
    await_markers(workers)
    workload = work(workers[0], seed)
    await_markers(workers)
    return [compare(worker, workload, before, None) for worker in workers]


def await_markers(workers: list[Worker]) -> None:
    for worker in workers:
        worker.await_marker()


def check_equal(worker: Worker) -> None:
    if wrong := differing(worker.rows(), without_markers(read_keys())):
        raise Failed(f"{len(wrong)} rows of {worker.name} are wrong before any fault")


def drained_entries() -> int:
    """Waits until the worker has acknowledged all entries, and returns how many the feed has ever had."""
    groups: list[Any] = []

    def has_caught_up() -> bool:
        groups[:] = call("XINFO", "GROUPS", FEED)
        return is_drained(groups)

    wait_for("the worker catches up", has_caught_up, 60, 0.1)
    return int(groups[0][groups[0].index(b"entries-read") + 1])


def stable_state(worker: Worker) -> tuple[int, Data]:
    """The count of entries, and the rows after exactly these. On a slow machine, keys may be expiring already."""
    while True:
        entries, rows = drained_entries(), worker.rows()
        if drained_entries() == entries:
            return entries, rows


def work(victim: Worker, seed: int) -> Workload:
    """Lets the faults begin, and returns when the deployment has healed and no key will change any more."""
    workload, healed, chance = Workload(), threading.Event(), random.Random(seed)
    print("ready", flush=True)
    with ThreadPoolExecutor() as pool:
        jobs = [
            pool.submit(workload.run, healed),
            pool.submit(repeat, victim.kill_and_restart, [chance.uniform(2, 8) for _ in range(KILLS)], healed),
            pool.submit(repeat, victim.postgres.crash, [chance.uniform(20, 32) for _ in range(CRASHES)], healed),
        ]
        sys.stdin.read()
        healed.set()
    for job in jobs:
        job.result()
    wait_for("all TTLs have ended", lambda: call("EXISTS", *(key("expired", number) for number in ROUNDS)) == 0, pause=1)
    return workload


def repeat(fault: Callable[[], None], pauses: list[float], healed: threading.Event) -> None:
    for pause in pauses:
        if not healed.wait(pause):
            fault()


def differing(one: Data, other: Data) -> set[bytes]:
    return {name for name, _ in one.items() ^ other.items()}


def compare(worker: Worker, workload: Workload, before: Data, entries: int | None) -> Result:
    after = without_markers(read_keys())
    changed, wrong = differing(before, after), differing(worker.rows(), after)
    Path(f"{worker.name}-wrong.txt").write_text("".join(f"{name!r}\n" for name in sorted(wrong)))
    return Result(
        worker=worker.name,
        failovers=len(workload.primaries[1:]),
        kills=worker.kills,
        crashes=worker.postgres.recoveries(),
        kinds=sorted({kind_of(name) for name in changed}),
        changed=len(changed),
        entries=entries,
        missed=len(wrong & changed),
        only_in_table=len(wrong - changed),
        lost=len(workload.acknowledged - changed),
    )


def main() -> None:
    trial = {"feed": with_feed, "notifications": with_notifications}[sys.argv[1]]
    with running_postgres(Path.cwd()) as postgres:
        results = trial(postgres, int(sys.argv[2]))
    Path(RESULTS_FILE).write_text(json.dumps([asdict(result) for result in results]))


if __name__ == "__main__":
    main()
