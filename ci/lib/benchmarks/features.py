"""Measures what a request costs the server with a trigger, with shared users and with an audit log.

  PYTHONPATH=ci python3 -m lib.benchmarks.features --ours PROGRAM [triggers] [access]

`ci/performance features` runs both parts.

  triggers   HSET with a trigger that does XADD, against Redis 8.8's FCALL that does both. The AOF is synced each second.
  access     GET and SET with `acl-shared` or `audit-log`, against the same program without. The client is not `default`.

One connection sends pipelines of 64, and then single requests. Callgrind counts the instructions of all threads outside
the kernel, less those of an idle server. CPU time includes the kernel, and is the median of rounds that take turns.
It fails if an entry of the outbox or an audit record is missing, and never because of a figure. Use a release build.
"""

import argparse
import random
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from lib.arguments import count, positive
from lib.checks import expect
from lib.performance.command_line import Parser, exit_on_errors
from lib.performance.instructions import PIPELINE, VALUE, counted
from lib.performance.rows import Row, print_rows
from lib.programs import installed
from lib.resp import Connection, Refused, encode
from lib.rounds import Figures, medians_in_turns
from lib.servers import Server
from lib.topologies.site import Launch, temporary_site
from lib.usage import cpu_s, two_cores
from lib.waiting import Failed

TRIGGER = """#!lua name=orders
redis.register_trigger{name='outbox', event='__keyspace@0__:order:*', callback=function(key, event)
  redis.call('XADD', 'outbox', '*', 'key', key, 'event', event)
end}"""
FUNCTION = """#!lua name=orders
redis.register_function('save', function(keys, args)
  local added = redis.call('HSET', keys[1], args[1], args[2])
  redis.call('XADD', keys[2], '*', 'key', keys[1], 'event', 'hset')
  return added
end)"""
GET, SET = "GET key:{key}", "SET key:{key} {value}"
HSET, FCALL = "HSET order:{key} field{field} {value}", "FCALL save 2 order:{key} outbox field{field} {value}"
AOF = ("--appendonly", "yes", "--appendfsync", "everysec", "--auto-aof-rewrite-percentage", "0")
AUDIT = ("--audit-log", "audit.jsonl")
KEYS = 4000
SHAPES = {PIPELINE: "pipelined", 1: "one at a time"}
# The number of requests, by the depth of the pipeline.
COUNTED, TIMED = {PIPELINE: 16_000, 1: 4000}, {PIPELINE: 128_000, 1: 10_000}
WARM_UP = 1000
# With fewer, the noise of the periodic work would exceed the cost of the requests.
LEAST_REQUESTS = 2000
# The audit log is written after the replies, and that work belongs to the requests.
FLUSH_S = 0.1


@dataclass(frozen=True)
class Variant:
    program: str
    # By the title of their row.
    requests: dict[str, str]
    options: Sequence[str] = ()
    library: str = ""
    # The name of the variant that it is compared with.
    baseline: str = ""


def trigger_variants(ours: str) -> dict[str, Variant]:
    if not (redis := installed().get("redis88")):
        raise Failed("Redis 8.8 is not installed: run ci/install")
    variants = {}
    for suffix, options in [("", ()), (" with an AOF", AOF)]:
        baseline = f"FCALL of Redis 8.8{suffix}"
        variants[baseline] = Variant(redis, {"HSET and XADD": FCALL}, options, FUNCTION)
        variants[f"trigger{suffix}"] = Variant(ours, {"HSET and XADD": HSET}, options, TRIGGER, baseline)
    return variants


def access_variants(ours: str) -> dict[str, Variant]:
    compared = Variant(ours, {"GET": GET, "SET": SET}, baseline="no such feature")
    return {
        "no such feature": replace(compared, baseline=""),
        "`acl-shared yes`": replace(compared, options=("--acl-shared", "yes")),
        "audit log": replace(compared, options=AUDIT),
        "audit log with `write`": replace(compared, requests={"SET": SET}, options=(*AUDIT, "--audit-events", "login", "denied", "admin", "write")),
    }


PARTS: dict[str, Callable[[str], dict[str, Variant]]] = {"triggers": trigger_variants, "access": access_variants}


