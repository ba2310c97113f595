"""The npm package for this platform, installed outside the checkout: its helpers, and its commands."""

import os
import pty
import shutil
import signal
import subprocess
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import urlparse

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.package_tests.case import NPM_PACKAGE, Case, call, eventually
from lib.package_tests.libraries import node_project
from lib.package_tests.simulator import expect_status, expect_verdicts
from lib.programs import PACKAGING


def npm(case: Case) -> str:
    project = shutil.copytree(node_project(), case.home / "a project", symlinks=True)
    shutil.copytree(PACKAGING / "node/tests", project, dirs_exist_ok=True)
    env = {"npm_config_offline": "true", "npm_config_cache": str(case.home / "cache")}
    run("npm", "install", "--ignore-scripts", "--no-audit", case.package(NPM_PACKAGE), cwd=project, env=env)
    expect("whether it has types", (project / "node_modules/seawall-sim/index.d.ts").exists(), True)
    expect_verdicts(partial(attempt, "npx", "seawall-sim", cwd=project, env=env))
    for check in [check_arguments, check_signals, check_terminal, check_killed_caller]:
        check(case, project / "node_modules/.bin/seawall")
    for tests in sorted((PACKAGING / "node/tests").glob("*.test.mjs")):
        run("node", "--test-reporter=spec", tests.name, cwd=project, env=env)
    return "a pass and a finding by npx; arguments, status, signals, terminal and parent of a command; the helpers' tests"


def check_arguments(case: Case, command: Path) -> None:
    """Neither a module that prints when it is preloaded nor a variable that names the command itself disturbs it."""
    (preloaded := case.home / "preloaded.js").write_text("console.log('loaded')")
    env = {"NODE_OPTIONS": f"--require={preloaded}", "SEAWALL_SERVER": str(command)}
    done = attempt(command, "test-server", "--", "sh", "-c", 'printf "%s|" "$@"; cat; exit 42', "sh", "a  b", "", "*", env=env, stdin="input")
    expect_status(done, 42)
    expect("the arguments and the input", done.stdout, "a  b||*|input")


def start_until_url(case: Case, *words: object) -> tuple[subprocess.Popen[str], int]:
    """Returns the process, and the port of the URL that is its first line."""
    process = case.stack.enter_context(subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, text=True, start_new_session=True))
    case.stack.callback(kill_group, process.pid)
    port = urlparse(process.stdout.readline().strip() if process.stdout else "").port or 0
    expect("the server's reply", call(port, "PING"), "PONG")
    return process, port


def kill_group(leader: int) -> None:
    with suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)


def is_closed(port: int) -> bool:
    try:
        call(port, "PING")
    except ConnectionRefusedError:
        return True
    return False


def check_signals(case: Case, command: Path) -> None:
    """No script can pass on SIGKILL, so the caller's child must be the program itself."""
    for number in [signal.SIGTERM, signal.SIGKILL]:
        process, port = start_until_url(case, command, "test-server")
        expect("the program of the caller's child", Path(f"/proc/{process.pid}/exe").readlink().name, "seawall")
        process.send_signal(number)
        eventually(f"the server ends after {number.name}", partial(is_closed, port))


def check_terminal(case: Case, command: Path) -> None:
    controller, terminal = pty.openpty()
    case.stack.callback(os.close, controller)
    case.stack.callback(os.close, terminal)
    words = [str(command), "test-server", "--", "sh", "-c", "test -t 0 && test -t 1 && test -t 2 && echo a terminal || echo none"]
    subprocess.run(words, stdin=terminal, stdout=terminal, stderr=terminal, timeout=120, check=True)
    expect_in("what the command's child has", os.read(controller, 4096).decode(), "a terminal")


def check_killed_caller(case: Case, command: Path) -> None:
    caller, port = start_until_url(case, "sh", "-c", '"$0" test-server; exit', command)
    caller.kill()
    eventually("the server ends after its caller", partial(is_closed, port))
