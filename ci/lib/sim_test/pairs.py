"""Public bugs of client libraries. Under the default faults, a service must fail with the faulty version and pass with the mended one."""

import shlex
import shutil
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lib.checks import require
from lib.installers import node_with, python_with
from lib.sim_test import samples
from lib.sim_test.simulator import Report, Simulator, note

HOME = samples.HOME / "pairs"
SOURCES = samples.SOURCES / "pairs"
PEERS = Path.home() / ".cache/seawall-peers/bin"
MIN_SHARE = 4 / 5
# The services mostly sleep, so each job of --jobs runs several cases at a time.
RUNS_PER_JOB = 2


@dataclass(frozen=True)
class Pair:
    # The public report of the bug.
    report: str
    service: str
    topology: str
    # A version is a list of packages with spaces between them. For a shell script it is the program that the script calls.
    faulty: str
    mended: str
    # Why the simulator does not tell the two apart, if it does not.
    reason: str = ""


PAIRS = {
    # It waits for ever at a primary that has fallen silent.
    "ioredis-sentinel": Pair("redis/ioredis#1314", "sessions.cjs", "sentinel", "ioredis@4.26.0", "ioredis@4.27.0"),
    # It forgets a waiting command if the next connection is accepted and closed.
    "ioredis-resend": Pair("redis/ioredis#1718", "list.cjs", "single", "ioredis@5.3.0", "ioredis@5.3.1"),
    # Without its ready check, it stops reconnecting if a connection is closed during the handshake.
    "ioredis-handshake": Pair("redis/ioredis#2099", "cache.cjs", "single", "ioredis@5.11.1", "ioredis@6.0.0"),
    # After a reconnect it sends PSUBSCRIBE without a pattern.
    "node-redis-subscribe": Pair("redis/node-redis#1764", "news.cjs", "single", "@node-redis/client@1.0.0", "@node-redis/client@1.0.1"),
    # After a reconnect it subscribes to channels of different slots in one command.
    # Version 5.9.0 mends that, but does not leave a primary that stays down.
    "node-redis-sharded": Pair("redis/node-redis#2902", "rooms.cjs", "cluster", "@redis/client@5.8.3", "@redis/client@6.4.0"),
    # Its worker stops after an error for its blocking read.
    # Version 1.40.0 mends that, but with its ioredis it does not survive a connection that is accepted and closed.
    "bullmq-unblocked": Pair(
        "taskforcesh/bullmq#648", "mails.cjs", "single", "bullmq@1.34.2 ioredis@4.31.0", "bullmq@1.91.1 ioredis@5.11.1"
    ),
    # Its worker stops after an outage of more than 6 s.
    "bullmq-outage": Pair("taskforcesh/bullmq#4585", "mails.cjs", "single", "bullmq@6.1.2 ioredis@5.11.1", "bullmq@6.3.3 ioredis@5.11.1"),
    # Its pipelines keep trying a dead primary.
    "redis-py-pipeline": Pair("redis/redis-py#2224", "prices.py", "cluster", "redis==4.3.4", "redis==4.4.0"),
    # The reply to a cancelled request goes to the next request.
    "redis-py-asyncio": Pair("redis/redis-py#2624", "profiles.py", "single", "redis==4.5.1", "redis==4.5.5"),
    # The subscriber in its worker ends with its connection.
    "rq": Pair("rq/rq#1836", "reports.py", "single", "rq==1.16.2 redis==5.0.8", "rq==2.0.0 redis==5.0.8"),
    # Its worker reconnects, but takes no more tasks.
    "celery": Pair(
        "celery/celery#8091",
        "invoices.py",
        "single",
        "celery==5.4.0 kombu==5.3.7 redis==5.0.8",
        "celery==5.4.0 kombu==5.4.0 redis==5.0.8",
        reason="The bug needs a garbage collection at the right moment, so it occurs only in some outages.",
    ),
    # The redis-cli of Redis 7.0 forgets its database when it reconnects.
    "redis-cli": Pair("redis/redis#13411", "readings.sh", "single", "redis-cli", "redis88-cli"),
}


def command(service: str, version: str) -> list[str]:
    """Installs the version, and returns the command that runs the service with it."""
    source = SOURCES / service
    home = HOME / "".join(letter if letter.isalnum() else "-" for letter in version)
    if source.suffix == ".py":
        return [str(python_with(home, *version.split())), str(source)]
    if source.suffix == ".cjs":
        return ["env", f"NODE_PATH={node_with(home, *version.split()) / 'node_modules'}", "node", str(source)]
    program = shutil.which(version) or shutil.which(version, path=PEERS)
    require(program, f"{version} is not installed: see ci/install")
    return ["sh", str(source), str(program)]


def pairs(sim: Simulator) -> None:
    chosen = {name: PAIRS[name] for name in sim.selected(PAIRS)}
    # Everything is installed first, because an installation would make the runs beside it lag.
    commands = {name: [command(pair.service, version) for version in (pair.faulty, pair.mended)] for name, pair in chosen.items()}
    with ThreadPoolExecutor(sim.jobs) as pool:
        runs = {name: [pool.submit(run, sim, pair, words) for words in commands[name]] for name, pair in chosen.items()}
        told_apart = sum(judge(sim, name, faulty.result(), mended.result()) for name, (faulty, mended) in runs.items())
    text = f"{told_apart} of {len(chosen)} pairs are told apart"
    note(text)
    require(sim.only or told_apart >= MIN_SHARE * len(chosen), f"only {text}")


def run(sim: Simulator, pair: Pair, words: Sequence[str]) -> Report:
    # The file of settings must come before all options.
    line = (sim.program, "test", SOURCES / "settings.txt", "--topology", pair.topology, "--jobs", RUNS_PER_JOB, "--", *words)
    return sim.run_line(shlex.join(map(str, line)))


def judge(sim: Simulator, name: str, faulty: Report, mended: Report) -> bool:
    """Prints the result of a pair, and returns whether it is told apart."""
    pair = PAIRS[name]
    is_told_apart = (faulty.status, mended.status) == (1, 0)
    text = f"{name} ({pair.report}): faulty {outcome(faulty)}, mended {outcome(mended)}"
    if pair.reason and not is_told_apart:
        note(f"{text}. {pair.reason}")
    else:
        sim.expect(is_told_apart, text, mended if mended.status else faulty)
    return is_told_apart


def outcome(report: Report) -> str:
    cases = dict.fromkeys(finding.case for finding in report.findings())
    return f"{report.status} ({', '.join(cases)})" if cases else str(report.status)
