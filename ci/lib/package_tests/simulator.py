"""The simulator in the archive, the deb and its image, installed outside the checkout."""

from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.namespaces import Sandbox, add_bridge
from lib.package_tests.case import ARCHIVE, Case, eventually
from lib.package_tests.containers import Container, Options, unpack
from lib.package_tests.installing import NOBODY, fresh_debian
from lib.packages.debian import USER_ID
from lib.packages.program import libraries_of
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
    run("tar", "xf", case.package(ARCHIVE), "--strip-components=1", cwd=empty)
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
