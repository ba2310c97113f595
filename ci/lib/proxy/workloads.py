"""The load whose every reply is known beforehand, and its verdict.

A counter program runs each workload on a connection of its own, logged in as `app`, in database 5 and with a name. For each
step it prints the workload and the replies, or `error` and the error. At the end of its input each writer prints `done`.
With `once` it neither retries nor reconnects. With `retry` it does both.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing

from lib.checks import expect, require
from lib.group_clients.libraries import IOREDIS, REDIS_PY
from lib.proxy import programs
from lib.proxy.programs import Program
from lib.topologies.group import Group
from lib.topologies.site import Site
from lib.waiting import POLL_S, wait_for

DATABASE = 5
# The workloads that count in a key, and what each of their steps adds.
INCREMENTS = {"incr": 1, "pipeline": 2, "transaction": 2, "script": 1}
# Each reader gets the numbers of its writer.
WRITER_OF = {"pop": "push", "subscribe": "publish"}
WRITERS = (*INCREMENTS, "session", *WRITER_OF.values())
WORKLOADS = (*WRITERS, *WRITER_OF)
PROGRESS_TIMEOUT_S = 60
# By the library's name, a function that installs it and returns the command of its counter program.
Libraries = Mapping[str, Callable[[], list[str]]]
LIBRARIES: Libraries = {
    "redis-py": lambda: programs.python("counter.py", f"redis=={REDIS_PY}"),
    "ioredis": lambda: programs.node("counter.cjs", f"ioredis@{IOREDIS}"),
    "go-redis": programs.go_redis,
}


def expected(library: str, workload: str, step: int) -> str:
    """The replies of a single server. Steps count from 1."""
    last = 2 * step
    special = {"pipeline": f"{last - 2} {last - 1} {last - 1} {last} {last}", "transaction": f"{last - 1} {last}", "session": f"app {library}"}
    return special.get(workload, str(step))


class Counter(Program):
    def steps(self, workload: str) -> list[str]:
        return [line for line in self.lines[workload] if line != "done" and not line.startswith("error")]

    def errors(self) -> list[str]:
        return [f"{self.name}, {workload}: {line}" for workload in WORKLOADS for line in self.lines[workload] if line.startswith("error")]

    def is_done(self, workload: str) -> bool:
        return self.lines[workload][-1:] == ["done"]


class Counters:
    """The counter programs of several libraries, which run at the same time."""

    def __init__(self, site: Site, commands: Mapping[str, Sequence[str]], address: tuple[str, int], mode: str = "once") -> None:
        self.programs = [Counter(site, name, [*command, name, *address, mode]) for name, command in commands.items()]
        # How many lines of each workload are checked already.
        self.checked = {(program, workload): 0 for program in self.programs for workload in WORKLOADS}

    def check_replies(self) -> None:
        for (program, workload), first in self.checked.items():
            program.expect_alive()
            lines = [line for line in program.lines[workload][first:] if line != "done"]
            for step, line in enumerate(lines, first + 1):
                expect(f"{program.name}, {workload}, step {step}", line, expected(program.name, workload, step))
            self.checked[program, workload] += len(lines)

    def advance(self, steps: int = 5) -> None:
        """Waits until each workload has made more steps, all with the right replies."""
        self.check_replies()
        goals = {key: checked + steps for key, checked in self.checked.items()}

        def is_reached() -> bool | str:
            self.check_replies()
            return ", ".join(f"{it.name} {workload}" for (it, workload), goal in goals.items() if self.checked[it, workload] < goal) or True

        wait_for("each workload makes progress", is_reached, PROGRESS_TIMEOUT_S, POLL_S)

    def advance_anyhow(self, steps: int = 5) -> None:
        """Waits only until each library counts again, whatever its replies are."""
        goals = {program: len(program.steps("incr")) + steps for program in self.programs}
        wait_for("each library counts", lambda: all(len(it.steps("incr")) >= goal for it, goal in goals.items()), PROGRESS_TIMEOUT_S, POLL_S)

    def stop_writers(self) -> None:
        for program in self.programs:
            program.end_input()
        wait_for("the writers end", lambda: all(it.is_done(name) for it in self.programs for name in WRITERS), PROGRESS_TIMEOUT_S, POLL_S)

    def surplus(self, group: Group) -> dict[str, int]:
        """For each key, by how much its count exceeds the writes that the client knows of. It is read at the data port."""
        with closing(group.primary().connect()) as primary:
            primary.call("SELECT", DATABASE)
            known = {f"{it.name}:{name}": each * len(it.steps(name)) for it in self.programs for name, each in INCREMENTS.items()}
            return {key: int(primary.call("GET", key) or 0) - count for key, count in known.items()}

    def unread(self) -> dict[str, int]:
        """For each reader that is not level with its writer, the number of items that it lacks."""
        pairs = ((it, reader, writer) for it in self.programs for reader, writer in WRITER_OF.items())
        lacking = {f"{it.name} {reader}": len(it.steps(writer)) - len(it.steps(reader)) for it, reader, writer in pairs}
        return {name: count for name, count in lacking.items() if count}

    def finish(self, group: Group) -> str:
        """Ends the load, and requires that everything has happened exactly once. Returns a line for the report."""
        self.advance()
        self.stop_writers()
        wait_for("the readers have all items", lambda: not self.unread() or str(self.unread()), pause=POLL_S)
        self.check_replies()
        surplus = self.surplus(group)
        require(not any(surplus.values()), f"counts are not exact: {surplus}")
        expect("the keys in database 0", group.call("DBSIZE"), 0)
        for program in self.programs:
            expect(f"the standard error of {program.name}", program.complaints(), "")
        return f"{sum(self.checked.values())} steps of {len(self.checked)} connections with exact replies"
