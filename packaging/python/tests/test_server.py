"""The attributes and methods of a test server, with redis-py and the real program. `ci/test-packages wheel` runs this."""

import asyncio
import multiprocessing
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import freezegun
import pytest
import redis
import redis.asyncio
import time_machine
from seawall_sim import Deployment, SeawallError, Server

YEAR_S = 365 * 86400


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def expect_ttl_to_pass(server: Server) -> None:
    with redis.from_url(server.url) as client:
        client.set("key", "value", ex=3600)
        server.advance(timedelta(minutes=50))
        assert 0 < client.ttl("key") <= 600
        server.advance(600.5)
        assert client.get("key") is None


def test_all_addresses_lead_to_one_server(seawall_server: Server) -> None:
    redis.Redis(seawall_server.host, seawall_server.port).set("key", "value")
    assert redis.from_url(seawall_server.url).get("key") == b"value"
    assert seawall_server.nodes == [(seawall_server.host, seawall_server.port)]
    assert seawall_server.env["REDIS_URL"] == seawall_server.url
    assert (seawall_server.sentinels, seawall_server.primary_name) == ([], "")


def test_advance_expires_a_key(seawall_server: Server) -> None:
    expect_ttl_to_pass(seawall_server)


def test_advance_ends_a_blocked_read(seawall_server: Server) -> None:
    client = redis.from_url(seawall_server.url, socket_timeout=60)
    with ThreadPoolExecutor() as threads:
        popped = threads.submit(client.blpop, ["jobs"], 3600)
        wait_until(lambda: client.info("clients")["blocked_clients"])
        seawall_server.advance(3601)
        assert popped.result() is None


def test_clock_does_not_go_back(seawall_server: Server) -> None:
    with pytest.raises(SeawallError, match="refused `advance -1"):
        seawall_server.advance(-1)
    expect_ttl_to_pass(seawall_server)


def test_reset_keeps_an_idle_connection_and_nothing_else(seawall_server: Server) -> None:
    client = redis.from_url(f"{seawall_server.url}/3")
    client.set("key", "value")
    client.function_load("#!lua name=library\nredis.register_function('one', function() return 1 end)")
    client_id = client.client_id()
    seawall_server.advance(YEAR_S)
    seawall_server.reset()
    assert (client.keys(), client.function_list(), client.client_id()) == ([], [], client_id)
    assert client.time()[0] < time.time() + YEAR_S / 2


def test_reset_undoes_config_set(seawall_server: Server) -> None:
    redis.from_url(seawall_server.url).config_set("maxmemory-policy", "allkeys-lru")
    seawall_server.reset()
    assert redis.from_url(seawall_server.url).config_get("maxmemory-policy") == {"maxmemory-policy": "noeviction"}


def test_restart_gives_a_new_process(seawall_server: Server) -> None:
    before = redis.from_url(seawall_server.url).info("server")["run_id"]
    seawall_server.restart()
    assert redis.from_url(seawall_server.url).info("server")["run_id"] != before


@pytest.mark.parametrize("topology", ["sentinel", "group"])
def test_sentinels_name_a_primary_whose_clock_moves(topology: str) -> None:
    with Server(topology) as server:
        primary = redis.Sentinel(server.sentinels).master_for(server.primary_name)
        expect_ttl_to_pass(server)
        primary.set("key", "value")
        assert redis.from_url(server.url).get("key") == b"value"
        server.reset()
        assert primary.keys() == []


@pytest.mark.seawall_server(topology="cluster")
def test_cluster_is_advanced_and_emptied_at_each_node(seawall_server: Server) -> None:
    cluster, keys = redis.RedisCluster.from_url(seawall_server.url), [f"key:{number}" for number in range(30)]
    for key in keys:
        cluster.set(key, "value", ex=3600)
    seawall_server.advance(3601)
    assert (len(cluster.get_primaries()) > 1, cluster.exists(*keys)) == (True, 0)
    cluster.mset_nonatomic(dict.fromkeys(keys, "value"))
    seawall_server.reset()
    assert cluster.exists(*keys) == 0


@pytest.mark.asyncio
async def test_it_works_in_an_event_loop(seawall_server: Server) -> None:
    async with redis.asyncio.from_url(seawall_server.url) as client:
        popped = asyncio.ensure_future(client.blpop(["jobs"], 3600))
        while not (await client.info("clients"))["blocked_clients"]:
            await asyncio.sleep(0.01)
        seawall_server.advance(3601)
        assert await asyncio.wait_for(popped, 60) is None


@pytest.mark.parametrize("frozen", [freezegun.freeze_time, lambda day: time_machine.travel(day, tick=False)])
def test_it_starts_and_stops_while_python_has_no_time(frozen: Callable) -> None:
    with frozen("2001-01-01"), Server() as server:
        expect_ttl_to_pass(server)


def advance_and_stop(server: Server) -> None:
    for _ in range(50):
        server.advance(3600)
    server.stop()


def test_forked_children_share_the_server_and_cannot_stop_it(seawall_server: Server) -> None:
    children = [multiprocessing.get_context("fork").Process(target=advance_and_stop, args=[seawall_server]) for _ in range(4)]
    for child in children:
        child.start()
    for child in children:
        child.join()
    assert [child.exitcode for child in children] == [0] * 4
    assert round((redis.from_url(seawall_server.url).time()[0] - time.time()) / 3600) == 200


def test_stop_does_not_wait_for_a_forked_child() -> None:
    server = Server()
    if (child := os.fork()) == 0:
        signal.pause()
    try:
        server.stop()
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((server.host, server.port))
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)


def test_stopped_server_says_so() -> None:
    with Server() as server:
        server.stop()
    with pytest.raises(SeawallError, match="has been stopped"):
        server.reset()


def test_wrong_configuration_is_named() -> None:
    with pytest.raises(SeawallError, match="maxmemmory"):
        Server(config="maxmemmory 1mb")


def test_missing_server_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAWALL_SERVER", "/missing/program")
    with pytest.raises(SeawallError, match="/missing/program cannot be started.*SEAWALL_SERVER"):
        Server()


def test_simulator_says_that_it_needs_linux(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("SEAWALL_SIM", raising=False)
    monkeypatch.setattr(sys, "platform", "darwin")
    with pytest.raises(SeawallError, match="needs Linux"):
        Deployment()


def test_class_needs_neither_pytest_nor_redis_py() -> None:
    script = "import sys; sys.modules.update(pytest=None, redis=None); import seawall_sim; print(seawall_sim.Server().url)"
    assert subprocess.check_output([sys.executable, "-c", script], timeout=120).startswith(b"redis://127.0.0.1:")
