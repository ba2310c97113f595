"""Builds the server, plainly or with profile-guided optimisation, and the simulator. All output goes to stderr."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from lib.commands import attempt, run
from lib.mixed_load import generator
from lib.packages.platforms import LINUX_ARM, this_platform
from lib.packages.program import SERVER, SIMULATOR
from lib.programs import ROOT, TARGET
from lib.waiting import Failed

# A build directory of its own, so that the plain build is not replaced.
GUIDED = TARGET / "pgo"
PROFILE = GUIDED / "seawall.profdata"
COUNTS = GUIDED / "counts"
# ci/common finds cargo, and removes flags from the environment that would replace ours.
WITH_CARGO = ["bash", "-c", 'source ci/common; "$@"', "bash"]
SAMPLED_FUNCTIONS = 200


def report(text: str) -> None:
    print(f"=== {text}", file=sys.stderr, flush=True)


def cargo_build(*options: str, program: str = SERVER, profile: str = "release") -> None:
    # jemalloc works only with pages up to the size that it was built for, and Arm kernels have up to 64 KB.
    pages = {"JEMALLOC_SYS_WITH_LG_PAGE": "16"} if this_platform() == LINUX_ARM else {}
    words = [*WITH_CARGO, "cargo", "build", "--locked", "--profile", profile, "--package", program, "--bin", program, *options]
    # A package is built once, so it is worth the minutes in which fat LTO uses only one core.
    words += ["--config", 'profile.release.lto = "fat"', "--config", "profile.release.codegen-units = 1"]
    if this_platform().is_linux:
        # For the archive of symbols.
        words += ["--config", 'profile.release.debug = "line-tables-only"']
    if subprocess.run(words, cwd=ROOT, env={**os.environ, **pages}, stdout=sys.stderr, check=False).returncode:
        raise Failed(f"the build of {program} has failed")


def build_plain() -> Path:
    cargo_build()
    return TARGET / "release/seawall"


def build_simulator() -> Path:
    """In the profile in which it is tested: the servers' assertions are on, and a panic unwinds, so that it is reported."""
    report("Building the simulator")
    # Its line tables would make cargo replace what ci/test has built.
    folder = TARGET / "simulator"
    # Users run their own programs against it, so its top crate is optimised too.
    settings = ["--config", "profile.sweep.package.seawall-sim.opt-level = 2", "--config", "profile.sweep.incremental = false"]
    cargo_build("--target-dir", str(folder), *settings, program=SIMULATOR, profile="sweep")
    return folder / "sweep" / SIMULATOR


def build_with(flag: str) -> Path:
    """--config adds to the flags of .cargo/config.toml. --target keeps the flag from build scripts and macros."""
    host = about_rustc("host")
    flags = f"target.{host}.rustflags = {json.dumps([flag], ensure_ascii=False)}"
    cargo_build("--target", host, "--target-dir", str(GUIDED), "--config", flags)
    return GUIDED / host / "release/seawall"


def make_profile(train: Callable[[Path], None]) -> Path:
    """`train` runs a program that counts. Each process of it writes its counts when it exits in order."""
    # What may be missing is looked for before the long build.
    profdata = find_profdata()
    generator.program()
    report("Building a server that counts its branches")
    counting = build_with(f"-Cprofile-generate={COUNTS}")
    report("Training it")
    shutil.rmtree(COUNTS, ignore_errors=True)
    os.environ.pop("LLVM_PROFILE_FILE", None)
    train(counting)
    if not (counts := sorted(COUNTS.glob("*.profraw"))):
        raise Failed(f"the training has left no counts in {COUNTS}")
    run(profdata, "merge", "--output", PROFILE, *counts)
    return PROFILE


def build_guided(profile: Path) -> Path:
    """The profile is always read from one path, because cargo takes other flags for another build."""
    content = profile.read_bytes()
    if not content.startswith(b"\xfflprofi\x81"):
        raise Failed(f"{profile} is not a profile that llvm-profdata has merged")
    if not (PROFILE.exists() and PROFILE.read_bytes() == content):
        GUIDED.mkdir(parents=True, exist_ok=True)
        PROFILE.write_bytes(content)
    report(f"Building with the profile {profile}")
    program = build_with(f"-Cprofile-use={PROFILE}")
    known = known_share(program, content)
    advice = "" if known > 0.5 else ". It is of other code or another compiler, and helps little: train again"
    report(f"The profile names {known:.0%} of the program's functions{advice}")
    return program


def known_share(program: Path, profile: bytes) -> float:
    """The compiler ignores a profile that does not fit, without a word. A profile has its functions' names as plain text."""
    names = re.findall(r" [tT] (_\S*seawall\S*?)(?:\.llvm)?(?:\.\d+)?$", run("nm", program), re.MULTILINE)
    sample = names[:: len(names) // SAMPLED_FUNCTIONS + 1]
    return sum(name.encode() in profile for name in sample) / max(len(sample), 1)


def about_rustc(field: str) -> str:
    lines = run(*WITH_CARGO, "rustc", "-vV", cwd=ROOT).splitlines()
    return next(line.removeprefix(f"{field}: ") for line in lines if line.startswith(f"{field}: "))


def find_profdata() -> str:
    """The format of the counts changes with LLVM's major version."""
    major = about_rustc("LLVM version").split(".")[0]
    libraries = Path(run(*WITH_CARGO, "rustc", "--print", "target-libdir", cwd=ROOT).strip())
    usual = [str(libraries.parent / "bin/llvm-profdata"), f"llvm-profdata-{major}", "llvm-profdata"]
    candidates = [named] if (named := os.environ.get("LLVM_PROFDATA")) else usual
    versions = {candidate: llvm_version_of(candidate) for candidate in candidates}
    if fitting := [candidate for candidate, version in versions.items() if version == major]:
        return fitting[0]
    found = "".join(f"\n  {name}: {f'LLVM {version}' if version else 'not found'}" for name, version in versions.items())
    raise Failed(
        f"profile-guided optimisation needs the llvm-profdata of LLVM {major}, as rustc has it.{found}\n"
        "Run `rustup component add llvm-tools`, or name one in LLVM_PROFDATA, or give --no-profile."
    )


def llvm_version_of(profdata: str) -> str | None:
    found = shutil.which(profdata) and re.search(r"LLVM version (\d+)", attempt(profdata, "merge", "--version").stdout)
    return found[1] if found else None
