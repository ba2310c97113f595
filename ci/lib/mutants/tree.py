"""Draws mutants, and builds one simulator that has them all, each behind its number."""

import random
import re
import shutil
import subprocess
from collections.abc import Container, Iterable
from pathlib import Path

from lib.mutants.sites import (
    NUMBER,
    Constants,
    Fields,
    Site,
    constants,
    plain_fields,
    sites,
)
from lib.mutants.trials import CORE_TESTS
from lib.programs import ROOT

# The folders and files of each area. The first match counts.
AREAS = {
    "raft": ("src/ha/group/raft/", "src/ha/group/log.rs", "src/ha/group/membership.rs", "src/ha/group/entry.rs"),
    "group": ("src/ha/group/", "src/engine/roles/group/", "src/node/group/", "src/node/persistence/group/"),
    "replication": ("src/ha/replication/", "src/engine/roles/replication/", "src/node/replication/"),
    "persistence": ("src/data/persistence/", "src/engine/durability/persistence", "src/engine/durability/aof", "src/node/persistence/"),
    "sentinel": ("src/ha/sentinel/", "src/engine/roles/sentinel.rs", "src/node/sentinel/"),
    "cluster": ("src/ha/cluster/", "src/engine/roles/cluster/", "src/node/cluster/"),
    "regions": ("src/regions/", "src/engine/roles/regions/", "src/node/regions/"),
    "shards": ("src/ha/shard/", "src/engine/roles/shards/", "src/engine/roles/strong/", "src/node/shards/", "src/node/strong/"),
    "users": ("src/engine/clients/access/",),
    "triggers": ("src/engine/scripting/script/triggers/",),
    "engine": ("src/engine/", "src/node/background/"),
}
# The Lua machine and the statistics are no part of the engine's rules.
LEFT_OUT = re.compile(r"/tests?[/.]|_tests\.rs$|^src/engine/(scripting/lua|observability/stats)/|/released\.rs$")
HOOK = Path(__file__).with_name("switch.rs")


def area_of(file: str) -> str | None:
    return next((area for area, starts in AREAS.items() if file.startswith(starts)), None)


def tracked() -> list[str]:
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(listing, cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\0")
    return sorted(name for name in names if (ROOT / name).is_file())


def all_sites(areas: Container[str | None]) -> list[Site]:
    files = [file for file in tracked() if file.endswith(".rs") and area_of(file) in areas and not LEFT_OUT.search(file)]
    sources = {file: (ROOT / file).read_bytes() for file in files}
    structs: dict[str | None, Fields] = {}
    limits: dict[str | None, Constants] = {}
    for file, source in sources.items():
        structs.setdefault(area_of(file), {}).update(plain_fields(source))
        limits.setdefault(area_of(file), {}).update(constants(source))
    own = {file: structs[area_of(file)] | plain_fields(source) for file, source in sources.items()}
    named = {file: limits[area_of(file)] | constants(source) for file, source in sources.items()}
    return [site for file, source in sources.items() for site in sites(file, source, own[file], named[file])]


def draw(candidates: list[Site], count: int, seed: int) -> list[Site]:
    """Every site is equally likely. One that overlaps an earlier one is passed over."""
    drawn: list[Site] = []
    for site in random.Random(seed).sample(candidates, len(candidates)):
        if not any(other.file == site.file and other.start < site.end and site.start < other.end for other in drawn):
            drawn.append(site)
        if len(drawn) == count:
            break
    return drawn


def mutated(source: bytes, mutants: Iterable[tuple[int, Site]]) -> bytes:
    for number, site in sorted(mutants, key=lambda mutant: -mutant[1].start):
        text = site.text.replace(NUMBER, str(number))
        source = source[: site.start] + text.encode() + source[site.end :]
    return source


def write_copy(folder: Path, mutants: dict[int, Site]) -> None:
    """Files that are as before keep their times, so cargo does not build them again."""
    contents = {file: (ROOT / file).read_bytes() for file in tracked()}
    for file in {site.file for site in mutants.values()}:
        contents[file] = mutated(contents[file], (pair for pair in mutants.items() if pair[1].file == file))
    contents["src/base/lib.rs"] += b"pub mod mutant;\n"
    contents["src/base/mutant.rs"] = HOOK.read_bytes()
    for file, content in contents.items():
        path = folder / file
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


def cargo(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    command = ["cargo", *words, "--locked", "--quiet", "--message-format", "short", "--target-dir", "target"]
    return subprocess.run(command, cwd=folder, check=False, capture_output=True, text=True)


def refused(errors: str, mutants: list[Site]) -> set[Site]:
    """For each error of the compiler, the nearest mutant in its file."""
    found = set()
    for file, line in re.findall(r"^(\S+\.rs):(\d+):\d+: error", errors, re.MULTILINE):
        distances = {site: abs(site.line - int(line)) for site in mutants if site.file == file}
        found |= {min(distances, key=distances.__getitem__)} if distances else set()
    return found


def compiling_draw(folder: Path, candidates: list[Site], count: int, seed: int) -> list[Site]:
    """Draws a tenth more than needed, and drops those that the compiler refuses."""
    mutants = dict(enumerate(draw(candidates, count + count // 10 + 1, seed)))
    while True:
        write_copy(folder, mutants)
        checked = cargo(folder, "check", "--package", "seawall", "--lib")
        if checked.returncode == 0:
            break
        wrong = refused(checked.stderr, list(mutants.values()))
        if not wrong:
            raise SystemExit(f"ci/mutants: the copy does not compile:\n{checked.stderr}")
        # The others keep their numbers, so only the crate with the error is checked again.
        mutants = {number: site for number, site in mutants.items() if site not in wrong}
    return list(mutants.values())[:count]


def build(folder: Path, profile: str, *, has_core_tests: bool) -> Path:
    """Returns the simulator. The tests of the engine are put beside it."""
    targets = ["--package", "seawall-sim", "--bin", "seawall-sim"]
    targets += ["--package", "seawall", "--test", "engine"] if has_core_tests else []
    built = cargo(folder, "build", *targets, "--profile", profile)
    if built.returncode != 0:
        raise SystemExit(f"ci/mutants: the copy does not compile:\n{built.stderr}")
    programs = folder / "target" / ("debug" if profile == "dev" else profile)
    if has_core_tests:
        tests = [path for path in programs.glob("build/seawall/*/out/engine-*") if not path.suffix]
        shutil.copy(max(tests, key=lambda path: path.stat().st_mtime), programs / CORE_TESTS)
    return programs / "seawall-sim"
