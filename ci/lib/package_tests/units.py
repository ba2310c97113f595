"""The units of systemd. systemd only reads them. The test starts their commands, and stands in for its socket."""

import os
import re
import shlex
import socket
import subprocess
import sys
from pathlib import Path

from lib.checks import expect
from lib.commands import attempt, run, start_program
from lib.package_tests.case import PATIENCE_S, Case, eventually
from lib.probes import probe
from lib.programs import ROOT
from lib.waiting import wait_for

HTTP_PORTS = {"seawall@.service": 9121, "seawall-sentinel@.service": 9122}
# In tenths, of 10 for a service without any protection.
EXPOSURE_MAX = 20


def units(case: Case) -> str:
    root, exposures = case.folder("root"), []
    run("dpkg-deb", "--extract", case.package("*.deb"), root)
    for name, port in HTTP_PORTS.items():
        unit = case.home / name.replace("@", "@main")
        text = (root / "lib/systemd/system" / name).read_text()
        unit.write_text(re.sub(r"/(usr/bin|etc|var/lib)/seawall", lambda path: f"{root}{path[0]}", text))
        exposures.append(analyze(unit))
        supervise(case, unit, port)
    return f"exposure {' and '.join(exposures)} of 10; READY, WATCHDOG and STOPPING arrive"


def analyze(unit: Path) -> str:
    verified = attempt("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", unit)
    complaints = [line for line in verified.stderr.splitlines() if "seawall" in line]
    expect(f"what systemd-analyze finds in {unit.name}", (verified.returncode, complaints), (0, []))
    report = run("systemd-analyze", "security", "--offline=true", f"--threshold={EXPOSURE_MAX}", unit)
    return str(re.findall(r"exposure level for \S+ ([\d.]+)", report)[0])


def setting(unit: Path, name: str) -> str:
    return str(re.findall(rf"^{name}=(.*)", unit.read_text(), re.MULTILINE)[0]).replace("%i", "main")


def supervise(case: Case, unit: Path, http_port: int) -> None:
    """Runs the unit's command under the unit's system call filter, with a watchdog of a second."""
    listener = case.stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
    listener.bind(f"\0{unit.name}")
    listener.settimeout(PATIENCE_S)
    process = start(case, unit, {"NOTIFY_SOCKET": f"@{unit.name}", "WATCHDOG_USEC": "1000000"})
    for message in ["READY=1", "WATCHDOG=1", "WATCHDOG=1"]:
        receive(listener, message)
    eventually("/readyz answers 200", lambda: probe("127.0.0.1", http_port, "/readyz"))
    process.terminate()
    receive(listener, "STOPPING=1")
    # A sender waits while the socket's queue is full.
    listener.close()
    expect("the status after SIGTERM", process.wait(PATIENCE_S), 0)


def start(case: Case, unit: Path, env: dict[str, str]) -> subprocess.Popen[bytes]:
    (directory := Path(setting(unit, "WorkingDirectory"))).mkdir()
    # systemd also names the process that the watchdog is for.
    named = ["sh", "-c", 'WATCHDOG_PID=$$ exec "$@"', "sh"]
    words = [*named, sys.executable, str(ROOT / "ci/lib/sandbox/filtered.py"), *shlex.split(setting(unit, "ExecStart"))]
    return start_program(case.stack, words, unit.with_suffix(".log"), cwd=directory, env={**os.environ, **env})


def receive(listener: socket.socket, message: str) -> None:
    wait_for(f"{message} arrives", lambda: message in listener.recv(4096).decode().splitlines(), PATIENCE_S)
