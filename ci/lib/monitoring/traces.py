"""What a collector must receive: one trace for each failover, slow requests, and the requests of a traced client."""

import json
import re
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from lib.commands import start_program
from lib.installers import python_with
from lib.monitoring.deployments import (
    Deployments,
    Failovers,
    status,
    wait_for,
)
from lib.ports import free_port
from lib.programs import ROOT, TARGET
from lib.resp import encode
from lib.servers import Server
from lib.waiting import Failed

PACKAGES = ["opentelemetry-proto==1.46.2", "opentelemetry-sdk==1.46.2", "redis==8.2.1"]
PAUSE_MS = 300
# Runs after the manual's wrapper, and prints the IDs of the span around its requests.
APPLICATION = """
import sys
from opentelemetry.sdk.trace import TracerProvider
client = TracedRedis(host="127.0.0.1", port=int(sys.argv[1]))
assert client.set("order:1", "new") is True
with TracerProvider().get_tracer("shop").start_as_current_span("checkout") as span:
    assert client.get("order:1") == b"new"
    try:
        client.incr("order:1")
        sys.exit("no error")
    except redis.ResponseError:
        pass
assert client.strlen("order:1") == 3
print(f"{span.context.trace_id:032x} {span.context.span_id:016x}")
"""


@dataclass
class Span:
    name: str
    trace: str
    id: str
    parent: str
    start_ns: int
    end_ns: int
    attributes: dict[str, object]
    resource: dict[str, str]

    def is_from(self, node: Server) -> bool:
        return self.resource["service.instance.id"].endswith(f":{node.port}")


class Collector:
    def __init__(self, stack: ExitStack, home: Path) -> None:
        self.python, self.output, port = str(python_with(TARGET / "monitoring", *PACKAGES)), home / "spans.jsonl", free_port()
        self.options = ["--otlp-endpoint", f"http://127.0.0.1:{port}"]
        start_program(stack, [self.python, str(Path(__file__).with_name("collector.py")), str(port)], self.output)
        wait_for("the collector listens", lambda: socket.create_connection(("127.0.0.1", port))).close()

    def spans(self) -> list[Span]:
        lines = [json.loads(line) for line in self.output.read_text().split("\n")[:-1]]
        if errors := [line for line in lines if "error" in line]:
            raise Failed(f"the collector refuses a request: {errors[0]}")
        return [Span(**line) for line in lines]

    def find(self, what: str, condition: Callable[[Span], bool]) -> Span:
        found: Span = wait_for(f"the collector has {what}", lambda: next(filter(condition, self.spans()), None))
        return found

    def failover(self, trace: str, node: Server) -> Span:
        return self.find(f"the failover {trace} from {node.name}", lambda it: (it.trace, it.name) == (trace, "failover") and it.is_from(node))

    def stage(self, trace: str, name: str) -> Span:
        return self.find(f"the stage {name} in {trace}", lambda it: (it.trace, it.name) == (trace, name) and bool(it.parent))

    def child(self, parent: Span, name: str) -> Span:
        return self.find(f"{name!r} below {parent}", lambda it: (it.trace, it.parent, it.name) == (parent.trace, parent.id, name))


def check_failovers(collector: Collector, deployments: Deployments, failovers: Failovers) -> None:
    check_failover(collector, "Sentinel", failovers.of_sentinels, deployments.sentinels, ["detection", "election", "promotion"])
    # A replica of another shard may learn of the new primary before it learns of the failure.
    check_failover(collector, "Cluster", failovers.of_cluster, deployments.cluster.primaries(), ["election"])
    check_failover(collector, "a group", failovers.of_group, deployments.group.running(), ["detection", "election"])


def check_failover(collector: Collector, kind: str, old: Server, witnesses: Sequence[Server], stages: Sequence[str]) -> None:
    """Each witness adds to the trace whose ID the first one shows on its status page."""

    def shown_ids() -> list[str]:
        return [it["trace_id"] for it in status(witnesses[0])["failovers"] if (it["result"], it["from"]) == ("done", old.endpoint)]

    trace = wait_for(f"the failover in {kind} has a trace ID", shown_ids)[0]
    for node in witnesses:
        collector.failover(trace, node)
    for stage in stages:
        collector.stage(trace, stage)
    spans = [span for span in collector.spans() if span.trace == trace]
    print(f"  {kind}: {len(spans)} spans from {len({span.resource['service.instance.id'] for span in spans})} nodes in one trace")


def check_slow_request(collector: Collector, server: Server) -> None:
    """A write waits at a pause. Its span has the client's name, and neither key nor value."""
    client = server.connect()
    client.call("CLIENT", "SETNAME", "<slow>")
    server.call("CLIENT", "PAUSE", 600000, "WRITE")
    blocked = server.number("blocked_clients")
    client.socket.sendall(encode(["SET", "private-key", "private-value"]))
    wait_for("the write waits", lambda: server.number("blocked_clients") > blocked)
    time.sleep(PAUSE_MS / 1000)
    server.call("CLIENT", "UNPAUSE")
    client.reply()
    client.close()
    request = collector.find("the slow SET", lambda it: it.name.upper() == "SET" and "<slow>" in it.attributes.values())
    wait = collector.child(request, "wait: pause")
    collector.child(request, "execution")
    if wait.end_ns - wait.start_ns < PAUSE_MS * 1e6 or "private" in collector.output.read_text():
        raise Failed(f"the wait is too short, or a span has the key or the value: {request}, {wait}")


def check_traced_client(collector: Collector, server: Server) -> None:
    """Runs the wrapper as it stands in the manual. Only the requests within the application's span join its trace."""
    wrapper = re.findall(r"```python\n(.*?)```", (ROOT / "docs/tracing.md").read_text(), re.DOTALL)[0]
    words = [collector.python, "-c", wrapper + APPLICATION, str(server.port)]
    trace, parent = subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    # Spans are sent in order, so those of the application have arrived before this one.
    server.call("CLIENT", "TRACEPARENT", f"00-{'1' * 32}-{'2' * 16}-01")
    server.call("PING")
    collector.find("the request after CLIENT TRACEPARENT", lambda it: (it.trace, it.parent) == ("1" * 32, "2" * 16))
    children = [it.name.upper() for it in collector.spans() if (it.trace, it.parent) == (trace, parent)]
    if children != ["GET", "INCRBY"]:
        raise Failed(f"the application's span has the children {children}")


def check_all_spans(collector: Collector) -> None:
    spans = collector.spans()
    for span in spans:
        is_valid = len(span.trace) == 32 and len(span.id) == 16 and int(span.id, 16) and 0 < span.start_ns <= span.end_ns
        if not is_valid or span.resource["service.name"] != "seawall":
            raise Failed(f"not a valid span: {span}")
    if len({(span.trace, span.id) for span in spans}) != len(spans):
        raise Failed(f"spans of one trace share an ID, or were sent twice: see {collector.output}")
    collector.find("a full resync", lambda it: it.name == "full resync")
