"""Whole suites that use the fixture `seawall_server`: options, workers, kills and faults. `ci/test-packages wheel` runs this."""

import os
import select
import signal
import subprocess
import sys

import pytest
from seawall_sim._programs import SIMULATOR, find_program

pytest_plugins = ["pytester"]

HEAD = """
import os, signal, pytest, redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

def connect(url):
    return redis.from_url(url, socket_timeout=1, retry=Retry(ConstantBackoff(0.1), 200), retry_on_error=[redis.ReadOnlyError])
"""
# Each test fails if it meets another's key, or loses its own. Its writes are safe under faults.
SOUND = """
@pytest.mark.parametrize("number", range(12))
def test_own_keys(seawall_server, number):
    client = connect(seawall_server.url)
    assert client.keys() == []
    while client.pipeline(transaction=False).set(f"key:{number}", 1, ex=60).wait(1, 500).execute()[1] < 1:
        pass
    assert client.keys() == [b"key:%d" % number]
"""
ALONE = """
@pytest.mark.parametrize("number", range(20))
def test_alone(seawall_server, number):
    client = connect(seawall_server.url)
    assert [client.incr("count") for _ in range(10)] == list(range(1, 11))
"""


def run(pytester: pytest.Pytester, tests: str, *options: str, ini: str = "") -> pytest.RunResult:
    pytester.makepyfile(test_it=HEAD + tests)
    pytester.makeini(f"[pytest]\n{ini}")
    return pytester.run(sys.executable, "-m", "pytest", "--strict-markers", "--strict-config", *options, timeout=600)


def run_under_faults(pytester: pytest.Pytester, tests: str, faults: list[str], *options: str) -> pytest.RunResult:
    pytester.makepyfile(test_it=HEAD + tests)
    simulator = [find_program(SIMULATOR), "test", "--max-lag", "any", "--show-output", *faults]
    return pytester.run(*simulator, "--", sys.executable, "-m", "pytest", *options, timeout=900)


