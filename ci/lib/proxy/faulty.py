"""Versions of libraries with public bugs in their handling of a broken connection. Through a sidecar none breaks."""

from collections.abc import Sequence

from lib.cases import Setup
from lib.checks import expect
from lib.proxy import programs
from lib.proxy.counts import Commands
from lib.proxy.deployment import FAULTS, deploy, fail_over, lose_majority
from lib.proxy.programs import Program
from lib.proxy.queues import Queue, work_through
from lib.proxy.workloads import DATABASE, Counters, Libraries
from lib.waiting import wait_for

JOBS_PER_FAULT = 100
WRITES_PER_FAULT = 200
COUNTERS: Libraries = {
    # It waits for ever at a primary that has stopped.
    "ioredis-4.26.0": lambda: programs.node("counter.cjs", "ioredis@4.26.0"),
    # It fails after a connection that is accepted and closed.
    "ioredis-5.3.0": lambda: programs.node("counter.cjs", "ioredis@5.3.0"),
}
QUEUES: Libraries = {
    # Its worker stops after an error for its blocking read.
    "bullmq-1.34.2": lambda: programs.node("bullmq.cjs", "bullmq@1.34.2"),
    # Its worker stops for ever after an outage of more than 6 s.
    "bullmq-6.1.2": lambda: programs.node("bullmq.cjs", "bullmq@6.1.2", "ioredis@5.11.1"),
    # The subscriber in its worker ends with its connection.
    "rq-1.16.2": lambda: programs.python("rq_jobs.py", "rq==1.16.2", "redis==5.0.8"),
    # It repeats its PSUBSCRIBE wrongly.
    "node-redis-1.0.0": lambda: programs.node("messages.cjs", "@node-redis/client@1.0.0"),
}


def run_queue(setup: Setup, command: Sequence[str], has_haproxy: bool) -> str:
    deployment, faults = deploy(setup, has_haproxy=has_haproxy), [*FAULTS, lose_majority]
    queue = Queue(setup, command, deployment.address)
    work_through(deployment, queue, JOBS_PER_FAULT * len(faults), faults)
    queue.expect_no_complaint()
    return f"each of {queue.sent} jobs ran once through {len(faults)} failovers, one of them with a long outage"


def run_counters(setup: Setup, commands: Commands, has_haproxy: bool) -> str:
    deployment, faults = deploy(setup, has_haproxy=has_haproxy), [*FAULTS, lose_majority]
    counters = Counters(setup, commands, deployment.address, "retry")
    counters.advance()
    for fault in faults:
        fail_over(deployment, fault, counters.advance)
    return f"{len(faults)} failovers, {counters.finish(deployment.group)}"


def run_cli(setup: Setup, has_haproxy: bool) -> str:
    """The redis-cli of Redis 7.0 forgets its database when it reconnects."""
    deployment = deploy(setup, has_haproxy=has_haproxy)
    cli = Program(setup, "redis-cli", ["redis-cli", "-h", deployment.address[0], "-p", deployment.address[1]])
    cli.send([f"select {DATABASE}"])
    count = 0

    def is_answered() -> None:
        wait_for(f"redis-cli has counted to {count}", lambda: str(count) in cli.lines)

    for fault in FAULTS:
        cli.send(["incr count"] * WRITES_PER_FAULT)
        count += WRITES_PER_FAULT
        fail_over(deployment, fault, is_answered)
    expect("the replies", [subject for subject, lines in cli.lines.items() for _ in lines], ["OK", *map(str, range(1, count + 1))])
    expect("the keys in database 0", deployment.group.call("DBSIZE"), 0)
    return f"{count} exact writes in database {DATABASE} through {len(FAULTS)} failovers"
