"""Configurations and files with which a server must not start, and what it says about them."""

import shutil
import subprocess
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from lib.cases import Case, Setup
from lib.checks import expect, expect_in, require
from lib.commands import run
from lib.modules.catalog import (
    HELLOTYPE,
    HELLOWORLD,
    Module,
    build_fixture,
    log_of,
    start,
)
from lib.modules.datasets import DATASETS
from lib.modules.persistence import AOF, snapshot, wait_for_snapshots
from lib.resp import Refused
from lib.waiting import PATIENCE, Failed, wait_for

GROUP = ["appendonly yes", "group main 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003"]
# The module, the lines that exclude it, and the parameter that the refusal must name.
COMBINATIONS = {
    "group": (HELLOTYPE, GROUP, "group-trust-module"),
    "other-trusted": (HELLOTYPE, [*GROUP, "group-trust-module graph"], "group-trust-module"),
    "strong-cluster": (HELLOTYPE, [*GROUP, "group-trust-module hellotype", "cluster-enabled yes"], "cluster-enabled"),
    "flex": (HELLOTYPE, ["maxmemory 100mb", "enable-flex yes"], "enable-flex"),
    "region": (HELLOWORLD, ["region eu"], "region"),
    "no-preamble": (HELLOTYPE, ["aof-use-rdb-preamble no"], "aof-use-rdb-preamble"),
}


def write_config(setup: Setup, lines: Sequence[str]) -> Path:
    (data := setup.home / "server").mkdir(exist_ok=True)
    (file := setup.home / "seawall.conf").write_text("\n".join(["port 7001", "bind 127.0.0.1", f"dir {data}", *lines, ""]))
    return file


def failed_start(setup: Setup, file: Path, *options: str) -> str:
    """Returns the output."""
    try:
        done = subprocess.run([setup.ours, file, *options], capture_output=True, errors="replace", timeout=PATIENCE, check=False)
    except subprocess.TimeoutExpired:
        raise Failed(f"the server runs with {file}") from None
    require(done.returncode == 1, f"the start ends with {done.returncode}: {done.stdout[-500:]}{done.stderr[-500:]}")
    return done.stdout + done.stderr


def expect_refusal(setup: Setup, lines: Sequence[str], *causes: str, options: Sequence[str] = ()) -> str:
    """The last line must be blamed. Its quotation does not count as naming a cause."""
    file = write_config(setup, lines)
    output = failed_start(setup, file, *options)
    expect_in("the refusal", output, f"{file}, at line {len(file.read_text().splitlines())}\n")
    for cause in causes:
        expect_in("the refusal", output.replace(lines[-1], ""), cause)
    return output.strip().splitlines()[-1]


def combination(setup: Setup, name: str) -> str:
    module, lines, parameter = COMBINATIONS[name]
    return expect_refusal(setup, [*lines, module.line()], module.path.stem, parameter)


def missing_file(setup: Setup) -> str:
    return expect_refusal(setup, [f"loadmodule {setup.home}/absent.so"], "No such file")


def no_library(setup: Setup) -> str:
    (file := setup.home / "text.so").write_text("This is no library.\n" * 10)
    file.chmod(0o755)
    return expect_refusal(setup, [Module(file).line()], "invalid ELF header")


def missing_library(setup: Setup) -> str:
    library = build_fixture(setup).path.rename(setup.home / "libneeded.so")
    module = build_fixture(setup, f"-L{setup.home}", "-Wl,--no-as-needed", "-lneeded")
    library.unlink()
    return expect_refusal(setup, [module.line()], "libneeded.so")


def miscompiled(setup: Setup, flag: str, cause: str) -> str:
    return expect_refusal(setup, [build_fixture(setup, flag).line()], cause)


def failing_module(setup: Setup) -> str:
    return expect_refusal(setup, [build_fixture(setup).with_arguments("fail").line()], "fail")


