"""ci/release: the files of three platforms become one release, also under other names.

The server for macOS is a stand-in that zig links and signs. The packages of the other Linux are this machine's under their names.
"""

import io
import json
import shutil
import tarfile
import zipfile
from contextlib import redirect_stdout
from dataclasses import replace
from pathlib import Path

from lib.checks import expect, expect_in
from lib.commands import attempt, run
from lib.installers import python_with
from lib.manual.book import install_mdbook
from lib.package_tests import npm_platforms, wheels
from lib.package_tests.case import ARCHIVE, NPM_PACKAGE, WHEEL, Case
from lib.package_tests.libraries import wheel_tools
from lib.package_tests.simulator import expect_status
from lib.packages.checksums import write_files
from lib.packages.debian import base_layer
from lib.packages.licenses import dependencies
from lib.packages.names import read_names
from lib.packages.npm import npm_for_all, programs_in
from lib.packages.platforms import LINUX_ARM, LINUX_X86, MACOS, this_platform
from lib.packages.version import source_version
from lib.programs import CACHE, ROOT

RELEASE = ROOT / "ci/release"
STAND_IN = 'int puts(const char *); int main(void) { return puts("Seawall server v=" VERSION " stand-in"); }'
OTHER_NAMES = """pypi = "Example.Store"
npm = "@example/store"
npm_platform_prefix = "@example/store-"
image = "registry.example:5000/team/store"
simulator_image = "team/store-sim"
"""


def zig() -> Path:
    return python_with(CACHE / "zig", "ziglang==0.15.2")


def prepare() -> None:
    zig()
    wheel_tools()
    install_mdbook()
    base_layer(may_be_old=True)
    # Fetches the crates that only macOS needs, for their licenses.
    dependencies(MACOS.rust_target, ())


def server_for_macos(case: Case, version: str) -> Path:
    source, program = case.home / "stand-in.c", case.home / f"seawall-{version}"
    source.write_text(STAND_IN)
    words = ["cc", "-target", "aarch64-macos.11.0", f'-DVERSION="{version}"', source, "-o", program]
    run(zig(), "-m", "ziglang", *words, env={"ZIG_GLOBAL_CACHE_DIR": str(CACHE / "zig-cache")})
    return program


def other_linux(case: Case) -> Path:
    ours, folder = this_platform(), case.home / "other-linux"
    other = LINUX_ARM if ours == LINUX_X86 else LINUX_X86
    renamed = {file: file.name.replace(ours.machine, other.machine).replace(ours.architecture, other.architecture) for file in case.packages.iterdir()}
    files = {name: file.read_bytes() for file, name in renamed.items() if name != file.name}
    programs = {other: programs_in(case.package(NPM_PACKAGE), ours)}
    (files[renamed[case.package(NPM_PACKAGE)]],) = npm_for_all(programs, source_version(), read_names(), npm_platforms.FORM).values()
    quietly_write(files, folder)
    return folder


def quietly_write(files: dict[str, bytes], folder: Path) -> None:
    with redirect_stdout(io.StringIO()):
        write_files(files, folder)


def release(case: Case) -> str:
    program, mac, whole = server_for_macos(case, source_version()), case.home / "mac", case.home / "whole"
    run(RELEASE, "--program", program, "--fast", "--output", mac)
    check_mac_packages(replace(case, packages=mac), program)
    parts = [case.packages, other_linux(case), mac]
    run(RELEASE, "--gather", *parts, "--fast", "--tag", f"v{source_version()}", "--output", whole)
    check_whole(replace(case, packages=whole))
    check_refused_parts(case, parts)
    check_refused_programs(case, program)
    return f"{len(list(whole.iterdir()))} files from three parts, the wheel that each platform gets, and what is refused"


def check_mac_packages(case: Case, program: Path) -> None:
    """Each has the bytes that the linker has signed."""
    for pattern in ["*-macos-arm64.tar.gz", "*-macos-arm64-npm.tar.gz"]:
        with tarfile.open(case.package(pattern)) as archive:
            expect(f"the programs in {pattern}", [Path(name).name for name in archive.getnames() if "/bin/" in name and "." not in Path(name).name], ["seawall"])
        run("tar", "xf", case.package(pattern), cwd=case.folder("unpacked"))
    with zipfile.ZipFile(case.package("*-macosx_11_0_arm64.whl")) as wheel:
        wheel.extractall(case.folder("unpacked"))
    copies = [file.read_bytes() for pattern in ["bin/seawall", "scripts/seawall"] for file in case.folder("unpacked").rglob(pattern)]
    expect("which copies are unchanged", [copy == program.read_bytes() for copy in copies], [True] * 3)


