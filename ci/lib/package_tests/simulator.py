"""The simulator in each of its packages, installed outside the checkout."""

import re
import shutil
import sys
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.namespaces import Sandbox, add_bridge
from lib.package_tests.case import Case, eventually
from lib.package_tests.containers import Container, Options, unpack
from lib.package_tests.installing import NOBODY, fresh_debian
from lib.packages.debian import USER_ID
from lib.packages.program import glibc_of, libraries_of, newest
from lib.programs import CACHE, PACKAGING
from lib.resp import Connection

# A client in Bash alone, which sends its request again if no reply comes.
CLIENT = r"""for _ in 1 2 3; do
    exec 3<>"/dev/tcp/$REDIS_HOST/$REDIS_PORT"
    printf '*3\r\n$5\r\nLPUSH\r\n$4\r\njobs\r\n$3\r\njob\r\n' >&3
    if read -r -t 10 <&3; then exit 0; fi
    exec 3>&-
done
exit 1"""
LOST_REPLY = "lose-reply on LPUSH jobs #1"
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
PYTHON_PACKAGES = ["pytest==9.2.0", "redis==8.2.1"]
DOWNLOADS = CACHE / "wheels"
BASH = Path("/bin/bash")


def expect_status(done: CompletedProcess[str], status: int) -> None:
    expect(f"the status after {(done.stdout + done.stderr)[-2000:]!r}", done.returncode, status)


def expect_verdicts(simulator: Callable[..., CompletedProcess[str]]) -> None:
    expect_status(simulator("test", "--case", "no-fault", "--", BASH, "-c", CLIENT), 0)
    failed = simulator("test", "--fault", LOST_REPLY, "--", BASH, "-c", CLIENT)
    expect_status(failed, 1)
    expect_in("the verdict", failed.stdout, "duplicate")


def archive(case: Case) -> str:
    empty = case.folder("empty", NOBODY)
    run("tar", "xf", case.package("*[0-9].tar.gz"), "--strip-components=1", cwd=empty)
    expect_verdicts(partial(attempt, *AS_NOBODY, "env", "-i", "bin/seawall-sim", cwd=empty))
    expect_in("the licenses", (empty / "share/doc/seawall/THIRD-PARTY-LICENSES").read_text(), "\nmadsim ")
    # This holds only if the stripped program still replaces libc's clocks and randomness.
    first, second = (run(empty / "bin/seawall-sim", "play", "--fault", "kill primary at 1 for 6", cwd=empty) for _ in range(2))
    expect("a second run of a seed", second, first)
    return "a pass and a finding as nobody, and a seed that repeats"


def deb(case: Case) -> str:
    debian = fresh_debian(case, case.packages)
    debian.shell("apt-get install -y /packages/*.deb")
    expect_verdicts(partial(debian.attempt, *AS_NOBODY, "seawall-sim"))
    return "a pass and a finding as nobody"


def image(case: Case) -> str:
    unpacked = unpack(case, "*-image-sim.tar")
    add_bridge()
    host = Sandbox(case.stack, 2)
    command = unpacked.command("serve", "--verdict", "--bind", "0.0.0.0", "--announce", host.ip, "--port", "7000")
    container = Container(case, "simulator", unpacked, command, Options(USER_ID, network=host.path))
    eventually("it is ready", lambda: "ready" in container.log.read_text().splitlines())
    write_from_outside(host.ip)
    # As in an image that is derived from it, and adds the program under test.
    run("cp", "--parents", "--dereference", BASH, *missing_libraries(unpacked.root), unpacked.root)
    expect_verdicts(partial(container.attempt, "seawall-sim"))
    expect("the status after SIGTERM", container.stop(), 0)
    return "a client on another host, a verdict at SIGTERM, a pass and a finding inside"


def missing_libraries(root: Path) -> list[Path]:
    return [library for library in libraries_of(BASH) if not (root / library.relative_to("/")).exists()]


def write_from_outside(ip: str) -> None:
    """The ports are those that the manual names."""
    with closing(Connection(7000, host=ip)) as control:
        name = dict(line.split("=", 1) for line in control.call("ENV"))["REDIS_MASTER_NAME"]
        expect("a fault", control.call("FAULT", "kill 3"), "kill 3")
    with closing(Connection(7004, host=ip)) as sentinel:
        expect("the announced primary", sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name), [ip.encode(), b"7001"])
    with closing(Connection(7007, host=ip)) as primary:
        expect("a write", primary.call("SET", "greeting", "hello"), "OK")


def download_python_packages() -> None:
    """Debian's Python has pip only in a virtual environment."""
    run(sys.executable, "-m", "venv", DOWNLOADS / "venv")
    run(DOWNLOADS / "venv/bin/pip", "download", "--dest", DOWNLOADS, *PYTHON_PACKAGES)


def wheel(case: Case) -> str:
    """The virtual environment is not activated, so the plug-in must find the program by itself."""
    file, programs = case.package("*.whl"), case.home / "venv/bin"
    run(sys.executable, "-m", "venv", programs.parent)
    run(programs / "pip", "install", "--no-index", file)
    expect_true_tag(file, programs / "seawall-sim")
    expect_verdicts(partial(attempt, programs / "seawall-sim", cwd=case.home))
    run(programs / "python", "-c", "import seawall_sim; open(seawall_sim.__path__[0] + '/py.typed')")
    run(programs / "pip", "install", "--no-index", "--find-links", DOWNLOADS, *PYTHON_PACKAGES)
    tests = shutil.copytree(PACKAGING / "python/tests", case.home / "tests")
    report = run(programs / "pytest", "--quiet", "--tb=short", "--basetemp", case.home / "pytest", cwd=tests)
    return f"its platform tag, a pass and a finding; of the plug-in's tests {report.splitlines()[-1]}"


def expect_true_tag(file: Path, program: Path) -> None:
    expect_in("the wheel's name", file.name, "-py3-none-manylinux_")
    promised = ".".join(re.findall(r"manylinux_(\d+)_(\d+)", file.name)[0])
    expect("the glibc that the manual names", newest([promised, "2.34"]), "2.34")
    expect("the glibc that the wheel needs", newest([promised, glibc_of(program)]), promised)


def npm(case: Case) -> str:
    project = shutil.copytree(PACKAGING / "node/tests", case.home / "project")
    (project / "package.json").write_text('{"private": true}')
    env = {"npm_config_offline": "true", "npm_config_cache": str(case.home / "cache")}
    run("npm", "install", "--ignore-scripts", "--no-audit", case.package("*-npm.tar.gz"), cwd=project, env=env)
    expect("whether it has types", (project / "node_modules/seawall-sim/index.d.ts").exists(), True)
    expect_verdicts(partial(attempt, "npx", "seawall-sim", cwd=project, env=env))
    run("node", "--test-reporter=spec", "helper.test.mjs", cwd=project, env=env)
    return "a pass and a finding by npx, and the helper's tests"
