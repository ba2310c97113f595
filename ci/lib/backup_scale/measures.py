"""Backs up one server and restores it in each way, and notes what each step costs."""

import shlex
import subprocess
import time
from dataclasses import dataclass

from lib.checks import expect
from lib.servers import Server
from lib.topologies.site import Site
from lib.usage import peak_resident_bytes
from lib.waiting import Failed, wait_for

VALUE_BYTES = 32
# DEBUG POPULATE is used in steps of this size, so that no request takes long.
STEP_KEYS = 100_000
PATIENCE_S = 3600
POLL_S = 0.005
OPTIONS = ("--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0", "--aof-history-seconds", "86400")


@dataclass(frozen=True)
class Cost:
    seconds: float
    peak_bytes: int


def run_tool(site: Site, *words: str) -> Cost:
    """The memory is polled, because the figure of wait4 is never below that of this process."""
    log, begun, peak = site.home / "tools.log", time.monotonic(), 0
    with log.open("ab") as output, subprocess.Popen([*shlex.split(site.command), *words], cwd=site.home, stdout=output, stderr=output) as tool:
        while tool.poll() is None:
            peak = max(peak, peak_resident_bytes(tool.pid))
            time.sleep(POLL_S)
    if tool.returncode:
        raise Failed(f"'{' '.join(words)}' has ended with {tool.returncode}; see {log}")
    return Cost(time.monotonic() - begun, peak)


def require_keys(server: Server, keys: int) -> None:
    expect(f"the keys of {server.name}", server.call("DBSIZE"), keys)


def fill(server: Server, keys: int) -> None:
    for first in range(0, keys, STEP_KEYS):
        server.call("DEBUG", "POPULATE", min(STEP_KEYS, keys - first), f"key:{first}", VALUE_BYTES)
    require_keys(server, keys)


def seal(server: Server) -> Cost:
    """BACKUP START to the reply of SEAL. The memory is the server's, with its data."""
    begun = time.monotonic()
    server.call("BACKUP", "START")
    wait_for("the base is written", lambda: server.call("BACKUP", "STATUS")[1] in (b"incrementing", b"failed"), PATIENCE_S)
    server.call("BACKUP", "SEAL")
    return Cost(time.monotonic() - begun, peak_resident_bytes(server.process.pid))


def flush_with_aof(server: Server) -> None:
    """The write before FLUSHALL makes a restore apply commands."""
    server.set("appendonly", "yes")
    wait_for("the AOF is written", lambda: not server.is_saving(), PATIENCE_S)
    server.call("APPEND", "key:0:0", "x")
    server.call("FLUSHALL", "ASYNC")
    server.call("WAITAOF", 1, 0, 0)


def measure(site: Site, keys: int) -> dict[str, Cost]:
    """Each result is loaded by a server, which must then have all keys. Only one server has the data at a time."""
    source = site.start("source", *OPTIONS)
    fill(source, keys)
    costs = {"BACKUP START to SEAL (the server)": seal(source), "seawall backup": run_tool(site, "backup", source.endpoint, "backup")}
    flush_with_aof(source)
    source.kill()
    costs["restore --to"] = run_tool(site, "restore", "backup", "--to", "copy")
    target = site.start("target", *OPTIONS)
    costs["restore --into"] = run_tool(site, "restore", "backup", "--into", target.endpoint)
    end_with_keys(target, keys)
    costs["restore --before-last --to"] = run_tool(site, "restore", "source", "--before-last", "FLUSHALL", "--to", "undone")
    for name in ("copy", "undone"):
        end_with_keys(site.start(name, *OPTIONS), keys)
    return costs


def end_with_keys(server: Server, keys: int) -> None:
    require_keys(server, keys)
    server.kill()
