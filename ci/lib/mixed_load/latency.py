"""Latency at a fixed rate, while the primary saves and then gives its replica a full resync.

No process is pinned, so the primary can save on another core. The load and the replica would have machines of their own.
Here the load has a real-time priority if that is allowed, and the replica has the lowest priority.
"""

import os
import statistics
import subprocess
import time
from collections.abc import Mapping
from contextlib import ExitStack

from lib.mixed_load import generator
from lib.mixed_load.deployment import PATIENCE_S, Deployment, deployed
from lib.waiting import Failed, wait_for

SECONDS = 12
LEAST_SECONDS = 3
REAL_TIME = ["chrt", "--fifo", "1"]
# INFO is part of the load, so it is asked for rarely.
POLL_S = 0.1


def measure(commands: Mapping[str, str], scale: float, rate: int, rounds: int) -> dict[str, dict[str, float]]:
    """For each server, the median of each figure."""
    seconds = max(SECONDS * scale, LEAST_SECONDS)
    with ExitStack() as stack:
        deployments = {name: stack.enter_context(deployed(name, command, scale)) for name, command in commands.items()}
        for deployment in deployments.values():
            lower_priority(deployment.replica.process.pid)
        runs = [{name: one_round(each, rate, seconds, seed) for name, each in deployments.items()} for seed in range(1, rounds + 1)]
    return {name: {field: statistics.median(run[name][field] for run in runs) for field in runs[0][name]} for name in commands}


def lower_priority(pid: int) -> None:
    """If the kernel schedules sessions as groups, the group's priority is the one that counts."""
    for thread in os.listdir(f"/proc/{pid}/task"):
        os.setpriority(os.PRIO_PROCESS, int(thread), 19)
    if os.path.exists(group := f"/proc/{pid}/autogroup"):
        # Without root, the kernel takes ten such writes a second.
        time.sleep(0.1)
        with open(group, "w") as file:
            file.write("19")


def one_round(deployment: Deployment, rate: int, seconds: float, seed: int) -> dict[str, float]:
    may_be_real_time = subprocess.run([*REAL_TIME, "true"], capture_output=True, check=False).returncode == 0
    prefix, primary = REAL_TIME if may_be_real_time else [], deployment.primary
    # What earlier rounds have left to write would delay this server's syncs.
    os.sync()
    with generator.started(primary.port, prefix, keys=deployment.keys, rate=rate, requests=int(rate * seconds), seed=seed) as load:
        time.sleep(seconds / 20)
        background = save_and_resync(deployment)
        has_ended_early = load.poll() is not None
        result = generator.figures_of(load)
    if has_ended_early:
        print(f"{primary.name}: the load of {seconds:.0f} s has ended before the full resync", flush=True)
    deployment.wait_until_idle()
    latencies = {f"{name}_us": value for name, value in result["latency_us"].items()}
    return latencies | background | {"send_delay_p99.9_us": result["send_delay_us"]["p99.9"]}


def save_and_resync(deployment: Deployment) -> dict[str, float]:
    name, full_resyncs, start = deployment.primary.name, deployment.counter("sync_full"), time.monotonic()
    deployment.primary.call("BGSAVE")
    wait_for(f"{name} has saved", lambda: not deployment.is_saving(), PATIENCE_S, POLL_S)
    saved = time.monotonic()
    deployment.start_full_resync()
    wait_for(f"the replica of {name} has resynced", deployment.replica.link_up, PATIENCE_S, POLL_S)
    if deployment.counter("sync_full") == full_resyncs:
        raise Failed(f"{name} has made no full resync")
    return {"save_s": saved - start, "resync_s": time.monotonic() - saved}
