"""Latency at a fixed rate, while the primary saves, and while it gives its replica a full resync.

No process is pinned, so the primary can save on another core. The load and the replica would have machines of their own.
Here the load has a real-time priority if that is allowed, and the replica has the lowest priority.
"""

import os
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack

from lib.mixed_load import generator
from lib.mixed_load.deployment import PATIENCE_S, FullCache, deployed
from lib.rounds import medians_in_turns
from lib.waiting import Failed, wait_for

WARM_UP_S = 0.3
REAL_TIME = ["chrt", "--fifo", "1"]
# Requests count until a poll has seen the end. But INFO adds to the load.
POLL_S = 0.02


def measure(commands: Mapping[str, str], scale: float, rate: int, rounds: int) -> dict[str, dict[str, float]]:
    """For each server, the median of each figure."""
    with ExitStack() as stack:
        deployments = {name: stack.enter_context(deployed(name, command, scale)) for name, command in commands.items()}
        for deployment in deployments.values():
            lower_priority(deployment.replica.process.pid)
        return medians_in_turns(deployments, rounds, lambda name, number: one_round(deployments[name], rate, number))


def lower_priority(pid: int) -> None:
    """If the kernel schedules sessions as groups, the group's priority is the one that counts."""
    for thread in os.listdir(f"/proc/{pid}/task"):
        os.setpriority(os.PRIO_PROCESS, int(thread), 19)
    if os.path.exists(group := f"/proc/{pid}/autogroup"):
        # Without root, the kernel takes ten such writes a second.
        time.sleep(0.1)
        with open(group, "w") as file:
            file.write("19")


def one_round(deployment: FullCache, rate: int, number: int) -> dict[str, float]:
    """Figures without a prefix are those of the save."""
    save_s, saving = under_load(save, deployment, rate, seed=2 * number)
    resync_s, resyncing = under_load(resync, deployment, rate, seed=2 * number + 1)
    return saving | {f"resync_{name}": value for name, value in resyncing.items()} | {"save_s": save_s, "resync_s": resync_s}


def under_load(work: Callable[[FullCache], None], deployment: FullCache, rate: int, seed: int) -> tuple[float, dict[str, float]]:
    """The seconds of the work, and the latencies of only those requests that were due meanwhile."""
    options = {"keys": deployment.keys, "rate": rate, "requests": 2 * PATIENCE_S * rate, "window": 1, "seed": seed}
    # What earlier rounds have left to write would delay this server's syncs.
    os.sync()
    with generator.started(deployment.primary.port, real_time_if_allowed(), **options) as load:
        time.sleep(WARM_UP_S)
        generator.open_window(load)
        start = time.monotonic()
        work(deployment)
        seconds, result = time.monotonic() - start, generator.figures_of(load)
    deployment.wait_until_idle()
    latencies = {f"{name}_us": value for name, value in result["latency_us"].items()}
    return seconds, latencies | {"send_delay_p99.9_us": result["send_delay_us"]["p99.9"], "requests": result["requests"]}


def real_time_if_allowed() -> list[str]:
    return [] if subprocess.run([*REAL_TIME, "true"], capture_output=True, check=False).returncode else REAL_TIME


def save(deployment: FullCache) -> None:
    deployment.primary.call("BGSAVE")
    wait_for(f"{deployment.primary.name} has saved", lambda: not deployment.primary.is_saving(), PATIENCE_S, POLL_S)


def resync(deployment: FullCache) -> None:
    replica, full_resyncs = deployment.replica, deployment.counter("sync_full")
    deployment.start_full_resync()
    wait_for(f"{replica.name} has resynced", lambda: replica.fields("replication").get("master_link_status") == "up", PATIENCE_S, POLL_S)
    if deployment.counter("sync_full") == full_resyncs:
        raise Failed(f"{deployment.primary.name} has made no full resync")