def test_suite_without_the_fixture_starts_nothing(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAWALL_SERVER", "/missing/program")
    monkeypatch.setenv("REDIS_URL", "unchanged")
    run(pytester, "def test_it(): assert os.environ['REDIS_URL'] == 'unchanged'", "-Werror", "-pno:asyncio").assert_outcomes(passed=1)


def test_workers_do_not_meet(pytester: pytest.Pytester) -> None:
    run(pytester, ALONE, "-n", "3").assert_outcomes(passed=20)


@pytest.mark.parametrize("workers", ["0", "2"])
def test_client_that_is_made_at_import_reaches_the_emptied_server(pytester: pytest.Pytester, workers: str) -> None:
    pytester.makeconftest("import os, redis\ncache = redis.from_url(os.environ['CACHE_URL'])")
    tests = """
from conftest import cache

@pytest.mark.parametrize("number", range(6))
def test_cache(number, request):
    assert cache.incr("count") == 1
    assert os.environ["REDIS_URL"] == request.getfixturevalue("seawall_server").url
    assert connect(os.environ["REDIS_URL"] + "/2").get("count") == b"1"
"""
    ini = "seawall_env = REDIS_URL CACHE_URL={url}/2\nusefixtures = seawall_server"
    run(pytester, tests, "-n", workers, ini=ini).assert_outcomes(passed=6)


def test_marker_leaves_the_server_of_the_variables_fresh_too(pytester: pytest.Pytester) -> None:
    tests = """
client = connect(os.environ["REDIS_URL"])

@pytest.mark.seawall_server(config=["maxmemory 10mb"])
@pytest.mark.parametrize("number", range(2))
def test_it(number): assert client.incr("count") == 1
"""
    run(pytester, tests, ini="seawall_env = REDIS_URL\nusefixtures = seawall_server").assert_outcomes(passed=2)


def test_mistakes_that_would_lead_to_another_server_are_named(pytester: pytest.Pytester) -> None:
    run(pytester, "", ini="seawall_env = REDIS_URL={uri}").stderr.fnmatch_lines(["*but not {uri}"])
    result = run(pytester, "@pytest.mark.seawall(topology='cluster')\ndef test_it(seawall_server): pass")
    result.stdout.fnmatch_lines(["*Use the marker seawall_server"])


def test_session_fixture_is_emptied_only_for_tests_that_ask(pytester: pytest.Pytester) -> None:
    tests = """
@pytest.fixture(scope="session")
def client(seawall_session_server):
    return connect(seawall_session_server.url)

def test_first(client): assert client.incr("count") == 1
def test_second(client): assert client.incr("count") == 2
def test_third(client, seawall_server): assert client.incr("count") == 1
"""
    run(pytester, tests).assert_outcomes(passed=3)


def test_marker_adds_to_the_options_of_the_suite(pytester: pytest.Pytester) -> None:
    tests = """
def test_suite(seawall_server):
    assert seawall_server.env["SEAWALL_TOPOLOGY"] == "sentinel"
    assert connect(seawall_server.url).config_get("maxmemory", "databases") == {"maxmemory": "0", "databases": "3"}

@pytest.mark.seawall_server(topology="single", config="maxmemory 1gb")
def test_marked(seawall_server):
    assert len(seawall_server.nodes) == 1
    assert connect(seawall_server.url).config_get("maxmemory", "databases") == {"maxmemory": str(2**30), "databases": "3"}
"""
    ini = "seawall_topology = cluster\nseawall_config = databases 3"
    run(pytester, tests, "--seawall-topology=sentinel", ini=ini).assert_outcomes(passed=2)


@pytest.mark.parametrize("wrong", ["topologie='single'", "topology='ring'"])
def test_wrong_marker_fails_only_its_test(pytester: pytest.Pytester, wrong: str) -> None:
    result = run(pytester, f"@pytest.mark.seawall_server({wrong})\ndef test_wrong(seawall_server): pass\n{ALONE}")
    result.assert_outcomes(errors=1, passed=20)
    result.stdout.re_match_lines([".*(only the keywords topology and config|ended.*ring)"])


def test_server_that_a_test_has_shut_down_is_replaced(pytester: pytest.Pytester) -> None:
    tests = "def test_shutdown(seawall_server): redis.from_url(seawall_server.url, retry=None).shutdown(nosave=True)"
    run(pytester, tests + ALONE).assert_outcomes(passed=21)


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_killed_runner_leaves_no_process_and_no_file(pytester: pytest.Pytester, kill) -> None:
    tests = """
def test_wait(seawall_server):
    print("server", connect(seawall_server.url).info("server")["process_id"], flush=True)
    signal.pause()
"""
    pytester.makepyfile(test_it=HEAD + tests)
    temporary = pytester.mkdir("temporary")
    command, env = [sys.executable, "-m", "pytest", "-qs"], {**os.environ, "TMPDIR": str(temporary)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=env, start_new_session=True) as runner:
        server = int(runner.stdout.readline().split()[-1])
        processes = [os.pidfd_open(pid) for pid in (server, *children_of(runner.pid))]
        assert list(temporary.iterdir())
        kill(runner.pid, signal.SIGKILL)
    assert all(select.select([process], [], [], 120)[0] for process in processes)
    assert list(temporary.iterdir()) == []


def children_of(pid: int) -> list[int]:
    with open(f"/proc/{pid}/task/{pid}/children") as children:
        return [int(child) for child in children.read().split()]


@pytest.mark.parametrize(
    "faults",
    [
        ["--fault", "kill primary after FLUSHALL #4"],
        ["--fault", "lose-reply on FLUSHALL #2-5"],
        ["--fault", "partition primary before FLUSHALL #4 for 4"],
        ["--fault", "kill primary after SET #4 for 0.2", "--persistence", "always"],
        ["--case", "replicas-behind"],
    ],
    ids=lambda faults: faults[1],
)
def test_sound_suite_passes_under_a_fault(pytester: pytest.Pytester, faults: list[str]) -> None:
    assert run_under_faults(pytester, SOUND, faults).ret == 0


def test_write_that_runs_twice_is_found(pytester: pytest.Pytester) -> None:
    tests = "def test_push(seawall_server): connect(seawall_server.url).lpush('jobs', 'job')"
    result = run_under_faults(pytester, tests, ["--case", "reply-lost"])
    result.stdout.fnmatch_lines(["FOUND: 1 write ran twice*"])
    assert result.ret == 1


def test_workers_take_turns_at_a_simulated_deployment(pytester: pytest.Pytester) -> None:
    assert run_under_faults(pytester, ALONE, ["--case", "no-fault"], "-n", "3").ret == 0


def test_simulated_cluster_is_advanced_and_emptied(pytester: pytest.Pytester) -> None:
    tests = """
@pytest.mark.parametrize("number", range(2))
def test_keys(seawall_server, number):
    cluster, keys = redis.RedisCluster.from_url(seawall_server.url), [f"key:{number}" for number in range(30)]
    assert cluster.exists(*keys) == 0
    cluster.function_load("#!lua name=library\\nredis.register_function('one', function() return 1 end)")
    cluster.mset_nonatomic(dict.fromkeys(keys, 1))
    cluster.expire(keys[0], 3)
    seawall_server.advance(4)
    assert cluster.exists(*keys) == 29

@pytest.mark.seawall_server(config="maxmemory 1gb")
def test_own_configuration(seawall_server): pass
"""
    result = run_under_faults(pytester, tests, ["--topology", "cluster", "--case", "no-fault"])
    assert "2 passed, 1 skipped" in f"{result.stdout}{result.stderr}"
    assert result.ret == 0
