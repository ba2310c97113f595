"""The wheels, installed outside the checkout."""

import re
import shutil
import sys
from functools import partial
from pathlib import Path

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.package_tests.case import WHEEL, Case
from lib.package_tests.libraries import (
    DOWNLOADS,
    PYTHON_PACKAGES,
    download_python_packages,
    wheel_tools,
)
from lib.package_tests.simulator import expect_status, expect_verdicts
from lib.packages.program import newest
from lib.programs import PACKAGING

PRETEND = """import platform, sys
from importlib import metadata
platform.system, platform.libc_ver = lambda: sys.argv[2], lambda: ("", "")
sys.exit(metadata.entry_points(group="console_scripts")[sys.argv[1]].load()())"""


def prepare() -> None:
    download_python_packages()
    wheel_tools()


def new_environment(case: Case, name: str) -> Path:
    """The folder with the programs of a new virtual environment."""
    run(sys.executable, "-m", "venv", case.home / name)
    return case.home / name / "bin"


def wheel(case: Case) -> str:
    """The virtual environment is not activated, so the plug-in must find the programs by itself."""
    file, programs = case.package(WHEEL), new_environment(case, "venv")
    audit(file)
    install_with_uv(case, file)
    run(programs / "pip", "install", "--no-index", file)
    expect_verdicts(partial(attempt, programs / "seawall-sim", cwd=case.home))
    run(programs / "python", "-c", "import seawall_sim; open(seawall_sim.__path__[0] + '/py.typed')")
    run(programs / "pip", "install", "--no-index", "--find-links", DOWNLOADS, *PYTHON_PACKAGES)
    tests = shutil.copytree(PACKAGING / "python/tests", case.home / "tests")
    report = run(programs / "pytest", "--quiet", "--tb=short", "--basetemp", case.home / "pytest", cwd=tests)
    return f"auditwheel, twine, uv and pip; a pass and a finding; of the plug-in's tests {report.splitlines()[-1]}"


def audit(file: Path) -> None:
    run(wheel_tools() / "twine", "check", "--strict", file)
    promised = glibc_in(file.name)
    needed = glibc_in(run(wheel_tools() / "auditwheel", "show", file).partition("platform tag:")[2].strip().partition("\n")[0])
    expect("the glibc that the manual names", newest([promised, "2.34"]), "2.34")
    expect("the glibc that auditwheel finds", newest([promised, needed]), promised)


def glibc_in(text: str) -> str:
    expect_in("the platform tag", text, "manylinux_")
    return ".".join(re.findall(r"manylinux_(\d+)_(\d+)", text)[0])


def install_with_uv(case: Case, file: Path) -> None:
    run(wheel_tools() / "uv", "pip", "install", "--offline", "--no-cache", "--python", sys.executable, "--prefix", case.home / "uv", file)
    (program,) = (case.home / "uv").rglob("bin/seawall")
    expect_in("the server that uv has installed", run(program, "--version"), "Seawall server")


def check_choices(case: Case, folder: Path, name: str) -> None:
    """Which wheel of a release pip takes on each platform."""
    programs = new_environment(case, "choices")
    choices = {"manylinux_2_34_x86_64": "_x86_64", "manylinux_2_34_aarch64": "_aarch64", "macosx_15_0_arm64": "_0_arm64"}
    choices |= dict.fromkeys(["win_amd64", "musllinux_1_2_x86_64", "macosx_15_0_x86_64", "manylinux_2_5_x86_64"], "-any")
    for platform, ending in choices.items():
        # pip takes the versions of glibc that it is given literally.
        tags = [f"--platform={platform.replace('_2_34_', f'_2_{minor}_')}" for minor in range(17, 35)]
        run(programs / "pip", "download", "--no-index", "--find-links", folder, "--only-binary=:all:", *tags, name, cwd=case.folder(platform))
        expect(f"whether {platform} gets *{ending}.whl", [file.stem.endswith(ending) for file in case.folder(platform).iterdir()], [True])


def check_explanations(case: Case, portable: Path) -> None:
    """The commands of the wheel without programs, here and with the answers that Python gives elsewhere."""
    programs = new_environment(case, "portable")
    run(programs / "pip", "install", "--no-index", portable)
    done = attempt(programs / "seawall", "--version")
    expect_status(done, 127)
    expect_in("the explanation", done.stderr, "SEAWALL_SERVER")
    for command, system, advice in [("seawall", "Windows", "WSL"), ("seawall", "Linux", "musl"), ("seawall-sim", "Darwin", "only on Linux")]:
        expect_in(f"the explanation on {system}", attempt(programs / "python", "-c", PRETEND, command, system).stderr, advice)
