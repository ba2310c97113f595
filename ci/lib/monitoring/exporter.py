"""Compares /metrics with what redis_exporter makes of the same node."""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

from lib.commands import start_program
from lib.monitoring.deployments import Deployments, get, url, wait_for
from lib.monitoring.prometheus import SHIPPED, promtool
from lib.ports import free_port
from lib.resp import encode
from lib.servers import Server
from lib.waiting import Failed

# A name with its sorted labels.
Series = tuple[str, tuple[tuple[str, str], ...]]
Samples = dict[Series, float]

# What the exporter's dashboards and alerts use, and awesome-prometheus-alerts, and the common charts and operators.
USED_ELSEWHERE = """
    up uptime_in_seconds connected_clients blocked_clients commands_total commands_duration_seconds_total db_keys
    db_keys_expiring expired_keys_total evicted_keys_total keyspace_hits_total keyspace_misses_total memory_used_bytes
    memory_max_bytes memory_used_rss_bytes net_input_bytes_total net_output_bytes_total connected_slaves
    master_last_io_seconds_ago total_system_memory_bytes cluster_state cluster_slots_fail cluster_slots_pfail
    instance_info master_link_up config_maxclients rejected_connections_total rdb_last_save_timestamp_seconds
    commands_processed_total cluster_slots_ok master_repl_offset slave_repl_offset rdb_changes_since_last_save
    connected_slave_offset_bytes sentinel_master_ok_sentinels sentinel_master_ok_slaves sentinel_master_sentinels
    sentinel_master_slaves
"""
# The exporter cannot ask a sentinel for its parameters. It then assumes 16 empty databases.
NOT_AT_SENTINELS = {"redis_config_maxclients", "redis_db_keys", "redis_db_keys_expiring"}
# The exporter's connection and its requests take memory.
MEMORY_SLACK_BYTES = 1 << 20
# A node answers with the same body for a second.
CACHED_S = 1.1
# promtool's advice on names. The exporter's names do not follow it, and ours must be the same.
ADVICE = re.compile(r"redis_\w+ .*(should|no help text|use base unit)")


def required_names() -> set[str]:
    shipped = (SHIPPED / "alerts.yml").read_text() + (SHIPPED / "dashboard.json").read_text()
    return {f"redis_{name}" for name in USED_ELSEWHERE.split()} | set(re.findall(r"\bredis_(?!exporter)\w+", shipped))


def parse(text: str) -> Samples:
    """Empty labels are left out, as Prometheus does. So is `message`, a sentence that changes with the figures in it."""
    samples = {}
    for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.MULTILINE):
        pairs = re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels)
        samples[name, tuple(sorted(pair for pair in pairs if pair[1] and pair[0] != "message"))] = float(value)
    return samples


def agrees(name: str, ours: float | None, before: float | None, after: float | None) -> bool:
    """Whether our value lies between those that the exporter had before and after it."""
    if ours is None or before is None or after is None:
        return ours is None and None in (before, after)
    if name == "redis_connected_clients":
        # The exporter counts itself.
        ours += 1
    slack = MEMORY_SLACK_BYTES if name.startswith("redis_memory_used") else abs(ours) * 1e-9
    return min(before, after) - slack <= ours <= max(before, after) + slack


class Exporter:
    def __init__(self, stack: ExitStack, home: Path) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        options = [f"-web.listen-address={self.address}", "-redis.addr=", "-include-system-metrics", "-connection-timeout=60s"]
        start_program(stack, ["prometheus-redis-exporter", *options], home / "exporter.log")
        wait_for("the exporter serves", lambda: bool(get(f"http://{self.address}/health")))

    def scrape(self, node: Server) -> Samples:
        return parse(get(f"http://{self.address}/scrape?target={node.endpoint}"))


