"""What pytest reports for tests that use the fixture. `ci/test-packages wheel` runs this."""

import sys

import pytest
from seawall_sim._programs import SIMULATOR, find_program

pytest_plugins = ["pytester"]

HEAD = """
import pytest, redis
from redis.backoff import NoBackoff
from redis.retry import Retry

@pytest.fixture
def client(seawall):
    client = redis.from_url(seawall.url, socket_timeout=2, retry=Retry(NoBackoff(), 3))
    yield client
    # The deployment must outlive the fixtures that depend on it.
    client.flushall()
"""
DUPLICATE = """
def test_push(seawall, client):
    seawall.fault("lose-reply on LPUSH jobs #1")
    client.lpush("jobs", "job")
"""
HARMLESS = """
def test_count(client):
    assert client.incr("count") == 1
"""


def run(pytester: pytest.Pytester, tests: str, *wrapper: str) -> pytest.RunResult:
    pytester.makepyfile(test_it=HEAD + tests)
    return pytester.run(*wrapper, sys.executable, "-m", "pytest", "--strict-markers", timeout=600)


def run_attached(pytester: pytest.Pytester, tests: str) -> pytest.RunResult:
    return run(pytester, tests, find_program(SIMULATOR), "test", "--case", "no-fault", "--show-output", "--")


def test_finding_fails_only_its_test_with_the_verdict(pytester: pytest.Pytester) -> None:
    result = run(pytester, DUPLICATE + HARMLESS)
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(["*_ test_push _*", "FOUND*duplicate*"], consecutive=True)


def test_own_failure_is_reported_once_with_the_verdict(pytester: pytest.Pytester) -> None:
    result = run(pytester, DUPLICATE + "    assert client.llen('jobs') == 1")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*assert 2 == 1*", "*duplicate*"])


def test_nearest_marker_sets_a_limit(pytester: pytest.Pytester) -> None:
    markers = "pytestmark = pytest.mark.seawall(max_duplicates=0, topology='single')\n@pytest.mark.seawall(max_duplicates=1)"
    run(pytester, markers + DUPLICATE + "    assert len(seawall.nodes) == 1").assert_outcomes(passed=1)


def test_xfail_and_skip_keep_their_meaning(pytester: pytest.Pytester) -> None:
    tests = f"@pytest.mark.xfail(strict=True){DUPLICATE}def test_skipped(seawall): pytest.skip()"
    run(pytester, tests).assert_outcomes(xfailed=1, skipped=1)


def test_wrong_option_is_named(pytester: pytest.Pytester) -> None:
    result = run(pytester, "@pytest.mark.seawall(max_losst=1)" + HARMLESS)
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["*--max-losst*"])


def test_attached_fixture_leaves_the_verdict_to_the_command(pytester: pytest.Pytester) -> None:
    result = run_attached(pytester, DUPLICATE + "@pytest.mark.seawall(topology='cluster')" + HARMLESS)
    assert "1 passed, 1 skipped" in f"{result.stdout}{result.stderr}"
    assert "duplicate" in str(result.stdout)
    assert result.ret == 1


def test_attached_fixture_heals_for_the_next_test(pytester: pytest.Pytester) -> None:
    assert run_attached(pytester, "def test_kill(seawall): seawall.fault('kill all')" + HARMLESS).ret == 0
