"""The fixture's attributes and methods, with redis-py and the real program. `ci/test-packages wheel` runs this."""

import os
import select
import subprocess
import sys

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from seawall_sim import Deployment, SeawallError, VerdictError


@pytest.mark.seawall(primary_name="orders", password="a=b ü")
def test_url_and_sentinels_lead_to_the_same_primary(seawall: Deployment) -> None:
    redis.from_url(seawall.url).set("key", "value")
    sentinels = redis.Sentinel(seawall.sentinels, password=seawall.env["REDIS_PASSWORD"])
    assert seawall.primary_name == "orders"
    assert sentinels.discover_master("orders") in seawall.nodes
    assert sentinels.master_for("orders").get("key") == b"value"


@pytest.mark.seawall(topology="cluster")
def test_cluster_has_nodes_and_no_sentinels(seawall: Deployment) -> None:
    assert redis.RedisCluster(*seawall.nodes[0]).mset_nonatomic({"a": 1, "b": 2})
    assert seawall.sentinels == []


def test_fault_lasts_until_heal(seawall: Deployment) -> None:
    assert seawall.fault("kill primary") == "kill 1"
    assert seawall.status()[0].endswith(" down")
    seawall.heal()
    assert seawall.status()[0].endswith(" up")
    redis.from_url(seawall.url).set("key", "value")


@pytest.mark.seawall(topology="single")
def test_jump_expires_a_key(seawall: Deployment) -> None:
    client = redis.from_url(seawall.url)
    client.set("key", "value", ex=600)
    seawall.jump(601)
    assert client.get("key") is None


def test_side_decides_which_servers_answer(seawall: Deployment) -> None:
    seawall.fault("partition 2")
    seawall.side(1)
    with pytest.raises(redis.TimeoutError):
        redis.Redis(*seawall.nodes[1], socket_timeout=0.3, socket_connect_timeout=0.3, retry=Retry(NoBackoff(), 0)).get("key")
    seawall.side(2)
    assert redis.Redis(*seawall.nodes[1]).get("key") is None
    seawall.heal()
    redis.from_url(seawall.url).set("key", "value")


def test_refused_fault_is_not_hidden_by_the_verdict() -> None:
    with pytest.raises(SeawallError, match="^ERR"), Deployment() as deployment:
        deployment.fault("tickle primary")


def test_deployment_without_traffic_is_no_pass() -> None:
    with pytest.raises(VerdictError), Deployment():
        pass


def test_missing_program_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAWALL_SIM", "/missing/program")
    with pytest.raises(SeawallError, match="/missing/program cannot be started"):
        Deployment()


def test_simulator_ends_when_the_test_process_is_killed() -> None:
    script = "import seawall_sim; it = seawall_sim.Deployment(); print(it._simulator._process.pid); input()"
    with subprocess.Popen([sys.executable, "-uc", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as test:
        simulator = os.pidfd_open(int(test.stdout.readline()))
        test.kill()
    assert select.select([simulator], [], [], 120)[0]