def check_whole(case: Case) -> None:
    checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=case.packages).splitlines()
    expect("the number of files with a checksum", len(checked), len(list(case.packages.iterdir())) - 1)
    expect_in("the book", run("tar", "tf", case.package("*-manual.tar.gz")), "-manual/running.html\n")
    for platform in ["linux-x64", "linux-arm64", "darwin-arm64"]:
        expect_in("the npm package", run("tar", "tf", case.package(f"*-{source_version()}-npm.tar.gz")), f"/{platform}/bin/seawall\n")
        expect_in("the packages for a registry", run("tar", "tf", case.package("*-for-npm-publish.tar")), f"platforms/{platform}.tgz\n")
    run(wheel_tools() / "twine", "check", "--strict", *case.packages.glob("*.whl"))
    wheels.check_choices(case, case.packages, read_names().pypi)
    wheels.check_explanations(case, case.package("*-any.whl"))


def expect_refusal(case: Case, reason: str, *words: object) -> None:
    done = attempt(RELEASE, "--fast", "--output", case.home / "refused", *words)
    expect_status(done, 1)
    expect_in("the refusal", done.stderr, reason)
    expect("whether files were written", (case.home / "refused").exists(), False)


def check_refused_parts(case: Case, parts: list[Path]) -> None:
    *linux, mac = parts
    expect_refusal(case, "-macos-arm64.tar.gz is missing", "--gather", *linux)
    expect_refusal(case, "is there 2 times", "--gather", *parts, mac)
    expect_refusal(case, "the tag is v0.0.1", "--gather", *parts, "--tag", "v0.0.1")
    expect_refusal(case, "must be empty", "--gather", *parts, "--output", mac)
    run(ROOT / "ci/package", "--program", server_for_macos(case, "0.0.1"), "--output", old := case.home / "old")
    expect_refusal(case, "seawall-0.0.1-macos-arm64.tar.gz has another version", "--gather", *linux, old)
    damaged = shutil.copytree(mac, case.home / "damaged")
    next(damaged.glob("*_arm64.whl")).write_text("cut short")
    expect_refusal(case, "does not have its checksum", "--gather", *linux, damaged)


def check_refused_programs(case: Case, program: Path) -> None:
    changed = Path(shutil.copy(program, case.home / "changed"))
    changed.write_bytes(program.read_bytes().replace(b" stand-in", b" Stand-in"))
    expect_refusal(case, "has no valid signature", "--part", "--program", changed)
    expect_refusal(case, "has another version", "--part", "--program", server_for_macos(case, "0.0.1"))


def other_names(case: Case) -> str:
    names, programs, output = case.home / "names.toml", case.folder("archive") / "bin", case.home / "renamed"
    names.write_text(OTHER_NAMES)
    run("tar", "xf", case.package(ARCHIVE), "--strip-components=1", cwd=programs.parent)
    run(RELEASE, "--names", names, "--program", programs / "seawall", "--simulator", programs / "seawall-sim", "--fast", "--output", output)
    for check in [check_wheel_name, check_npm_name, check_image_names]:
        check(replace(case, packages=output))
    return "a release of this machine, whose helpers find their programs under other names, and whose chart names its image"


def check_wheel_name(case: Case) -> None:
    programs = wheels.new_environment(case, "venv")
    expect_in("the wheel's name", case.package(WHEEL).name, "example_store-")
    run(programs / "pip", "install", "--no-index", "--find-links", case.packages, "example-store")
    expect_in("the server's URL", run(programs / "python", "-c", "import seawall_sim\nwith seawall_sim.Server() as server: print(server.url)"), "redis://")


def check_npm_name(case: Case) -> None:
    registry = npm_platforms.publish(case, case.package("*-for-npm-publish.tar"))
    script = "const server = require('@example/store').startServer(); console.log(server.url); server.stop()"
    for label, source in {"by-name": "@example/store", "by-file": case.package(f"*-{source_version()}-npm.tar.gz")}.items():
        project = npm_platforms.new_project(case, registry, label)
        project.npm("install", source)
        npm_platforms.expect_both_programs(project)
        expect_in("the server's URL", run("node", "-e", script, cwd=project.folder), "redis://")


def check_image_names(case: Case) -> None:
    server, simulator = f"registry.example:5000/team/store:{source_version()}", f"docker.io/team/store-sim:{source_version()}"
    for pattern, name in {"*-image.tar": server, "*-image-slim.tar": f"{server}-slim", "*-image-sim.tar": simulator}.items():
        (manifest,) = json.loads(run("tar", "xOf", case.package(pattern), "index.json"))["manifests"]
        expect(f"the name of {pattern}", manifest["annotations"]["io.containerd.image.name"], name)
    expect_in("the chart's pods", run("helm", "template", "store", case.package("*.tgz"), "--set", "auth.existingSecret=own"), server)
