"""A region that restarts with old files must not serve them while a peer has newer data, and must serve when it has no peer."""

from lib.cases import Setup
from lib.checks import expect
from lib.regions.mesh import TWO, Mesh
from lib.regions.servers import (
    SMALL_BACKLOG,
    confirm,
    expect_out_of_service,
    figure,
    fill_randomly,
    send_text,
    wait_until_ready,
)
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

MISSED_KEYS, VALUE_BYTES = 20_000, 100
# About a third of what the region has missed.
STALL_AFTER_BYTES = 1_000_000


def start_and_miss_writes(setup: Setup, *options: str) -> Mesh:
    """`us` is down, and its files have a login that `eu` has deleted as its last write."""
    mesh = Mesh(setup, TWO, "--appendonly", "yes", *options)
    mesh.eu.call("SET", "login", "valid")
    confirm(mesh.eu)
    mesh.us.terminate()
    fill_randomly(mesh.eu, range(MISSED_KEYS), VALUE_BYTES)
    send_text(mesh.eu, "SET total 5000; DEL login")
    return mesh


def expect_catching_up(server: Server) -> None:
    for request in ("GET login", "SETNX total 0", "PING"):
        expect(f"the reply to {request}", str(server.reply_to(*request.split())).split()[0], "LOADING")
    expect_out_of_service(server)
    expect("loading and region_catching_up in INFO", (server.number("loading"), figure(server, "catching_up")), (1, 1))


def catch_up_first(setup: Setup, needs_merge: bool) -> str:
    mesh = start_and_miss_writes(setup, *(SMALL_BACKLOG if needs_merge else ()))
    proxy = mesh.proxies["us", "eu"]
    proxy.stall_at = proxy.passed + STALL_AFTER_BYTES
    mesh.us.start()
    wait_for("a part of the missed writes has passed", lambda: proxy.stalled, pause=POLL_S)
    expect_catching_up(mesh.us)
    proxy.mend()
    wait_until_ready(mesh.us)
    expect("the first replies", send_text(mesh.us, "GET login; SETNX total 0; DBSIZE"), [None, 0, MISSED_KEYS + 1])
    expect("whether us has merged", figure(mesh.us, "merges") > 0, needs_merge)
    return "LOADING and not ready half way, and up to date as soon as it is ready"


def serve_without_peer(setup: Setup) -> str:
    mesh = start_and_miss_writes(setup)
    mesh.eu.terminate()
    mesh.us.start()
    expect_catching_up(mesh.us)
    wait_until_ready(mesh.us)
    expect("the login in the old files", mesh.us.call("GET", "login"), b"valid")
    mesh.eu.start()
    mesh.wait_until_equal()
    expect("the login and the total after the peer's return", mesh.us.call("MGET", "login", "total"), [None, b"5000"])
    return "LOADING at first, ready with its own files after region-peer-timeout, and up to date when the peer returns"
