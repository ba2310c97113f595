"""The tables of ci/mixed-load's measurements."""

from lib.mixed_load import cpu, latency
from lib.mixed_load.main import RATE
from lib.performance.figures import Setup, Table, listing, transposed

PIPELINING = {"single": "one at a time", "pipelined": f"{cpu.PIPELINES['pipelined']} in a pipeline"}
CPU_TIMES = {"primary_us": "primary", "main_thread_us": "its main thread", "replica_us": "replica"}
PERCENTILES = {"p50_us": "median", "p99_us": "99th percentile", "p99.9_us": "99.9th percentile", "max_us": "longest"}
DURATIONS = {"save_s": "the BGSAVE", "resync_s": "the full resync"}
CONDITIONS = {
    "requests": "requests",
    "send_delay_p99.9_us": "µs that the load itself was late, 99.9th percentile",
}


def measure_cpu(setup: Setup) -> list[Table]:
    tests = {test: transposed(by_server) for test, by_server in cpu.measure(setup.commands, setup.scale, setup.rounds).items()}
    times = {f"{PIPELINING[test]}: {title}": rows[field] for test, rows in tests.items() for field, title in CPU_TIMES.items()}
    cache = {"reads that find their key": tests["pipelined"]["hit_ratio"], "evictions for a request": tests["pipelined"]["evictions_per_request"]}
    return [setup.comparison("µs of CPU time for a request", times), listing("meanwhile", cache)]


def measure_latency(setup: Setup) -> list[Table]:
    rows = transposed(latency.measure(setup.commands, setup.scale, RATE, setup.rounds))
    return [
        setup.comparison("µs during a BGSAVE", {title: rows[field] for field, title in PERCENTILES.items()}),
        listing("meanwhile", {title: rows[field] for field, title in CONDITIONS.items()}),
        setup.comparison("µs during a full resync", {title: rows[f"resync_{field}"] for field, title in PERCENTILES.items()}),
        setup.comparison(f"seconds at {RATE:,} requests a second", {title: rows[field] for field, title in DURATIONS.items()}),
    ]
