"""BullMQ and rq with their default settings: jobs are added in two regions during a cut, and a worker in one runs each once."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from lib.cases import Setup
from lib.checks import expect
from lib.proxy import programs
from lib.proxy.programs import Program
from lib.proxy.queues import QUEUES
from lib.regions.mesh import TWO, Mesh
from lib.regions.servers import SMALL_BACKLOG, TIMEOUT_S, send_text
from lib.waiting import POLL_S, wait_for

JOBS_BEFORE, JOBS_IN_CUT, JOBS_AFTER = 20, 200, 20


@dataclass(frozen=True)
class Library:
    # Installs the library, and returns the command of a producer or a worker. It does so once, while there is a network.
    command: Callable[[], list[str]]
    # These commands count the jobs that are finished, waiting, running and failed.
    counts: str


LIBRARIES = {
    "bullmq": Library(QUEUES["bullmq"], "ZCARD bull:jobs:completed; LLEN bull:jobs:wait; LLEN bull:jobs:active; ZCARD bull:jobs:failed"),
    "rq": Library(
        lambda: programs.python("rq_jobs.py", "rq==2.12.0", "redis==8.1.0"),
        "ZCARD rq:finished:default; LLEN rq:queue:default; ZCARD rq:wip:default; ZCARD rq:failed:default",
    ),
}


def install() -> None:
    """Must run before the process leaves the machine's network."""
    for library in LIBRARIES.values():
        library.command()


class Jobs:
    """A producer in each region, and a worker in `eu`. Each job has a number of its own."""

    def __init__(self, setup: Setup, mesh: Mesh, command: Sequence[str]) -> None:
        self.worker = Program(setup, "worker", [*command, "work", "127.0.0.1", mesh.eu.port])
        self.producers = [Program(setup, f"producer-{it.name}", [*command, "produce", "127.0.0.1", it.port]) for it in (mesh.eu, mesh.us)]
        self.added = 0

    def add_in_each_region(self, count: int) -> None:
        for producer in self.producers:
            producer.send(range(self.added, self.added + count))
            self.added += count
        self.wait_for("all jobs are accepted", lambda: sum(len(it.lines["accepted"]) for it in self.producers), self.added)

    def wait_until_done(self, jobs: int) -> None:
        self.wait_for("the worker has run the jobs", lambda: len(set(self.worker.lines["done"])), jobs)

    def wait_for(self, what: str, count: Callable[[], int], goal: int) -> None:
        def is_reached() -> bool | str:
            self.expect_no_complaint()
            return count() >= goal or f"{count()} of {goal}"

        wait_for(what, is_reached, TIMEOUT_S, POLL_S)

    def expect_no_complaint(self) -> None:
        for program in (self.worker, *self.producers):
            program.expect_alive()
            expect(f"the standard error of the {program.name}", program.complaints(), "")

    def expect_each_once(self) -> None:
        runs = Counter(map(int, self.worker.lines["done"]))
        expect("the runs of the jobs that did not run once", {it: runs[it] for it in range(self.added) if runs[it] != 1}, {})


def expect_all_finished(mesh: Mesh, library: Library, jobs: int) -> None:
    def are_finished() -> bool | str:
        counts = [send_text(server, library.counts) for server in (mesh.eu, mesh.us)]
        return counts == [[jobs, 0, 0, 0]] * 2 or f"finished, waiting, running and failed, in each region: {counts}"

    wait_for(f"both regions have {jobs} finished jobs and no others", are_finished, pause=POLL_S)


def run_jobs(setup: Setup, library: Library, needs_merge: bool) -> str:
    mesh = Mesh(setup, TWO, *(SMALL_BACKLOG if needs_merge else ()))
    jobs = Jobs(setup, mesh, library.command())
    jobs.add_in_each_region(JOBS_BEFORE)
    jobs.wait_until_done(jobs.added)
    expect_all_finished(mesh, library, jobs.added)
    with mesh.cut_off("us"):
        merges = mesh.merges()
        jobs.add_in_each_region(JOBS_IN_CUT)
        jobs.wait_until_done(jobs.added - JOBS_IN_CUT)
    expect("whether the regions have merged", mesh.merges() > merges, needs_merge)
    jobs.wait_until_done(jobs.added)
    # A job that was queued twice runs before these.
    jobs.add_in_each_region(JOBS_AFTER)
    jobs.wait_until_done(jobs.added)
    expect_all_finished(mesh, library, jobs.added)
    jobs.expect_each_once()
    jobs.expect_no_complaint()
    return f"each of {jobs.added} jobs ran once, of which {JOBS_IN_CUT} were added in each region during the cut"