class Comparison:
    """Of one node. A gauge may move to and fro between two scrapes, so a series must agree in one round, not in each."""

    def __init__(self, exporter: Exporter, kind: str, node: Server) -> None:
        self.exporter, self.node, self.required = exporter, node, required_names()
        if kind == "a sentinel":
            self.required -= NOT_AT_SENTINELS
        self.agreed: set[Series] = set()
        self.differing: dict[Series, str] = {}
        self.ours: Samples = {}
        self.theirs = exporter.scrape(node)
        wait_for(f"{kind} has the exporter's series", self.compare)

    def compare(self) -> bool | str:
        before = self.exporter.scrape(self.node)
        time.sleep(CACHED_S)
        self.ours = parse(get(url(self.node, "/metrics")))
        self.theirs = self.exporter.scrape(self.node)
        values = {it: (self.ours.get(it), before.get(it), self.theirs.get(it)) for it in self.ours | self.theirs}
        self.agreed |= {it for it, three in values.items() if it in self.ours and agrees(it[0], *three)}
        self.differing = {
            it: "{} here, {} and {} there".format(*three)
            for it, three in values.items()
            if it not in self.agreed and not agrees(it[0], *three)
        }
        wrong = {series: text for series, text in self.differing.items() if series[0] in self.required}
        return not wrong or str(wrong)


def names(series: Samples | set[Series] | dict[Series, str]) -> set[str]:
    return {name for name, _ in series if name.startswith("redis_")}


def compare(exporter: Exporter, deployments: Deployments) -> None:
    kinds = deployments.one_of_each_kind()
    with ThreadPoolExecutor(len(kinds)) as pool:
        comparisons = list(pool.map(lambda kind: Comparison(exporter, kind, kinds[kind]), kinds))
    agreed = set().union(*(it.agreed for it in comparisons))
    if unseen := required_names() - names(agreed):
        raise Failed(f"no node has {sorted(unseen)}")
    ours, theirs = (set().union(*(names(getattr(it, side)) for it in comparisons)) for side in ("ours", "theirs"))
    differing = set().union(*(names(it.differing) for it in comparisons)) & ours & theirs - NOT_AT_SENTINELS
    print(f"  {len(required_names())} required families agree at {len(kinds)} kinds of nodes. The exporter has {len(theirs)}")
    for title, listed in (("only there", theirs - ours), ("only here", ours - theirs), ("other values or labels", differing)):
        print(f"  {title}: {' '.join(sorted(name.removeprefix('redis_') for name in listed)) or 'none'}")


def check_format(deployments: Deployments) -> None:
    for kind, node in deployments.one_of_each_kind().items():
        checked = promtool("check", "metrics", text=get(url(node, "/metrics")))
        complaints = [line for line in checked.stdout.splitlines() if not ADVICE.match(line)]
        # 3 means that the text was parsed, and that there is advice.
        if complaints or checked.returncode not in (0, 3):
            raise Failed(f"promtool check metrics, at {kind}: {complaints}")


def give_figures_values(stack: ExitStack, server: Server) -> None:
    """Makes the counters differ from 0 and from each other, so that a series with the wrong field cannot agree."""
    evict_keys(server)
    client = server.connect()
    stack.callback(client.close)
    requests: list[list[object]] = [["SET", f"kept:{n}", n] for n in range(11)]
    requests += [["SET", f"volatile:{n}", n, "EX", 86400] for n in range(5)]
    requests += [["SET", f"short:{n}", n, "PX", 1] for n in range(3)]
    requests += [["GET", key] for key in ["kept:0"] * 13 + ["missing"] * 7]
    requests += [["LPUSH", "kept:0", "x"], ["SELECT", 3], ["SET", "a", "b"]]
    client.pipeline(requests)
    client.socket.sendall(encode(["BLPOP", "never", 0]))
    reject_connection(server)
    wait_for("keys expire, and a client blocks", lambda: server.number("expired_keys") == 3 and server.number("blocked_clients"))


def evict_keys(server: Server) -> None:
    server.call("MSET", *(f"evicted:{n // 2}" for n in range(2 * 17)))
    server.call("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
    wait_for("all keys are evicted", lambda: server.call("DBSIZE") == 0)
    server.call("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", "1gb")


def reject_connection(server: Server) -> None:
    server.set("maxclients", 1)
    with suppress(OSError):
        server.connect().reply()
    server.set("maxclients", 900)
