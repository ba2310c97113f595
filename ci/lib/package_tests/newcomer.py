"""The playground and the tutorial, as a new user meets them: in a new Debian without Rust or the checkout, and not as root."""

import os
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from lib.checks import expect, require
from lib.commands import run
from lib.installers import cached, from_conda
from lib.package_tests.case import ARCHIVE, Case
from lib.package_tests.containers import Container, Image, Options
from lib.package_tests.installing import NOBODY, TYPED, expect_survived_failover
from lib.package_tests.libraries import (
    DOWNLOADS,
    TUTORIAL_PACKAGES,
    download_python_packages,
    node_project,
)
from lib.package_tests.machine import root_with
from lib.package_tests.npm_platforms import FORM
from lib.packages.names import read_names
from lib.packages.npm import npm_for_all
from lib.packages.platforms import this_platform
from lib.packages.version import source_version
from lib.packages.wheel import portable_wheel
from lib.programs import CACHE, ROOT

DEBIAN_PACKAGES = ["python3-venv"]
# Debian's own is older than the package asks for.
NODE = "nodejs=26.10.0"
TUTORIAL = ["ci/lib/test_server/tutorial.py", "docs/test-server.md", "examples/tests"]
# The manual's commands. cargo reads .cargo/config.toml only within a checkout.
CARGO_INSTALLS = ["cargo install --locked --git URL seawall", "RUSTFLAGS='--cfg madsim' cargo install --locked --git URL seawall-sim"]
CARGO_ROOT = CACHE / "cargo-install"


def node_home() -> Path:
    return cached(CACHE / "nodejs", [NODE], lambda home: from_conda(home, NODE))


def prepare() -> None:
    root_with(DEBIAN_PACKAGES)
    download_python_packages()
    node_home()
    node_project()


def new_debian(case: Case, programs: Path | None = None) -> Container:
    """`programs` is a folder with builds of the user's own."""
    run("cp", "--archive", root_with(DEBIAN_PACKAGES), case.home / "root")
    run("cp", "--archive", "--parents", *TUTORIAL, case.folder("manual"), cwd=ROOT)
    run("cp", "--archive", node_project(), case.folder("home") / "node")
    run("chown", "--recursive", "--no-dereference", f"{NOBODY}:{NOBODY}", case.home / "home")
    packages = shutil.copytree(case.packages, case.home / "packages", ignore=shutil.ignore_patterns("*.tar", "*.deb"))
    packages.chmod(0o755)
    mounts = {"/home/user": case.home / "home", "/tmp": case.folder("tmp", NOBODY), "/packages:ro": packages, "/manual:ro": case.home / "manual"}
    mounts |= {"/downloads:ro": DOWNLOADS, "/opt/node:ro": node_home()} | ({"/opt/own:ro": programs} if programs else {})
    # conda's Node.js looks for OpenSSL's file where it was installed, and ends if that path is closed to the user, as /root is.
    env = {"HOME": "/home/user", "OPENSSL_CONF": "/dev/null"}
    env |= {"SEAWALL_SERVER": "/opt/own/seawall", "SEAWALL_SIM": "/opt/own/seawall-sim"} if programs else {}
    image = Image(case.home / "root", {"Env": ["PATH=/opt/own:/usr/bin:/bin:/opt/node/bin"], "WorkingDir": "/home/user"})
    debian = Container(case, "debian", image, ["sleep", "infinity"], Options(NOBODY, env, mounts))
    expect("the user, and the compilers", debian.shell("id -u; command -v cargo rustc cc || true"), str(NOBODY))
    return debian


def fail_over(debian: Container, command: str) -> None:
    played = debian.attempt("sh", "-ec", f"{command} playground sentinel", stdin=TYPED)
    expect_survived_failover(played.stdout + played.stderr)


def follow_tutorial(debian: Container, language: str, before: str) -> None:
    debian.shell(f"{before}; python3 {' '.join(f'/manual/{path}' for path in TUTORIAL)} {language}")


def install_wheel(debian: Container) -> None:
    debian.shell("python3 -m venv venv; mkdir python")
    debian.shell(f"venv/bin/pip install --no-index --find-links /packages {read_names().pypi}")
    debian.shell(f"venv/bin/pip install --no-index --find-links /downloads {' '.join(TUTORIAL_PACKAGES)}")


def install_npm_package(debian: Container, pattern: str) -> None:
    debian.shell(f"cd node; npm install --offline --no-audit --save-dev /packages/{pattern}")


def with_wheel(case: Case) -> str:
    debian = new_debian(case)
    install_wheel(debian)
    fail_over(debian, "venv/bin/seawall")
    follow_tutorial(debian, "python", ". venv/bin/activate; cd python")
    return "pip install, a failover in the playground, and the tutorial"


def with_npm(case: Case) -> str:
    debian = new_debian(case)
    install_npm_package(debian, f"*-{this_platform()}-npm.tar.gz")
    fail_over(debian, "cd node; npx --offline seawall")
    follow_tutorial(debian, "node", "cd node")
    return "npm install, a failover in the playground, and the tutorial"


def with_own_programs(case: Case, programs: Path) -> str:
    """The packages hold no programs here, so nothing can pass without the given ones."""
    version, names = source_version(), read_names()
    for name, data in (portable_wheel(version, names, FORM) | npm_for_all({}, version, names, FORM)).items():
        (case.folder("portable") / name).write_bytes(data)
    debian = new_debian(replace(case, packages=case.folder("portable")), programs)
    fail_over(debian, "seawall")
    install_wheel(debian)
    install_npm_package(debian, "*-npm.tar.gz")
    # The packages' commands would hide the user's own.
    debian.shell("rm venv/bin/seawall venv/bin/seawall-sim; ln -sf /opt/own/seawall /opt/own/seawall-sim node/node_modules/.bin")
    follow_tutorial(debian, "python", ". venv/bin/activate; cd python")
    follow_tutorial(debian, "node", "cd node")
    return "a failover in the playground, and the tutorial in both languages"


def with_archive(case: Case) -> str:
    run("tar", "xf", case.package(ARCHIVE), "--strip-components=1", cwd=case.folder("archive"))
    return with_own_programs(case, case.home / "archive/bin")


def cargo_install() -> None:
    """Installs the commit HEAD. cargo builds nothing if it has installed that commit already."""
    prepare()
    env = {name: value for name, value in os.environ.items() if not name.endswith(("RUSTFLAGS", "CARGO_TARGET_DIR"))}
    env |= {"CARGO_INSTALL_ROOT": str(CARGO_ROOT), "PATH": f"{env['PATH']}:{Path.home()}/.cargo/bin"}
    for command in CARGO_INSTALLS:
        require(f"`{command}`" in (ROOT / "docs/running.md").read_text(), f"docs/running.md lacks `{command}`")
        with tempfile.TemporaryDirectory() as outside:
            subprocess.run(command.replace("URL", ROOT.as_uri()), shell=True, cwd=outside, env=env, stdout=sys.stderr, check=True)


def with_cargo(case: Case) -> str:
    return f"cargo install, {with_own_programs(case, CARGO_ROOT / 'bin')}"
