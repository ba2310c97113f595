"""A pytest run in which each test has a fresh state and a new client, with the fixture of this checkout or with fakeredis."""

import resource
import tempfile
import time
from pathlib import Path

from lib.checks import expect_in
from lib.commands import run
from lib.installers import python_with
from lib.programs import CACHE, PACKAGING
from lib.rounds import Figures, medians_in_turns

PACKAGES = ("pytest==9.2.0", "redis==8.2.1", "fakeredis==2.42.1")
CLIENTS = {
    "Seawall": """
import pytest, redis
pytest_plugins = ["seawall_sim.plugin"]

@pytest.fixture
def client(seawall_server):
    with redis.Redis.from_url(seawall_server.url) as client:
        yield client
""",
    "fakeredis": """
import fakeredis, pytest

@pytest.fixture
def client():
    with fakeredis.FakeRedis(server=fakeredis.FakeServer()) as client:
        yield client
""",
}
# Each fails unless its state is fresh. With one command, resetting and connecting weigh the most.
SUITES = {
    "one command each": """
    assert client.incr("count") == 1
""",
    "ten commands each": """
    assert client.incr("count") == 1
    assert client.set("session", "user", ex=60, nx=True) and client.ttl("session") > 0
    assert client.hset("user", mapping={"name": "a", "role": "b"}) == 2 and len(client.hgetall("user")) == 2
    assert client.rpush("jobs", "a", "b") == 2 and client.lpop("jobs") == b"a"
    assert client.zadd("scores", {"a": 2, "b": 1}) == 2 and client.zrange("scores", 0, -1) == [b"b", b"a"]
    assert client.delete("session") == 1
""",
}
HEAD = "import pytest\n\n@pytest.mark.parametrize('number', range({count}))\ndef test_it(client, number):"


def children_cpu_s() -> float:
    """pytest waits for `seawall test-server`, and that for its servers, so this counts them all."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure_run(python: Path, folder: Path, env: dict[str, str], count: int) -> dict[str, float]:
    began, cpu_before_s = time.perf_counter(), children_cpu_s()
    report = run(python, "-m", "pytest", "--quiet", cwd=folder, env=env)
    figures = {"elapsed": time.perf_counter() - began, "CPU": children_cpu_s() - cpu_before_s}
    expect_in("the report of pytest", report, f"\n{count} passed")
    return figures


def measure_suite(ours: str, suite: str, count: int, rounds: int) -> Figures:
    python = python_with(CACHE / "test-server", *PACKAGES)
    env = {"SEAWALL_SERVER": ours, "PYTHONPATH": str(PACKAGING / "python")}
    with tempfile.TemporaryDirectory() as home:
        for name, client in CLIENTS.items():
            Path(home, name).mkdir()
            Path(home, name, "conftest.py").write_text(client)
            Path(home, name, "test_it.py").write_text(HEAD.format(count=count) + SUITES[suite])
        return medians_in_turns(CLIENTS, rounds, lambda name, _: measure_run(python, Path(home, name), env, count))
