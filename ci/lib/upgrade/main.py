"""Upgrades real deployments from an earlier release and back, one process at a time, while four clients write.

  ci/upgrade [sentinel] [cluster] [--ours PROGRAM] [--old PROGRAM]

  there   Before a primary is stopped, it gets SENTINEL FAILOVER or CLUSTER FAILOVER: the old program needs that.
  again   A rolling restart of the new program. Each process gets only SIGTERM, and the next one follows after /readyz.
  back    Each process gets only SIGTERM. The lines that the old program refuses are taken out of its file.

It fails if an acknowledged write is lost, or a primary keeps its role. Without --old, the release 1a4ce6a6 is built from
this repository, unoptimised and only once. Needs redis-cli. A failed run keeps its folder. Takes about a minute.
"""

import argparse
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

from lib.commands import run
from lib.history import require_commit
from lib.ports import free_port
from lib.probes import probe
from lib.programs import ROOT, TARGET, ours
from lib.resp import Refused
from lib.servers import Server, exit_on_signals
from lib.upgrade.deployments import Deployment, WithCluster, WithSentinel, is_primary
from lib.waiting import Failed, wait_for
from lib.writers import PATIENCE_S, Load

RELEASE = "1a4ce6a6"
DEPLOYMENTS: dict[str, Callable[[ExitStack, str, Path], Deployment]] = {"sentinel": WithSentinel, "cluster": WithCluster}
WRITE_PAUSE_S = 0.001
# What CONFIG REWRITE saves of the options that the new program is started with.
NEW_LINES = re.compile(r"^(http-port|shutdown-on-sigterm) .*\n", re.MULTILINE)


def build_release(release: str = RELEASE) -> str:
    home = TARGET / f"released-{release}"
    program = home / "target/debug/seawall"
    if not program.exists():
        require_commit(release)
        home.mkdir(parents=True, exist_ok=True)
        run("git", "archive", f"--output={home}/source.tar", release, cwd=ROOT)
        run("tar", "--extract", "--file=source.tar", cwd=home)
        script = "source ci/common; cargo build --locked --package seawall --bin seawall --target-dir target"
        run("bash", "-c", script, cwd=home)
    return str(program)


def stop(server: Server) -> None:
    server.process.terminate()
    if status := server.process.wait(PATIENCE_S):
        raise Failed(f"SIGTERM ended {server.name} with {status}")


def start_new(server: Server, program: str) -> None:
    port = free_port()
    server.command[0] = program
    server.start("--http-port", str(port), "--shutdown-on-sigterm", "failover")
    wait_for(f"{server.name} is ready", lambda: probe("127.0.0.1", port, "/readyz"), PATIENCE_S, 0.02)


def there(deployment: Deployment, server: Server, program: str) -> None:
    deployment.hand_over(server)
    stop(server)
    start_new(server, program)


def again(_: Deployment, server: Server, program: str) -> None:
    stop(server)
    start_new(server, program)


def back(deployment: Deployment, server: Server, program: str) -> None:
    stop(server)
    for file in Path(server.home).glob("*.conf"):
        file.write_text(NEW_LINES.sub("", file.read_text()))
    server.command[0] = program
    server.start()
    deployment.settle()


def roll(deployment: Deployment, load: Load, step: Callable[[Deployment, Server, str], None], program: str) -> str:
    before, servers = load.acknowledged(), deployment.processes(is_going_back=step is back)
    primaries = [server for server in servers if is_primary(server)]
    with load:
        for server in servers:
            step(deployment, server, program)
            load.advance(200)
        deployment.settle()
    if lost := load.lost():
        raise Failed(f"{step.__name__}: {lost} of {load.acknowledged()} acknowledged writes are lost")
    if kept := [server.name for server in primaries if is_primary(server)]:
        raise Failed(f"{step.__name__}: {kept[0]} has not handed its role over")
    return (
        f"{step.__name__:6} {len(servers)} restarts, {len(primaries)} of them of a primary, "
        f"{load.acknowledged() - before} acknowledged writes, 0 lost, longest gap {load.longest_gap_s() * 1000:.0f} ms"
    )


def prove_counting(load: Load) -> None:
    writer = load.writers[0]
    with closing(writer.find(writer.key)) as primary:
        primary.call("SREM", writer.key, writer.acknowledged[0])
    if load.lost() != 1:
        raise Failed("a write that was removed is not counted as lost")


def passes(name: str, old: str, new: str) -> bool:
    home = Path(tempfile.mkdtemp(prefix=f"upgrade-{name}-"))
    try:
        with ExitStack() as stack:
            deployment = DEPLOYMENTS[name](stack, shlex.quote(old), home)
            load = Load.of_sets(deployment.find, WRITE_PAUSE_S)
            for step, program in [(there, new), (again, new), (back, old)]:
                print(f"{name:9} {roll(deployment, load, step, program)}", flush=True)
            prove_counting(load)
    except (Failed, Refused, OSError, subprocess.TimeoutExpired) as error:
        print(f"{name:9} FAIL: {error}\n    logs: {home}", flush=True)
        return False
    shutil.rmtree(home)
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("deployments", nargs="*", metavar="DEPLOYMENT")
    parser.add_argument("--ours", metavar="PROGRAM", help="by default $SERVER, or else Seawall is built")
    parser.add_argument("--old", metavar="PROGRAM", help=f"by default the release {RELEASE}")
    arguments = parser.parse_args()
    if not set(arguments.deployments) <= set(DEPLOYMENTS):
        parser.error(f"the deployments are: {', '.join(DEPLOYMENTS)}")
    exit_on_signals()
    try:
        old, new = arguments.old or build_release(), arguments.ours or ours()
    except Failed as error:
        sys.exit(f"ci/upgrade: {error}")
    failed = [name for name in arguments.deployments or DEPLOYMENTS if not passes(name, old, new)]
    sys.exit(1 if failed else 0)
