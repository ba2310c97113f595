"""The clients' own tests, from their source distributions. Exactly those in expected_failures.txt must fail."""

import os
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from lib.search.environments import HOME, REDIS, REDIS_OM, REDISVL, SOURCES, python
from lib.search.site import SearchSite
from lib.waiting import Failed


@dataclass(frozen=True)
class Suite:
    requirement: str
    arguments: Sequence[str]
    # Suites skip tests when they do not recognize the server, and that must not pass.
    skipped_max: int


REDIS_PY = ["tests/test_search.py", "--redis-url={url}/0", "--redis-mod-url={url}"]
# These test models, hosted services and an MCP server, or start a cluster with Docker.
NOT_OF_REDISVL = ["rerank", "vectorizer", "langcache", "mcp", "cluster"]
SUITES = {
    "redis-py": Suite(REDIS, REDIS_PY, 28),
    "redis-py-resp2": Suite(REDIS, [*REDIS_PY, "--protocol=2"], 28),
    # The tests of its command line use a fixed port.
    "redis-om": Suite(REDIS_OM, ["tests_sync", "--ignore=tests_sync/test_cli_migrate.py"], 0),
    "redisvl": Suite(REDISVL, ["tests/integration", *(f"--ignore-glob=tests/integration/*{it}*" for it in NOT_OF_REDISVL)], 24),
}


def fetched(requirement: str) -> Path:
    folder = HOME / requirement.replace("==", "-")
    if not folder.exists():
        download = [str(python("suites")), "-m", "pip", "download", "--quiet", "--no-deps"]
        with tempfile.TemporaryDirectory(dir=HOME) as scratch:
            subprocess.run([*download, "--no-binary", requirement.partition("==")[0], requirement], cwd=scratch, check=True)
            subprocess.run(["tar", "xf", f"{folder.name}.tar.gz"], cwd=scratch, check=True)
            Path(scratch, folder.name).rename(folder)
    if not (folder / "tests").exists():
        # redis-om's tests import each other by this name.
        (folder / "tests").symlink_to("tests_sync")
    return folder


def expected_failures(suite: str) -> Iterator[str]:
    for paragraph in Path(__file__).with_name("expected_failures.txt").read_text().split("\n\n"):
        if not paragraph.startswith("# "):
            raise Failed(f"expected_failures.txt gives no reason for: {paragraph}")
        entries = (line.split(maxsplit=1) for line in paragraph.splitlines() if not line.startswith("#"))
        yield from (test for suites, test in entries if suite in suites.split(","))


def run_pytest(suite: Suite, port: int, log: Path) -> Path:
    """Returns its report."""
    report = log.with_suffix(".xml")
    words = [str(python("suites")), "-m", "pytest", "-p", "suite_plugin", "--tb=short", "--timeout=180", f"--junitxml={report}"]
    words += [it.format(url=f"redis://127.0.0.1:{port}") for it in suite.arguments]
    variables = os.environ | {"PYTHONPATH": str(SOURCES), "SEARCH_PORT": str(port)}
    report.unlink(missing_ok=True)
    with log.open("w") as output:
        ended = subprocess.run(words, cwd=fetched(suite.requirement), env=variables, stdout=output, stderr=output, check=False)
    if ended.returncode not in (0, 1) or not report.exists():
        raise Failed(f"pytest has ended with {ended.returncode}; see {log}")
    return report


def outcomes(report: Path) -> Iterator[tuple[str, str]]:
    for case in ElementTree.parse(report).iter("testcase"):
        tags = {child.tag for child in case}
        outcome = "failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"
        yield f"{case.attrib['classname'].rpartition('.')[2]}::{case.attrib['name']}", outcome


def check(name: str, site: SearchSite) -> Iterator[str]:
    suite, server, log = SUITES[name], site.ours(), HOME / f"{name}.log"
    expected = set(expected_failures(name))
    results = list(outcomes(run_pytest(suite, server.port, log)))
    if not server.alive():
        raise Failed(f"the server has ended; {server.end_of_log()}")
    counts, failed = Counter(it for _, it in results), {test for test, it in results if it == "failed"}
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped; see {log}")
    yield from (f"{test} has failed" for test in sorted(failed - expected))
    yield from (f"{test} is in expected_failures.txt, and has not failed" for test in sorted(expected - failed))
    if counts["skipped"] > suite.skipped_max:
        yield f"{counts['skipped']} tests were skipped instead of {suite.skipped_max}"