def prepare(server: Server, variant: Variant) -> Connection:
    server.call("MSET", *(word for key in range(KEYS) for word in (f"key:{key}", VALUE)))
    if variant.library:
        server.call("FUNCTION", "LOAD", variant.library)
    server.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
    connection = Connection(server.port, auth=("app", "secret"))
    # The first calls of a command allocate its statistics, and let buffers grow.
    for request in variant.requests.values():
        time_load(server, connection, PIPELINE, pipelines_of(request, PIPELINE, WARM_UP))
    return connection


def pipelines_of(request: str, depth: int, requests: float) -> list[bytes]:
    below = random.Random(1).randrange

    def draw() -> bytes:
        return encode(request.format(key=below(KEYS), field=below(8), value=VALUE).split())

    return [b"".join(draw() for _ in range(depth)) for _ in range(max(int(requests) // depth, 1))]


def loads(server: Server, variant: Variant, sizes: dict[int, int], scale: float) -> Iterator[tuple[str, int, list[bytes]]]:
    """Yields a row's title, the depth and the pipelines. Checks after each load that the feature has done its work."""
    for title, request in variant.requests.items():
        for depth, shape in SHAPES.items():
            pipelines = pipelines_of(request, depth, max(sizes[depth] * scale, LEAST_REQUESTS))
            entries, records, sent = server.call("XLEN", "outbox"), server.number("audit_records"), len(pipelines) * depth
            yield f"{title}, {shape}", depth, pipelines
            expect("new entries in the outbox", server.call("XLEN", "outbox") - entries, sent if variant.library else 0)
            expect("new audit records", server.number("audit_records") - records, sent if "write" in variant.options else 0)
            expect("dropped audit records", server.number("audit_dropped"), 0)


def instructions(variant: Variant, scale: float) -> dict[str, float]:
    with counted(variant.program, *variant.options) as server:
        connection = prepare(server, variant)
        # The first second may still have work that the preparation has left.
        time.sleep(1)
        server.count_idle(connection)
        return {row: server.per_request(connection, it, FLUSH_S, depth) for row, depth, it in loads(server, variant, COUNTED, scale)}


def cpu_us(variant: Variant, scale: float) -> dict[str, float]:
    with temporary_site(variant.program) as site:
        server = site.start("server", *variant.options, launch=Launch(core=two_cores()[0]))
        connection = prepare(server, variant)
        return {row: time_load(server, connection, depth, pipelines) for row, depth, pipelines in loads(server, variant, TIMED, scale)}


def time_load(server: Server, connection: Connection, depth: int, pipelines: Sequence[bytes]) -> float:
    before = cpu_s(server.process.pid)
    for pipeline in pipelines:
        if errors := [reply for reply in connection.exchange(pipeline, depth) if isinstance(reply, Refused)]:
            raise errors[0]
    time.sleep(FLUSH_S)
    return (cpu_s(server.process.pid) - before) * 1e6 / (len(pipelines) * depth)


def rows(variants: dict[str, Variant], figures: Figures) -> Iterator[Row]:
    for name, baseline in ((name, it.baseline) for name, it in variants.items() if it.baseline):
        yield from (Row(f"{name}: {title}", [ours, figures[baseline][title]], None, baseline) for title, ours in figures[name].items())


def instruction_rows(variants: dict[str, Variant], scale: float) -> Iterator[Row]:
    return rows(variants, {name: instructions(variant, scale) for name, variant in variants.items()})


def cpu_rows(variants: dict[str, Variant], scale: float, rounds: int) -> Iterator[Row]:
    return rows(variants, medians_in_turns(variants, rounds, lambda name, _: cpu_us(variants[name], scale)))


def parsed() -> argparse.Namespace:
    parser = Parser(__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--ours", metavar="PROGRAM", required=True)
    parser.add_argument("--only", choices=["instructions", "cpu"])
    parser.add_argument("--rounds", type=count, default=5, help="of CPU time")
    parser.add_argument("--scale", type=positive, default=1.0, help="multiplies the number of requests")
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are: {', '.join(PARTS)}")
    return options


def main() -> None:
    options = parsed()
    with exit_on_errors("lib.benchmarks.features", 1):
        variants = {name: it for part in options.parts or PARTS for name, it in PARTS[part](options.ours).items()}
        if options.only != "cpu":
            print_rows(instruction_rows(variants, options.scale), "instructions for a request")
        if options.only != "instructions":
            print_rows(cpu_rows(variants, options.scale, options.rounds), "µs of CPU time for a request")


if __name__ == "__main__":
    main()
