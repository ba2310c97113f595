"""Runs GLIDE's scripts without keys, its list of functions and its cluster scan during one step.

GLIDE sends the first two to any node. Its scan relies on `cluster_my_epoch` to notice that slots have moved. Some scans run
again and again. Others stop at different places before the step, and go on after it.

The program prints `ready`, and then a line for each outcome: `scan` or `call` for a right one, `error` or `wrong`.
"""

import subprocess
from pathlib import Path

from lib.cluster_clients.cluster import FIRST_DATA, TIMEOUT_S
from lib.group_clients.libraries import Library
from lib.topologies.strong_cluster import StrongCluster
from lib.waiting import POLL_S, wait_for


class Keyless:
    def __init__(self, cluster: StrongCluster, glide: Library, step_number: int) -> None:
        python, writer = glide.command
        ports = [str(it.port) for it in cluster.shards[0].servers]
        words = [python, "-B", str(Path(writer).with_name("glide_keyless.py")), str(len(FIRST_DATA)), *ports]
        self.log = cluster.site.home / f"glide-keyless-{step_number}.log"
        with self.log.open("a") as log, self.log.with_suffix(".stderr").open("a") as errors:
            self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=log, stderr=errors)
        cluster.site.stack.callback(self.process.kill)
        wait_for("GLIDE has begun its scans", lambda: self.lines("ready") or self.process.poll() is not None, TIMEOUT_S, POLL_S)

    def lines(self, kind: str) -> list[str]:
        parts = (line.partition(" ") for line in self.log.read_text().splitlines())
        return [text for first, _, text in parts if first == kind]

    def finish(self, has_kill: bool) -> list[str]:
        """Returns each different failure. A kill excuses errors, but no wrong result."""
        self.process.communicate(timeout=TIMEOUT_S)
        failures = self.lines("wrong") + ([] if has_kill else self.lines("error"))
        if self.process.returncode:
            failures.append(f"the program has ended with {self.process.returncode}")
        return [f"{self.log.name}: {it}" for it in dict.fromkeys(failures)]
