"""Job queues through failovers: each job must run exactly once, and no library may complain.

A queue's program is a producer or a worker. The producer reads numbers, adds a job for each, and prints `accepted NUMBER`.
The worker prints `done NUMBER` whenever it runs a job, so the record of runs is not in the server under test.
"""

import itertools
from collections import Counter
from collections.abc import Sequence

from lib.cases import Setup
from lib.checks import expect, require
from lib.group_clients.libraries import IOREDIS, REDIS_PY
from lib.proxy import programs
from lib.proxy.deployment import FAULTS, Deployment, Fault, deploy, fail_over
from lib.proxy.programs import SOURCES, Program
from lib.proxy.workloads import Libraries
from lib.waiting import POLL_S, wait_for

FAILOVERS = 10
# The number of jobs is a multiple of this, because Celery's producer waits for 50 results at a time.
JOBS_STEP = 50 * FAILOVERS
QUEUES: Libraries = {
    "celery": lambda: programs.python("celery_jobs.py", "celery[redis]==5.7.0", f"redis=={REDIS_PY}"),
    "bullmq": lambda: programs.node("bullmq.cjs", "bullmq@6.9.0", f"ioredis@{IOREDIS}"),
    "sidekiq": lambda: ["ruby", str(SOURCES / "sidekiq_jobs.rb")],
}


class Queue:
    def __init__(self, setup: Setup, command: Sequence[str], address: tuple[str, int]) -> None:
        self.worker = Program(setup, "worker", [*command, "work", *address])
        self.producer = Program(setup, "producer", [*command, "produce", *address])
        self.sent = 0

    def add(self, count: int) -> None:
        self.producer.send(range(self.sent + 1, self.sent + count + 1))
        self.sent += count

    def progress(self) -> tuple[int, int]:
        """The numbers of jobs that are accepted, and that are done."""
        self.worker.expect_alive()
        self.producer.expect_alive()
        return len(self.producer.lines["accepted"]), len(set(self.worker.lines["done"]))

    def wait_for_more(self, seen: tuple[int, int]) -> None:
        what = f"the queue continues after {seen[0]} of {self.sent} jobs are accepted, and {seen[1]} done"
        wait_for(what, lambda: self.progress() != seen, pause=POLL_S / 10)

    def wait_until(self, accepted: int, done: int) -> None:
        """Only a queue that stands still fails, since a job's time depends on the disk."""
        while (seen := self.progress())[0] < accepted or seen[1] < done:
            self.wait_for_more(seen)

    def drain(self) -> None:
        self.wait_until(self.sent, self.sent)

    def expect_each_once(self) -> None:
        runs = Counter(map(int, self.worker.lines["done"]))
        wrong = {number: runs[number] for number in range(1, self.sent + 1) if runs[number] != 1}
        require(not wrong, f"{len(wrong)} jobs did not run once. The runs of some, by their number: {str(wrong)[:200]}")

    def expect_no_complaint(self) -> None:
        for program in (self.producer, self.worker):
            expect(f"the standard error of the {program.name}", program.complaints(), "")


def work_through(deployment: Deployment, queue: Queue, jobs: int, faults: Sequence[Fault]) -> None:
    """Each fault has a batch of jobs. It strikes when the worker has begun the batch, and just after the second half was handed in."""
    half = jobs // len(faults) // 2
    for fault in faults:
        queue.add(half)
        queue.wait_until(0, queue.sent - half + half // 5)
        queue.add(half)
        fail_over(deployment, fault, queue.drain)
    # A job that was queued twice runs before these.
    queue.add(JOBS_STEP // FAILOVERS)
    queue.drain()
    queue.expect_each_once()


def run_jobs(setup: Setup, command: Sequence[str], jobs: int) -> str:
    deployment = deploy(setup)
    queue = Queue(setup, command, deployment.address)
    work_through(deployment, queue, jobs, list(itertools.islice(itertools.cycle(FAULTS), FAILOVERS)))
    queue.expect_no_complaint()
    deployment.sidecar.expect_resumed()
    return f"each of {queue.sent} jobs ran once through {FAILOVERS} failovers, without a warning or a closed connection"
