"""Runs servers under the whole system call filter of Debian's redis-server.service, which kills at a forbidden call.

  ci/sandbox [--ours PROGRAM] [CASE...]

  server    AOF, saves, CONFIG REWRITE, ACL SAVE, I/O threads, and a replica that follows over TLS.
  sentinel  A sentinel promotes a replica, and saves that.
  cluster   Two nodes meet, and one replicates the other.
  flex      Cold values are written, read, saved and sent to a replica, and their space is given back.
  rounds    Busy clients are served, also if the filter lacks a call of asynchronous I/O.
  proof     Without fdatasync the first case is killed. This shows that the filter is in force.

Every process must end with status 0 after SIGTERM. A failed case keeps its folder. Takes some seconds.
"""

import os
import shlex
import signal
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lib.cases import FAILURES, Runner, Setup, case_parser
from lib.ports import free_port
from lib.programs import ROOT
from lib.resp import Connection
from lib.servers import Server
from lib.topologies.site import Launch
from lib.waiting import Failed, wait_for

NOBODY = 65534
# Of 1 MB each. They fill more segments than the file keeps when it is empty.
COLD_KEYS = 120


class Sandboxed:
    """Servers under the filter, each in a directory of its own."""

    def __init__(self, setup: Setup) -> None:
        self.setup = setup
        self.filter = [sys.executable, str(Path(__file__).with_name("filtered.py"))]
        self.servers: list[Server] = []

    def file(self, name: str, text: str) -> Path:
        path = self.setup.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        if os.geteuid() == 0:
            # A server that replaces a file of another owner would like to call chown.
            os.chown(path, NOBODY, NOBODY)
        return path

    def start(self, name: str, *lines: str, options: tuple[str, ...] = ()) -> Server:
        config = self.file(f"{name}/redis.conf", "\n".join(["repl-diskless-sync-delay 0", *lines, ""]))
        command = shlex.join([*self.filter, self.setup.ours, str(config)])
        self.servers.append(self.setup.start(name, *options, launch=Launch(command=command)))
        return self.servers[-1]

    def killed_by_filter(self) -> list[str]:
        return [server.name for server in self.servers if server.process.poll() == -signal.SIGSYS]


def tls_lines(port: int) -> list[str]:
    node, authority = (ROOT / "tests/data/tls" / name for name in ("node.pem", "authority.pem"))
    return [f"tls-port {port}", f'tls-cert-file "{node}"', f'tls-key-file "{node}"', f'tls-ca-cert-file "{authority}"']


def run_in_background(server: Server, command: str, field: str) -> None:
    server.call(command)
    wait_for(f"{command} ends", lambda: server.info(field) == "0")


def save_everything(server: Server) -> None:
    for command in ["SAVE", "CONFIG REWRITE", "ACL SETUSER app on", "ACL SAVE", "ACL LOAD", "MEMORY PURGE"]:
        server.call(*command.split())
    for command, field in [("BGSAVE", "rdb_bgsave_in_progress"), ("BGREWRITEAOF", "aof_rewrite_in_progress")]:
        run_in_background(server, command, field)
    if {server.info("rdb_last_bgsave_status"), server.info("aof_last_bgrewrite_status")} != {"ok"}:
        raise Failed("a save has failed")


def server_case(sandboxed: Sandboxed) -> None:
    port, users = free_port(), sandboxed.file("users.acl", "")
    lines = ["io-threads 2", "io-threads-always-active yes", f'aclfile "{users}"', *tls_lines(port)]
    primary = sandboxed.start("primary", *lines, options=("--save", "3600 1"))
    primary.call("SAVE")
    primary.set("appendonly", "yes")
    wait_for("the AOF is begun", lambda: primary.info("aof_rewrite_in_progress") == "0")
    primary.call("EVAL", "redis.call('SET', 'large', string.rep('x', 9e6))", 0)
    save_everything(primary)
    following = [f"replicaof localhost {port}", "tls-replication yes", "appendonly yes"]
    replica = sandboxed.start("replica", *following, *tls_lines(free_port()))
    wait_for("the link is up", replica.link_up)
    wait_for("an I/O thread reads", lambda: primary.number("io_threaded_reads_processed"))
    primary.call("SET", "a", 1)
    wait_for("the replica has the write", lambda: replica.call("GET", "a") == b"1")
    wait_for("the replica has its AOF", lambda: replica.info("aof_rewrite_in_progress") == "0")


