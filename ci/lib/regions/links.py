"""Links that must be refused: a wrong login, certificate or peer, and a second region with data."""

import shutil

from lib.access.servers import start_server
from lib.cases import Setup
from lib.checks import expect, expect_in, require
from lib.ports import free_port
from lib.regions.files import other_program
from lib.regions.servers import (
    SMALL_BACKLOG,
    add_peer,
    expect_keys,
    figure,
    fill,
    link,
    start_region,
    wait_for_error,
    wait_for_state,
    wait_until_equal,
)
from lib.secured.pki import Identity, Pki
from lib.servers import Server

LINK_USER = ("--user", "link", "on", ">link-password", "+region|sync")
LOGIN = ("--masteruser", "link", "--masterauth", "link-password")


def expect_refusal(reader: Server, peer: str, part: str) -> None:
    wait_for_error(reader, peer, part)
    expect_keys(reader)


def expect_merge_and_stream(eu: Server, us: Server) -> None:
    """`us` has more keys than its backlog holds, and `eu` has just been allowed to read them."""
    wait_until_equal(eu, us)
    require(figure(eu, "merges"), "eu has got the keys without a merge")
    for server in (eu, us):
        server.call("INCR", "visits")
    wait_until_equal(eu, us)
    expect("the counter", eu.call("GET", "visits"), b"2")


def login(setup: Setup) -> str:
    eu, us = start_region(setup, "eu", *LINK_USER), start_region(setup, "us", *LINK_USER, *LOGIN, *SMALL_BACKLOG)
    us.call("ACL", "SETUSER", "app", "on", ">app-password", "~*", "+@all", "-@admin")
    fill(us, 5000)
    for server in (eu, us):
        server.set("requirepass", "admin-password")
        server.auth = ["admin-password"]
    add_peer(us, eu)
    add_peer(eu, us)
    try_logins(eu)
    expect_merge_and_stream(eu, us)
    return "refused without a password, with a wrong one and without the permission; +region|sync is enough"


def try_logins(eu: Server) -> None:
    expect_refusal(eu, "us", "NOAUTH")
    for user, password, error in [("link", "wrong-password", "WRONGPASS"), ("app", "app-password", "NOPERM")]:
        eu.call("CONFIG", "SET", "masteruser", user, "masterauth", password)
        expect_refusal(eu, "us", error)
    eu.call("CONFIG", "SET", "masteruser", "link", "masterauth", "link-password")


def start_with_tls(setup: Setup, name: str, port: int, identity: Identity) -> Server:
    files = ["--tls-cert-file", identity.cert, "--tls-key-file", identity.key, "--tls-ca-cert-file", identity.ca]
    options = ["--tls-port", port, "--tls-replication", "yes", *files, *LINK_USER, *LOGIN, *SMALL_BACKLOG]
    return start_region(setup, name, *map(str, options))


def tls(setup: Setup) -> str:
    """At first `eu` has a certificate from an authority that `us` does not trust."""
    pki, ports = Pki(setup.home / "pki"), (free_port(), free_port())
    trusted, untrusted = pki.issue(), pki.issue(issuer=pki.self_signed("other"))._replace(ca=pki.root.ca)
    eu, us = start_with_tls(setup, "eu", ports[0], untrusted), start_with_tls(setup, "us", ports[1], trusted)
    fill(us, 5000)
    add_peer(us, eu, ports[0])
    add_peer(eu, us, ports[1])
    wait_for_error(us, "eu", "certificate")
    expect_refusal(eu, "us", "")
    eu.call("CONFIG", "SET", "tls-cert-file", trusted.cert, "tls-key-file", trusted.key)
    expect_merge_and_stream(eu, us)
    return "an untrusted certificate is refused in both directions; a merge and a stream with a trusted one"


def start_wrong_peers(setup: Setup, eu: Server) -> list[tuple[Server, str]]:
    """Servers that `eu` must not take for `us`, each with a part of the error."""
    lists_eu = ("--region-peer", "eu", f"127.0.0.1:{eu.port}", "--region-peer-timeout", "0")
    return [
        (start_region(setup, "asia", *lists_eu), "asia"),
        (start_region(setup, "us", folder="unlisted"), "peer"),
        (start_region(setup, "us", *lists_eu, "--databases", "4"), "databases"),
        (start_region(setup, "eu", folder="same-name"), "eu"),
        (start_server(setup, "plain"), "region"),
        (start_server(setup, "redis", program=other_program("redis88")), "unknown command"),
    ]


def wrong_peer(setup: Setup) -> str:
    eu = start_region(setup, "eu")
    eu.call("SET", "ours", 1)
    for server, part in (peers := start_wrong_peers(setup, eu)):
        server.call("SET", "theirs", 1)
        eu.call("REGION", "PEER", "us", f"127.0.0.1:{server.port}")
        wait_for_error(eu, "us", part)
        wait_for_state(eu, "us", "refused")
        expect("the peers that confirm", eu.call("REGION", "WAIT", 1, 1500), 0)
        expect_keys(eu, "ours")
        expect_keys(server, "theirs")
        eu.call("REGION", "FORGET", "us")
    expect_in("the reply to PSYNC", str(eu.reply_to("PSYNC", "?", -1)), "active-active region")
    return f"{len(peers)} wrong peers and a replica without `region` are refused"


def start_with_data(setup: Setup, name: str) -> Server:
    plain = start_server(setup, name)
    plain.call("MSET", "visits", 10, name, 1)
    plain.shut_down("SAVE")
    return start_region(setup, name)


def second_data(setup: Setup) -> str:
    eu, us = start_with_data(setup, "eu"), start_with_data(setup, "us")
    add_peer(eu, us)
    add_peer(us, eu)
    for server, peer in [(eu, us), (us, eu)]:
        wait_for_error(server, peer.name, "empty")
        expect_keys(server, "visits", server.name)
    us.kill()
    shutil.rmtree(us.home)
    link(eu, emptied := start_region(setup, "us"))
    wait_until_equal(eu, emptied)
    expect("the keys after the join", emptied.call("MGET", "visits", "eu", "us"), [b"10", b"1", None])
    return "refused at both ends, and linked after one was emptied"
