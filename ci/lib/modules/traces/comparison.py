"""Runs a seed on two programs, and finds the first step in which their traces differ."""

import difflib
import shutil
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path

from lib.cases import FAILURES, Setup
from lib.checks import require
from lib.commands import run
from lib.modules.catalog import HOME, Module, peer_program
from lib.modules.traces.driver import Driver, Program, Step
from lib.modules.traces.known import KNOWN, Pair, allow
from lib.modules.traces.lines import render, walk
from lib.modules.traces.load import run_load

# From this many seeds on, each kind of line and each known difference comes dozens of times.
SEEDS_FOR_COVERAGE = 100
KINDS = """load command called filter event job job_added job_free role link replica flush swapdb loading client config rdb_load rdb_save
aux_load aux_save unlink free copy mem_usage digest timer timer_stopped thread taken wait_reply wait_ready wait_timeout wait_disconnect
wait_free wait_summary shutdown"""


@dataclass(frozen=True)
class Trace:
    steps: list[Step]
    # Why the last step has not ended. It is empty if the whole load has run.
    failure: str


def build_module(setup: Setup) -> Module:
    path, sources = setup.home / "trace.so", sorted(Path(__file__).parent.glob("*.c"))
    run("cc", "-shared", "-fPIC", "-pthread", "-g", "-Wall", "-Werror", "-isystem", HOME / "sources/redis/src", "-o", path, *sources)
    return Module(path)


def redis() -> Program:
    """A replica of Seawall has one connection to its primary."""
    return Program(peer_program(), ("--repl-rdb-channel", "no"))


def seawall(setup: Setup) -> Program:
    """Replicas get only what the module replicates, as in Redis. A release without the parameter does that anyway."""
    probe = setup.start("probe")
    has_parameter = probe.call("CONFIG", "GET", "propagate-module-keys")
    probe.kill()
    return Program(setup.ours, ("--propagate-module-keys", "no") if has_parameter else ())


def trace_of(setup: Setup, program: Program, module: Module, seed: int) -> Trace:
    """Each seed has new servers, so that it can be repeated alone. Their folder stays until the next seed."""
    shutil.rmtree(setup.home, ignore_errors=True)
    with ExitStack() as stack:
        driver = Driver(replace(setup, stack=stack), program, module)
        try:
            run_load(driver, seed)
        except FAILURES as error:
            return Trace(driver.steps, str(error))
    return Trace(driver.steps, "")


def describe(pair: Pair) -> str:
    changes = difflib.ndiff(list(render(pair.theirs)), list(render(pair.ours)))
    return "\n".join(f"    {line}" for line in changes if not line.startswith("?"))


@dataclass
class Comparison:
    # The sentences of the differences that are allowed.
    allowed: Sequence[str]
    kinds: Counter[str] = field(default_factory=Counter)
    # The allowed differences without which some step would have differed.
    needed: set[str] = field(default_factory=set)

    def difference(self, pair: Pair) -> str:
        self.kinds.update(line.kind for line in walk(pair.theirs))
        if not pair.differs():
            return ""
        if (rest := allow(pair, self.allowed)).differs():
            return describe(rest)
        for sentence in set(self.allowed) - self.needed:
            if allow(pair, (other for other in self.allowed if other != sentence)).differs():
                self.needed.add(sentence)
        return ""

    def differences(self, seed: int, theirs: Trace, ours: Trace) -> Iterator[str]:
        require(not theirs.failure, f"seed {seed}, step {len(theirs.steps)} ({theirs.steps[-1].title}) fails in Redis: {theirs.failure}")
        for number, (step, our_step) in enumerate(zip(theirs.steps, ours.steps, strict=False), 1):
            place = f"seed {seed}, step {number} ({step.title})"
            if ours.failure and number == len(ours.steps):
                yield f"{place} fails: {ours.failure}"
            for name, lines in step.traces.items():
                if text := self.difference(Pair(step.title, name == step.replica, lines, our_step.traces.get(name, ()))):
                    yield f"{place}, {name}. Only Redis has the lines with `-`:\n{text}"

    def require_coverage(self) -> None:
        require(not (absent := set(KINDS.split()) - set(self.kinds)), f"the load has caused no line of the kinds {sorted(absent)}")
        require(not (stale := set(self.allowed) - self.needed), f"these known differences were never seen: {sorted(stale)}")


def compare(setup: Setup, program: Program, allowed: Sequence[str], seeds: range, prints_all: bool) -> str:
    """Unless it prints all differences, it ends at the first, and leaves the traces and logs of that seed."""
    module, comparison, found = build_module(setup), Comparison(allowed), 0
    for seed in seeds:
        theirs, ours = trace_of(setup.within("theirs"), redis(), module, seed), trace_of(setup.within("ours"), program, module, seed)
        for difference in comparison.differences(seed, theirs, ours):
            require(prints_all, difference)
            print(difference, flush=True)
            found += 1
    require(not found, f"{found} differences")
    if len(seeds) >= SEEDS_FOR_COVERAGE:
        comparison.require_coverage()
    return f"no difference in {comparison.kinds.total():,} lines of the seeds {seeds[0]}..{seeds[-1]}"


def redis_twice(setup: Setup, seeds: range, prints_all: bool) -> str:
    return compare(setup, redis(), [], seeds, prints_all)


def with_seawall(setup: Setup, seeds: range, prints_all: bool) -> str:
    return compare(setup, seawall(setup), list(KNOWN), seeds, prints_all)