def sentinel_case(sandboxed: Sandboxed) -> None:
    primary = sandboxed.start("primary")
    replica = sandboxed.start("replica", f"replicaof 127.0.0.1 {primary.port}")
    wait_for("the link is up", replica.link_up)
    monitor = f"sentinel monitor main 127.0.0.1 {primary.port} 1"
    sentinel = sandboxed.start("sentinel", monitor, options=("--sentinel",))
    wait_for("a failover begins", lambda: sentinel.call("SENTINEL", "FAILOVER", "main") == "OK", pause=0.1)
    config = Path(sentinel.home, "redis.conf")
    wait_for("the new primary is saved", lambda: f"monitor main 127.0.0.1 {replica.port} " in config.read_text())


def cluster_case(sandboxed: Sandboxed) -> None:
    bus = free_port()
    primary = sandboxed.start("primary", "cluster-enabled yes", f"cluster-port {bus}")
    replica = sandboxed.start("replica", "cluster-enabled yes", f"cluster-port {free_port()}")
    primary.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
    replica.call("CLUSTER", "MEET", "127.0.0.1", primary.port, bus)
    wait_for("the nodes meet", lambda: replica.call("CLUSTER", "REPLICATE", primary.call("CLUSTER", "MYID")) == "OK")
    wait_for("the cluster serves", lambda: primary.call("SET", "a", 1) == "OK")
    wait_for("the replica has the write", lambda: replica.call("DBSIZE") == 1)


def flex_case(sandboxed: Sandboxed) -> None:
    lines, value = ["enable-flex yes", "flex-hot-threshold 0"], b"x" * (1 << 20)
    primary = sandboxed.start("primary", *lines)
    for key in range(COLD_KEYS):
        primary.call("SET", key, value)
    wait_for("all values are cold", lambda: primary.number("flex_cold_keys") == COLD_KEYS)
    if {primary.call("GET", 0), primary.call("EVAL", "return redis.call('GET', '1')", 0)} != {value}:
        raise Failed("a cold value is wrong")
    primary.call("SAVE")
    replica = sandboxed.start("replica", *lines, f"replicaof 127.0.0.1 {primary.port}")
    wait_for("the replica has the values", lambda: replica.call("GET", 2) == value)
    before = primary.number("flex_file_bytes")
    primary.call("FLUSHALL")
    wait_for("the file shrinks", lambda: primary.number("flex_file_bytes") < before)


def rounds_case(sandboxed: Sandboxed) -> None:
    whole = sandboxed.filter
    for call in ["", "io_setup", "io_submit", "io_getevents"]:
        sandboxed.filter = [*whole, "--without", call] if call else whole
        server = sandboxed.start(f"rounds-{call}", "io-threads 1")
        clients = [server.connect() for _ in range(8)]
        for _ in range(30):
            ping_together(server, clients)
        if ("[aio]" in Path(f"/proc/{server.process.pid}/maps").read_text()) == bool(call):
            raise Failed(f"{server.name} has made the wrong choice about asynchronous I/O")


def ping_together(server: Server, clients: list[Connection]) -> None:
    server.process.send_signal(signal.SIGSTOP)
    for client in clients:
        client.socket.sendall(b"PING\r\n")
    server.process.send_signal(signal.SIGCONT)
    if {client.reply() for client in clients} != {"PONG"}:
        raise Failed("a reply is wrong")


def proof_case(sandboxed: Sandboxed) -> None:
    sandboxed.filter += ["--without", "fdatasync"]
    try:
        server_case(sandboxed)
    except OSError:
        wait_for("the filter kills the server", sandboxed.killed_by_filter)
        sandboxed.servers.pop()
    else:
        raise Failed("the filter has no effect")


def under_filter(setup: Setup, case: Callable[[Sandboxed], None]) -> str:
    sandboxed = Sandboxed(setup)
    try:
        case(sandboxed)
        for server in sandboxed.servers:
            server.terminate(60)
    except FAILURES as error:
        killed = "".join(f"\n    {name} was killed by the filter" for name in sandboxed.killed_by_filter())
        raise Failed(f"{error}{killed}") from None
    return f"{len(sandboxed.servers)} processes have ended in order"


def main() -> None:
    cases = {"server": server_case, "sentinel": sentinel_case, "cluster": cluster_case, "flex": flex_case, "rounds": rounds_case, "proof": proof_case}
    runner = Runner(case_parser("ci/sandbox", __doc__), {name: partial(under_filter, case=case) for name, case in cases.items()})
    runner.run(own_networks=False)
