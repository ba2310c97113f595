"""The parts for Seawall's features. Each makes tables of what the feature's own command measures."""

import shlex
import tempfile
from pathlib import Path

from lib.backup_scale import copying
from lib.backup_scale import main as backup_scale
from lib.backup_scale import measures as backup_measures
from lib.benchmarks import features
from lib.flex import main as flex
from lib.modules import costs as module_costs
from lib.performance.figures import Setup, Table, listing
from lib.performance.rows import Row, median_rows, table_of
from lib.programs import TARGET
from lib.regions.costs import merges, requests, sizes
from lib.regions.costs.benchmark import PLAIN, REGION, Benchmark
from lib.search.main import MEASUREMENTS
from lib.search.site import search_site
from lib.topologies.site import temporary_site
from lib.types_scale import main as types_scale
from lib.vectors import main as vectors_main

FLEX_PARTS = ["hot", "cold", "slow-disk", "wear", "restart"]
# With fewer keys the smallest backlog would hold their writes, and there would be no merge.
LEAST_REGIONS_SCALE = 0.1


def triggers_and_access(setup: Setup) -> list[Table]:
    variants = features.trigger_variants(setup.first_build) | features.access_variants(setup.first_build)
    return [
        table_of("instructions for a request", features.instruction_rows(variants, setup.scale)),
        table_of("µs of CPU time for a request", features.cpu_rows(variants, setup.scale, setup.rounds)),
    ]


def modules(setup: Setup) -> list[Table]:
    rows = module_costs.compare(module_costs.PARTS, setup.first_build, setup.scale, setup.rounds)
    return [table_of("with the same module", rows)]


def search_table(setup: Setup, title: str, measurement: str) -> Table:
    with search_site(setup.first_build, scale=setup.scale) as site:
        return table_of(title, MEASUREMENTS[measurement](site))


def search(setup: Setup) -> list[Table]:
    titles = {"text, tags and numbers": "costs:text", "vectors in a graph": "costs:hnsw", "vectors without a graph": "costs:flat"}
    return [search_table(setup, *it) for it in titles.items()]


def search_scale(setup: Setup) -> list[Table]:
    return [search_table(setup, "a large text index", "scale:text"), search_table(setup, "a large HNSW index", "scale:hnsw")]


def types(setup: Setup) -> list[Table]:
    """The workloads are small already, so --scale does not change them."""
    return [table_of("for one command", types_scale.cost_rows(setup.first_build, types_scale.FAMILIES))]


def large_values(setup: Setup) -> list[Table]:
    scale = min(max(setup.scale, types_scale.LEAST_SCALE), 1)
    rows = types_scale.large_rows(setup.first_build, types_scale.FAMILIES, scale)
    return [table_of("one value" if scale == 1 else f"one value, at {scale:g} of the size that is named", rows)]


def vectors(setup: Setup) -> list[Table]:
    elements, queries = vectors_main.vectors_and_queries(setup.scaled(vectors_main.ELEMENTS, least=vectors_main.ELEMENTS_MIN))
    return [table_of(f"a set of {len(elements):,} vectors", vectors_main.speed_rows(setup.first_build, elements, queries, ["Q8"]))]


def cold_values(setup: Setup) -> list[Table]:
    """The files are put beside the builds, since a temporary directory may be in memory."""
    gigabytes, peers = max(setup.scale, flex.GIGABYTES_MIN), flex.find_peers(FLEX_PARTS)
    TARGET.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="flex-", dir=TARGET) as home:
        flex_setup = flex.new_setup(setup.first_build, Path(home), gigabytes, peers)
        rows = median_rows(row for part in FLEX_PARTS for row in flex.rounds_of(part, flex_setup, setup.rounds))
    return [table_of(f"with {gigabytes:g} GB of values", rows)]


def backups(setup: Setup) -> list[Table]:
    def table(title: str, measurement: backup_scale.Measurement, keys: int) -> Table:
        with temporary_site(setup.first_build) as site:
            costs = backup_scale.costs_of(measurement, site, keys)
        rows = {step: {"seconds": it.seconds, "peak MB": it.peak_bytes / backup_scale.MB} for step, it in costs.items()}
        return listing(f"{keys:,} {title}", rows)

    return [
        table("strings", backup_measures.measure, setup.scaled(backup_scale.FACTOR * backup_scale.KEYS)),
        table("keys of all types", copying.measure, setup.scaled(backup_scale.COPIED_KEYS, least=1000)),
    ]


def regions(setup: Setup) -> list[Table]:
    benchmark = Benchmark(shlex.split(setup.first_build)[0], "", max(setup.scale, LEAST_REGIONS_SCALE), setup.rounds)
    region, primary = requests.count_linked(benchmark, REGION), requests.count_linked(benchmark, PLAIN)
    rows = [Row(f"instructions: {it}", [region[it], primary[it]], None, "a primary with one replica") for it in region]
    for part in (requests.applying, sizes.memory, merges.merging):
        rows += [Row(it.title, [it.figure, it.baseline], None, it.against) for it in part(benchmark)]
    return [table_of("a region with one peer", rows)]