def loaded_twice(setup: Setup) -> str:
    second = Module(Path(shutil.copy(HELLOWORLD.path, setup.home / "second.so")))
    return expect_refusal(setup, [HELLOWORLD.line(), second.line()])


def unknown_parameter(setup: Setup) -> str:
    return expect_refusal(setup, [HELLOWORLD.line(), "helloworld.absent 1"])


def in_sentinel(setup: Setup) -> str:
    return expect_refusal(setup, [HELLOWORLD.line()], "sentinel", options=["--sentinel"])


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def unclaimed(setup: Setup, dataset: str, name: str, command: str) -> str:
    """`command` makes the snapshot. Without one, the AOF has the module's commands."""
    data, options = DATASETS[dataset], () if command == "BGSAVE" else AOF
    server = start(setup, "server", data.module, *options)
    wait_for_snapshots(server)
    data.write(server, 0)
    if command:
        snapshot(server, command)
        # Any start removes the files that a rewrite has replaced.
        wait_for("the replaced files are gone", lambda: not list(Path(server.home).rglob("appendonly.aof.1.*")))
    server.shut_down("NOSAVE")
    before = files_in(Path(server.home))
    for lines in ([], [build_fixture(setup).with_arguments("typed").line()]):
        expect_in("the refusal", failed_start(setup, write_config(setup, lines), *options).lower(), name)
        require(files_in(Path(server.home)) == before, "the refused start has changed the files")
    return f"{name} is named, with no module and with another one, and the files stay as they are"


def unopened(setup: Setup) -> str:
    mark = setup.home / "opened"
    module = build_fixture(setup, f'-DMARK="{mark}"')
    run(setup.ours, "--check-config", write_config(setup, [module.line()]))
    for name in ("rejson", "redisgraph"):
        start(setup, name, Module(Path(shutil.copy(module.path, setup.home / f"{name}.so"))))
    require(not mark.exists(), "the library was opened")
    start(setup, "server", module)
    require(mark.exists(), "the library leaves no mark when it is opened")
    return "--check-config runs no code of a module, and the files of built-in and skipped modules are not opened"


def similar_names(setup: Setup) -> str:
    module = build_fixture(setup)
    for name in ("json-schema", "search-guard", "rejson.extras", "rejson.Linux-x86_64.2.8.4", "redisgraph"):
        file = Module(Path(shutil.copy(module.path, setup.home / f"{name}.so")))
        server = start(setup, name, file)
        is_loaded = not isinstance(server.reply_to("FIXTURE.CALL", "PING"), Refused)
        expect(f"whether {name}.so is loaded", is_loaded, name in ("json-schema", "search-guard", "rejson.extras"))
        server.shut_down("NOSAVE")
        expect_in("the log", log_of(server), str(file.path))
    return "a file whose name only begins like a built-in module's is loaded, and the log names each file"


CASES: dict[str, Case] = {
    "missing-file": missing_file,
    "no-library": no_library,
    "missing-library": missing_library,
    "missing-function": partial(miscompiled, flag="-DCALL_UNDEFINED", cause="undefined_function"),
    "no-entry-point": partial(miscompiled, flag="-fvisibility=hidden", cause="Module_OnLoad"),
    "clash": partial(miscompiled, flag='-DCLASH="json.set"', cause="json.set"),
    "failing": failing_module,
    "twice": loaded_twice,
    "parameter": unknown_parameter,
    "sentinel": in_sentinel,
    **{name: partial(combination, name=name) for name in COMBINATIONS},
    "unclaimed/rdb": partial(unclaimed, dataset="hellotype", name="hellotype", command="BGSAVE"),
    "unclaimed/graph": partial(unclaimed, dataset="falkordb-4.16", name="graphdata", command="BGSAVE"),
    "unclaimed/aof-base": partial(unclaimed, dataset="hellotype", name="hellotype", command="BGREWRITEAOF"),
    "unclaimed/aof": partial(unclaimed, dataset="hellotype", name="hellotype.insert", command=""),
    "unopened": unopened,
    "similar-names": similar_names,
}
