"""Shows strong mode: kills the primary of a group again and again, and counts the acknowledged writes that are lost.

  ci/demo [--ours COMMAND] [--redis PROGRAM] [--kills N]

It starts three members, and beside them Redis with two replicas and three sentinels. Each deployment has a client on
unmodified redis-py, which adds numbered entries to a set. Every five seconds both primaries get SIGKILL, and two
seconds later they are started again. At the end the sets are compared with what the clients were told.

Redis gets settings that favour it: it syncs each write, and its old primary stays down until it is replaced (at most
two seconds more), and then starts as a replica. With a --down-after of 1000 or less, sentinels of Redis 7.0 sometimes
replace a primary that they have just promoted, which loses many writes. With kills alone Redis need not lose any;
docs/failovers.md shows what partitions cost it.

The pause of a kill is the longest time without an acknowledgement, from that kill to the next. Other load on the
machine shows in it, and so does a build without optimisation.

Exits with status 1 if the group has lost an entry, and with 2 if the run could not be completed. The logs are kept in
both cases. Needs redis-server, and installs redis-py into target/demo. Takes about a minute and a half.
"""

import argparse
import itertools
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from lib.demo.deployments import NAME, PORTS, Deployment, RedisWithSentinel, StrongMode
from lib.ports import consecutive_ports
from lib.programs import ROOT, ours
from lib.resp import Refused
from lib.servers import exit_on_signals
from lib.waiting import Failed, wait_for

KEY = "entries"
KILL_EVERY_S = 5
DOWN_FOR_S = 2
ROW = "{:<24}{:>14}{:>8}{:>15}{:>15}"


class Client:
    """The process of client.py at one deployment."""

    def __init__(self, stack: ExitStack, python: Path, deployment: Deployment, output: Path) -> None:
        self.deployment = deployment
        self.output = output
        words = [str(python), str(Path(__file__).with_name("client.py")), NAME, KEY, *map(str, deployment.sentinel_ports)]
        with output.open("wb") as acknowledged, output.with_suffix(".log").open("wb") as log:
            self.process = subprocess.Popen(words, stdout=acknowledged, stderr=log)
        stack.callback(self.stop)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def acknowledged(self) -> dict[int, float]:
        """The time of each acknowledgement, by the entry's number."""
        complete_lines = self.output.read_text().split("\n")[:-1]
        return {int(number): float(at) for number, at in map(str.split, complete_lines)}

    def wait_for_write(self) -> None:
        """Waits for an acknowledgement that comes after this call."""
        now = time.monotonic()
        what = f"the client of {self.deployment.title} gets a write through"
        wait_for(what, lambda: max(self.acknowledged().values(), default=0) > now, pause=0.1)


def pauses(acknowledged_at: list[float], kills: list[float]) -> list[float]:
    """For each kill, the longest time between two acknowledgements that overlaps the seconds until the next kill."""
    gaps = list(itertools.pairwise(acknowledged_at))
    return [
        max(end - start for start, end in gaps if end > kill and start < until)
        for kill, until in itertools.pairwise([*kills, kills[-1] + KILL_EVERY_S])
    ]


def kill_primaries(deployments: list[Deployment], count: int) -> list[float]:
    """Returns the times of the kills."""
    kills = []
    for number in range(1, count + 1):
        primaries = [deployment.primary() for deployment in deployments]
        kills.append(time.monotonic())
        for primary in primaries:
            primary.kill()
        print(f"kill {number} of {count}: {', '.join(primary.name for primary in primaries)}", flush=True)
        time.sleep(DOWN_FOR_S)
        for deployment, primary in zip(deployments, primaries, strict=True):
            deployment.restart(primary)
        time.sleep(max(0, kills[-1] + KILL_EVERY_S - time.monotonic()))
    return kills


def report(client: Client, kills: list[float]) -> int:
    """Prints the row of a client that has stopped. Returns the number of lost entries."""
    deployment, acknowledged = client.deployment, client.acknowledged()
    deployment.settle()
    lost = len(acknowledged.keys() - set(map(int, deployment.primary().call("SMEMBERS", KEY))))
    seconds = pauses(list(acknowledged.values()), kills)
    median, longest = f"{statistics.median(seconds):.2f} s", f"{max(seconds):.2f} s"
    print(ROW.format(deployment.title, len(acknowledged), lost, median, longest), flush=True)
    return lost


def install_redis_py() -> Path:
    """Returns a Python that has redis-py."""
    home = ROOT / "target/demo/python"
    subprocess.run(["bash", "-ec", 'source ci/peers; python_with "$1" redis', "bash", home], cwd=ROOT, check=True)
    return home / "bin/python"


def run(options: argparse.Namespace, home: Path) -> int:
    """Returns the number of entries that the group has lost."""
    if not shutil.which(options.redis):
        raise Failed(f"{options.redis} is not installed")
    program, python = options.ours or ours(), install_redis_py()
    port = options.port or consecutive_ports(PORTS)
    with ExitStack() as stack:
        deployments: list[Deployment] = [
            StrongMode(stack, program, home, port),
            RedisWithSentinel(stack, options.redis, home, port, options.down_after),
        ]
        for deployment in deployments:
            deployment.settle()
            print(f"{deployment.title}: {deployment.settings}", flush=True)
        clients = [Client(stack, python, it, home / f"client-{number}.txt") for number, it in enumerate(deployments)]
        for client in clients:
            client.wait_for_write()
        kills = kill_primaries(deployments, options.kills)
        for client in clients:
            client.wait_for_write()
            client.stop()
        print("\n" + ROW.format("", "acknowledged", "lost", "median pause", "longest pause"))
        lost_by_group, _ = (report(client, kills) for client in clients)
        return lost_by_group


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ours", help="the command that starts Seawall (default: SERVER, or else it is built)")
    parser.add_argument("--redis", default="redis-server", help="the program to compare with")
    parser.add_argument("--kills", type=int, default=12, help="kills of each primary (default: 12)")
    parser.add_argument("--down-after", type=int, default=1500, help="milliseconds, for Redis's sentinels (default: 1500)")
    parser.add_argument("--port", type=int, help=f"the first of {PORTS} ports that are used (default: free ones)")
    options = parser.parse_args()
    if options.kills < 1:
        parser.error("--kills must be at least 1")
    return options


def main() -> None:
    options = parsed()
    exit_on_signals()
    home = Path(tempfile.mkdtemp(prefix="seawall-demo-"))
    try:
        lost = run(options, home)
    except (Failed, Refused, OSError, subprocess.CalledProcessError) as error:
        print(f"ci/demo: {error}\nThe logs are in {home}.", file=sys.stderr)
        sys.exit(2)
    if lost:
        sys.exit(f"The group has lost acknowledged entries. The logs are in {home}.")
    shutil.rmtree(home)
