"""The archive and the deb, as a new user meets them."""

import re
from pathlib import Path

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.package_tests.case import Case, call, eventually
from lib.package_tests.containers import Container, Image, Options
from lib.packages.debian import base_layer
from lib.probes import probe
from lib.waiting import Failed

NOBODY = 65534
# What the user types at the playground's prompt.
TYPED = "kill primary\n"


def expect_survived_failover(output: str) -> None:
    for pattern in [r"primary +node\d instead of node\d", r"lost +\d+ of [\d,]+ acknowledged writes"]:
        if not re.search(pattern, output):
            raise Failed(f"the playground has not printed {pattern}:\n{output[-3000:]}")


def archive(case: Case) -> str:
    """In an empty directory, by a user without a home, and without any other program on the PATH."""
    run("sha256sum", "--check", "SHA256SUMS", cwd=case.packages)
    empty = case.folder("empty", NOBODY)
    for pattern in ["*[0-9].tar.gz", "*-symbols.tar.gz"]:
        run("tar", "xf", case.package(pattern), cwd=empty)
    (program,) = empty.glob("*/bin/seawall")
    expect("the symbols in the program", attempt("nm", program).stdout, "")
    expect_in("the program's link to its symbols", run("readelf", "--string-dump=.gnu_debuglink", program), "seawall.debug")
    expect_in("the symbols", run("nm", "--no-sort", "--extern-only", program.with_suffix(".debug")), " T main\n")
    user = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "env", "-i", f"TMPDIR={empty}"]
    expect_survived_failover(run(*user, program, "playground", "sentinel", cwd=empty, stdin=TYPED))
    return "checksums, symbols, and a failover in the playground"


def lintian(case: Case) -> str:
    report = run("lintian", "--allow-root", "--fail-on", "error", case.package("*.deb"))
    warnings = sorted(set(re.findall(r"^W: \S+ (\S+)", report, re.MULTILINE)))
    return f"no error; warnings: {', '.join(warnings) or 'none'}"


def fresh_debian(case: Case, packages: Path) -> Container:
    """It also has the files and the user of Debian's Redis. Its root is the folder `root` of the test."""
    root = case.folder("root")
    run("tar", "--extract", "--numeric-owner", "--file", base_layer(may_be_old=True), "--directory", root)
    options = Options(mounts={"/packages:ro": packages}, is_read_only=False)
    return Container(case, "debian", Image(root), ["sleep", "infinity"], options)


def deb(case: Case) -> str:
    root, packages = case.folder("root"), case.folder("packages")
    run("cp", case.package("*.deb"), packages / "old.deb")
    make_newer(case, packages / "old.deb", packages / "new.deb")
    debian = fresh_debian(case, packages)
    install(debian)
    upgrade(debian)
    purge(debian, root)
    return "install, a failover in the playground, an upgrade beside a running server, purge, install again"


def make_newer(case: Case, old: Path, new: Path) -> None:
    files = case.home / "newer"
    run("dpkg-deb", "--raw-extract", old, files)
    control = files / "DEBIAN/control"
    control.write_text(re.sub(r"^Version: .*", r"\g<0>+1", control.read_text(), flags=re.MULTILINE))
    run("dpkg-deb", "-Znone", "--build", files, new)


def as_service(directory: str, config: str) -> str:
    """A script that starts a server as its unit would."""
    return f"""install -d -o seawall -g seawall {directory}; cd {directory}
        setpriv --reuid seawall --regid seawall --clear-groups seawall {config} --daemonize yes --pidfile pid --logfile log"""


def install(debian: Container) -> None:
    debian.shell("apt-get install -y /packages/old.deb")
    expect("files that differ from the package", debian.shell("dpkg --verify seawall"), "")
    expect("the configuration", debian.shell("stat -c '%U %a' /etc/seawall/main.conf"), "seawall 640")
    played = debian.attempt("setpriv", f"--reuid={NOBODY}", "seawall", "playground", "sentinel", stdin=TYPED)
    expect_survived_failover(played.stdout + played.stderr)
    debian.shell(as_service("/var/lib/seawall/main", "/etc/seawall/main.conf"))
    eventually("the server is ready", lambda: probe("127.0.0.1", 9121, "/readyz"))
    for request in ["SET greeting hello", "CONFIG SET maxmemory 123456789", "CONFIG REWRITE"]:
        call(6379, *request.split())


def upgrade(debian: Container) -> None:
    debian.shell("apt-get install -y /packages/new.deb")
    expect("the version's end", debian.shell("dpkg-query --show seawall")[-2:], "+1")
    expect("what the running server has", call(6379, "GET", "greeting"), b"hello")
    stop(debian)
    debian.shell(as_service("/var/lib/seawall/main", "/etc/seawall/main.conf"))
    eventually("the data is loaded again", lambda: call(6379, "GET", "greeting") == b"hello")
    expect("a changed parameter", call(6379, "CONFIG", "GET", "maxmemory")[1], b"123456789")
    expect("the configuration's owner", debian.shell("stat -c %U /etc/seawall /etc/seawall/main.conf").split(), ["seawall"] * 2)
    stop(debian)


def stop(debian: Container) -> None:
    pid = "/var/lib/seawall/main/pid"
    debian.shell(f"kill $(cat {pid})")
    eventually("the server ends", lambda: debian.attempt("test", "-e", pid).returncode)
    eventually("its port is free", lambda: probe("127.0.0.1", 9121, "/livez") is not True)


def purge(debian: Container, root: Path) -> None:
    debian.shell("apt-get purge -y seawall")
    left = [str(path.relative_to(root)) for path in root.rglob("*seawall*")]
    expect("what a purge leaves", left, ["var/lib/seawall"])
    expect("whether the data is kept", (root / "var/lib/seawall/main/dump.rdb").exists(), True)
    debian.shell("apt-get install -y /packages/new.deb")
    expect("the configuration", debian.shell("stat -c '%U %a' /etc/seawall/main.conf"), "seawall 640")
