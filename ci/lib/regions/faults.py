"""The faults within a region, each of which lasts for a `with` block, and those of the network between regions."""

import itertools
import random
import shutil
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path

from lib.servers import Server
from lib.topologies.network import Network, both_ways, one_way
from lib.topologies.regions import Region, Regions
from lib.waiting import wait_for

Fault = Callable[[], AbstractContextManager[None]]
# Sentinels record a server's role in this file, so it stays when the data is replaced.
CONFIGURATION = "redis.conf"


def wait_for_successor(region: Region, primary: Server) -> None:
    if len(region.servers) > 1:
        region.primary(other_than=primary)


@contextmanager
def killed_primary(region: Region) -> Iterator[None]:
    primary = region.primary()
    primary.kill()
    wait_for_successor(region, primary)
    yield
    primary.start()


@contextmanager
def stopped_primary(region: Region) -> Iterator[None]:
    primary = region.primary()
    primary.pause()
    wait_for_successor(region, primary)
    yield
    primary.resume()


@contextmanager
def separated_primary(region: Region, network: Network) -> Iterator[None]:
    """Other regions still reach it, so they may read from two primaries of this one."""
    primary = region.primary()
    routes = both_ways([primary.machine], region.machines())
    network.cuts |= routes
    wait_for_successor(region, primary)
    yield
    network.cuts -= routes


@contextmanager
def handover(region: Region) -> Iterator[None]:
    region.hand_over()
    yield


@contextmanager
def killed_region(region: Region, change_files: Callable[[Server], None] | None = None) -> Iterator[None]:
    for server in region.running():
        server.kill()
    yield
    for server in region.servers:
        if change_files:
            change_files(server)
        server.start()


def remove_files(server: Server) -> None:
    for path in Path(server.home).iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        elif path.name != CONFIGURATION:
            path.unlink()


def restore_files(server: Server) -> None:
    remove_files(server)
    shutil.copytree(f"{server.home}.old", server.home, dirs_exist_ok=True)


def is_stopped(server: Server) -> bool:
    threads = Path(f"/proc/{server.process.pid}/task").glob("*/stat")
    return all(thread.read_text().rpartition(")")[2].split()[0] == "T" for thread in threads)


def copy_files(region: Region) -> None:
    """Keeps the files of one moment for `restore_files`, as a snapshot of the disks would."""
    for server in region.servers:
        server.pause()
        wait_for(f"{server.name} has stopped", partial(is_stopped, server))
    for server in region.servers:
        shutil.copytree(server.home, f"{server.home}.old", ignore=shutil.ignore_patterns(CONFIGURATION))
        server.resume()


def region_faults(regions: Regions, network: Network) -> dict[str, Fault]:
    faults: dict[str, Fault] = {}
    for name, region in regions.regions.items():
        faults[f"kill -9 of the primary of {name}"] = partial(killed_primary, region)
        faults[f"SIGSTOP of the primary of {name}"] = partial(stopped_primary, region)
        faults[f"old files in all of {name}"] = partial(killed_region, region, restore_files)
        faults[f"lost files in all of {name}"] = partial(killed_region, region, remove_files)
    for name in ("us", "ap"):
        replicated = regions.regions[name]
        faults[f"kill -9 of all of {name}"] = partial(killed_region, replicated)
        faults[f"a partition within {name}"] = partial(separated_primary, replicated, network)
        faults[f"a handover in {name}"] = partial(handover, replicated)
    return faults


def partition(regions: Regions, network: Network, chance: random.Random) -> str:
    """Replaces the partition between regions, and describes the new one."""
    machines = {name: region.machines() for name, region in regions.regions.items()}
    a, b, c = chance.sample(list(machines), 3)
    everything = network.around(machines[a]) | network.around(machines[b])
    shapes = {
        f"{a} is cut off": network.around(machines[a]),
        f"{a} and {b} are apart": both_ways(machines[a], machines[b]),
        f"{a} cannot send to {b}": one_way(machines[a], machines[b]),
        f"{a} cannot receive": one_way(machines[b] + machines[c], machines[a]),
        "all are apart": everything,
    }
    name = chance.choice(list(shapes))
    network.cuts = network.cuts - everything | shapes[name]
    return name


def delay(regions: Regions, network: Network, chance: random.Random) -> None:
    for source, destination in itertools.permutations(regions.regions.values(), 2):
        routes = one_way(source.machines(), destination.machines())
        network.delays_s |= dict.fromkeys(routes, chance.choice([0.005, 0.02, 0.05, 0.3]))
