"""The parts for Cluster and strong mode. Each makes tables of what a command such as ci/group-costs measures."""

import shutil
import tempfile
from pathlib import Path

from lib.benchmarks import slot_migration
from lib.cluster_size import forming
from lib.cluster_size import main as cluster_size
from lib.group_costs import main as group_costs
from lib.group_scale import measures as group_scale
from lib.performance.figures import Setup, Table, listing, transposed
from lib.performance.rows import median_rows, table_of
from lib.topologies.site import temporary_site

SYNCED = " --appendonly yes --appendfsync always"


def size(setup: Setup) -> list[Table]:
    peers = 2 * setup.scaled(495, least=3)
    with tempfile.TemporaryDirectory() as home:
        figures = cluster_size.titled(cluster_size.measure(setup.commands, Path(home), peers))
    return [setup.comparison(f"among {peers} nodes", transposed(figures))]


def formation(setup: Setup) -> list[Table]:
    nodes = 2 * setup.scaled(forming.NODES // 2, least=3)
    figures = {title: forming.measure(command, nodes) for title, command in setup.commands.items()}
    return [setup.comparison(f"to form a cluster of {nodes} nodes", transposed(figures))]


def slot_moves(setup: Setup) -> list[Table]:
    """Redis lacks CLUSTER MIGRATESLOTS. A strong cluster always syncs, so it stands beside the shards that do."""
    plain = setup.builds | {title: peer.command for title, peer in setup.peers.items() if peer.kind.startswith("valkey")}
    synced, strong = {title: command + SYNCED for title, command in plain.items()}, {"a strong cluster": setup.first_build}
    small, large = setup.scaled(100), setup.scaled(1000)
    measured = {
        f"a slot of {small} MB": slot_migration.compare(plain, {}, small, 0, setup.rounds),
        f"a slot of {small} MB, synced": slot_migration.compare(synced, strong, small, 2, setup.rounds),
        f"a slot of {large} MB, moved once": slot_migration.compare(plain, {}, large, 0, 1),
    }
    return [listing(title, transposed(figures)) for title, figures in measured.items()]


def group_requests(setup: Setup) -> int:
    return setup.scaled(group_costs.REQUESTS, least=group_costs.FEWEST_REQUESTS)


def group(setup: Setup) -> list[Table]:
    with temporary_site(setup.first_build) as site:
        rows = group_costs.group_rows(site, setup.rounds, group_requests(setup), shutil.which("etcd"))
        return [table_of("a group", median_rows(rows))]


def shard(setup: Setup) -> list[Table]:
    with temporary_site(setup.first_build) as site:
        return [table_of("a shard", median_rows(group_costs.shard_rows(site, setup.rounds, group_requests(setup))))]


def group_with_many_keys(setup: Setup) -> list[Table]:
    columns = {}
    for keys in (setup.scaled(1_000_000), setup.scaled(10_000_000)):
        with temporary_site(setup.first_build) as site:
            rows = group_scale.measure(site, keys, setup.scaled(5), setup.scaled(300))
            columns[f"{keys:,} keys"] = {row.title: row.figures[0] for row in rows}
    return [listing("", transposed(columns))]
