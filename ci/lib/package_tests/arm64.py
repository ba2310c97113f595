"""The server, built for arm64 on another machine, under QEMU. That shows nothing about Arm's memory ordering."""

from pathlib import Path

from lib.checks import expect_in
from lib.commands import attempt, run
from lib.installers import put_on_path
from lib.package_tests.case import Case
from lib.packages.build import WITH_CARGO, about_rustc
from lib.programs import CACHE, ROOT, TARGET

TRIPLE = "aarch64-unknown-linux-gnu"
HOME = TARGET / "arm64"
PROGRAM = HOME / TRIPLE / "debug/seawall"
EMULATOR = "qemu-aarch64 -cpu neoverse-n1 -L /usr/aarch64-linux-gnu"
# A script that starts the program under QEMU. `ci/test arm64` plays the transcripts against it.
EMULATED = HOME / "seawall"
LARGEST_PAGE_BYTES = 65536


def library_source() -> Path:
    within = "lib/rustlib/src/rust/library"
    if (own := Path(run(*WITH_CARGO, "rustc", "--print", "sysroot", cwd=ROOT).strip(), within)).exists():
        return own
    put_on_path("rust-src", [f"rust-src={about_rustc('release')}"])
    return CACHE / "rust-src" / within


def build() -> None:
    """The standard library is built too, since conda-forge may lack that of this compiler for arm64."""
    env = {
        "RUSTC_BOOTSTRAP": "1",
        "__CARGO_TESTS_ONLY_SRC_ROOT": str(library_source()),
        "CARGO_INCREMENTAL": "0",
        "CARGO_PROFILE_DEV_DEBUG_ASSERTIONS": "false",
        "CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER": "aarch64-linux-gnu-gcc",
        # The packages for arm64 are built with the same page size.
        "JEMALLOC_SYS_WITH_LG_PAGE": "16",
    }
    options = ["--locked", "-Zbuild-std", "--bin=seawall", f"--target={TRIPLE}", f"--target-dir={HOME}"]
    run(*WITH_CARGO, "cargo", "build", *options, cwd=ROOT, env=env)
    EMULATED.write_text(f'#!/bin/sh\nexec {EMULATOR} "{PROGRAM}" "$@"\n')
    EMULATED.chmod(0o755)


def starts(_: Case) -> str:
    """jemalloc refuses to start if the kernel's pages are larger than those that it was built for."""
    statistics = {"_RJEM_MALLOC_CONF": "stats_print:true"}
    done = attempt(*EMULATOR.split(), "-p", LARGEST_PAGE_BYTES, PROGRAM, "--version", env=statistics)
    expect_in("the version", done.stdout, "Seawall")
    expect_in("jemalloc's statistics", done.stderr, f"Page size: {LARGEST_PAGE_BYTES}\n")
    return "it is built, and starts with pages of 64 KB"
