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
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from lib.arguments import count
from lib.checks import require
from lib.discovery import NAME
from lib.performance.command_line import Parser, exit_on_errors
from lib.ports import consecutive_ports
from lib.programs import ROOT, ours
from lib.topologies.group import SENTINEL_PORT_OPTION, Group, start_group
from lib.topologies.sentinel import (
    FAILOVER_TIMEOUT_MS,
    WithSentinel,
    start_with_sentinel,
)
from lib.topologies.site import Launch, Site
from lib.waiting import wait_for
from lib.writers import ClientProgram

KEY = "entries"
KILL_EVERY_S = 5
DOWN_FOR_S = 2
# Each side has three servers, and three ports for sentinels.
PORTS = 12
ROW = "{:<24}{:>14}{:>8}{:>15}{:>15}"

Side = Group | WithSentinel


def start_ours(site: Site, first_port: int) -> Group:
    launches = [Launch([SENTINEL_PORT_OPTION, str(port + 3)], port=port) for port in range(first_port, first_port + 3)]
    return start_group(site, launches=launches)


def start_redis(site: Site, first_port: int, down_after_ms: int) -> WithSentinel:
    """The servers sync each write, as members do."""
    launches = [Launch(port=port) for port in range(first_port, first_port + 6)]
    synced = ["--appendonly", "yes", "--appendfsync", "always"]
    return start_with_sentinel(site, *synced, down_after_ms=down_after_ms, launches=launches[:3], sentinels=launches[3:])


def start_sides(site: Site, options: argparse.Namespace) -> dict[str, Side]:
    port = options.port or consecutive_ports(PORTS)
    group, redis = start_ours(site, port), start_redis(replace(site, command=shlex.quote(options.redis)), port + 6, options.down_after)
    fields = redis.primary().fields("server")
    version = f"Valkey {fields['valkey_version']}" if "valkey_version" in fields else f"Redis {fields['redis_version']}"
    print("Seawall: 3 members, appendonly yes, default timeout")
    print(f"{version}: 3 servers, appendfsync always, no WAIT; 3 sentinels, quorum 2, down-after-milliseconds {options.down_after},", end=" ")
    print(f"failover-timeout {FAILOVER_TIMEOUT_MS}; the old primary returns as a replica", flush=True)
    return {"Seawall, strong mode": group, f"{version}, Sentinel": redis}


def wait_for_writes(clients: Sequence[ClientProgram]) -> None:
    """Waits until each client has an acknowledgement that comes after this call."""
    now = time.monotonic()
    wait_for("each client gets a write through", lambda: all(max(it.acknowledged().values(), default=0) > now for it in clients), pause=0.1)


def pauses(acknowledged_at: list[float], kills: list[float]) -> list[float]:
    """For each kill, the longest time between two acknowledgements that overlaps the seconds until the next kill."""
    gaps = list(itertools.pairwise(acknowledged_at))
    return [
        max(end - start for start, end in gaps if end > kill and start < until)
        for kill, until in itertools.pairwise([*kills, kills[-1] + KILL_EVERY_S])
    ]


def kill_primaries(sides: Sequence[Side], times: int) -> list[float]:
    """Returns the times of the kills."""
    kills = []
    for number in range(1, times + 1):
        primaries = [side.primary() for side in sides]
        kills.append(time.monotonic())
        for primary in primaries:
            primary.kill()
        print(f"kill {number} of {times}: {', '.join(primary.name for primary in primaries)}", flush=True)
        time.sleep(DOWN_FOR_S)
        for side, primary in zip(sides, primaries, strict=True):
            side.restart(primary)
        time.sleep(max(0, kills[-1] + KILL_EVERY_S - time.monotonic()))
    return kills


def report(title: str, side: Side, client: ClientProgram, kills: list[float]) -> int:
    """Stops the client, and prints its row. Returns the number of lost entries."""
    client.kill()
    side.settle()
    acknowledged = client.acknowledged()
    lost = len(acknowledged.keys() - set(map(int, side.primary().call("SMEMBERS", KEY))))
    seconds = pauses(list(acknowledged.values()), kills)
    print(ROW.format(title, len(acknowledged), lost, f"{statistics.median(seconds):.2f} s", f"{max(seconds):.2f} s"), flush=True)
    return lost


def install_redis_py() -> Path:
    """Returns a Python that has redis-py."""
    home = ROOT / "target/demo/python"
    subprocess.run(["bash", "-ec", 'source ci/peers; python_with "$1" redis', "bash", home], cwd=ROOT, check=True)
    return home / "bin/python"


def run(options: argparse.Namespace, home: Path) -> int:
    """Returns the number of entries that the group has lost."""
    require(shutil.which(options.redis), f"{options.redis} is not installed")
    program, client = options.ours or ours(), [install_redis_py(), Path(__file__).with_name("client.py"), NAME, KEY]
    with ExitStack() as stack:
        sides = start_sides(Site(program, home, stack), options)
        clients = [ClientProgram(stack, [*client, *it.sentinel_ports()], home / f"client-{n}.log") for n, it in enumerate(sides.values())]
        wait_for_writes(clients)
        kills = kill_primaries(list(sides.values()), options.kills)
        wait_for_writes(clients)
        print("\n" + ROW.format("", "acknowledged", "lost", "median pause", "longest pause"))
        lost_by_group, _ = (report(title, side, it, kills) for (title, side), it in zip(sides.items(), clients, strict=True))
        return lost_by_group


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_argument("--ours", help="the command that starts Seawall (default: SERVER, or else it is built)")
    parser.add_argument("--redis", default="redis-server", help="the program to compare with")
    parser.add_argument("--kills", type=count, default=12, help="kills of each primary (default: 12)")
    parser.add_argument("--down-after", type=int, default=1500, help="milliseconds, for Redis's sentinels (default: 1500)")
    parser.add_argument("--port", type=int, help=f"the first of {PORTS} ports that are used (default: free ones)")
    return parser.parse_args()


def main() -> None:
    options = parsed()
    home = Path(tempfile.mkdtemp(prefix="seawall-demo-"))
    with exit_on_errors("ci/demo", 2, f"\nThe logs are in {home}."):
        lost = run(options, home)
    if lost:
        sys.exit(f"The group has lost acknowledged entries. The logs are in {home}.")
    shutil.rmtree(home)
