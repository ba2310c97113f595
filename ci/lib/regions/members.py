"""Which servers count as members: not a restored backup or a staging copy, but a region that is not listed everywhere."""

from lib.cases import Setup
from lib.checks import expect, expect_in
from lib.commands import run
from lib.ports import free_port
from lib.regions.mesh import THREE, TWO, Mesh
from lib.regions.servers import (
    TIMEOUT_S,
    add_peer,
    confirm,
    contents,
    expect_out_of_service,
    figure,
    peer_status,
    send_text,
    start_region,
    wait_for_error,
    wait_for_state,
    wait_until_ready,
)
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

IMPORT_REFUSAL = "only one region may bring data"


def wait_for_answer(reader: Server, sender: str) -> None:
    """Waits until the link works or is refused, so that a case can check the data first."""
    wait_for(f"{sender} answers {reader.name}", lambda: peer_status(reader, sender)["state"] in ("streaming", "refused"), pause=POLL_S)


def wait_for_members(server: Server, members: int) -> None:
    wait_for(f"{server.name} counts {members} members", lambda: figure(server, "members") == members, TIMEOUT_S, POLL_S)


def start_from_backup(setup: Setup, mesh: Mesh) -> Server:
    run(setup.ours, "restore", setup.home / "backup", "--to", setup.home / "ap")
    peers = [word for it in (mesh.eu, mesh.us) for word in ("--region-peer", it.name, it.endpoint)]
    return start_region(setup, "ap", *peers, "--http-port", str(free_port()))


def refuse_backup(setup: Setup) -> str:
    """The new region's name comes first in byte order, which must not make it the one that creates the deployment."""
    mesh = Mesh(setup, TWO)
    send_text(mesh.eu, "INCRBY views 100; RPUSH list a b; SET changed old; SET deleted 1")
    run(setup.ours, "backup", mesh.eu.endpoint, setup.home / "backup")
    send_text(mesh.eu, "SET changed new; DEL deleted")
    mesh.wait_until_equal()
    before, ap = contents(mesh.eu), start_from_backup(setup, mesh)
    for server in (mesh.eu, mesh.us):
        add_peer(server, ap)
        wait_for_answer(server, "ap")
        expect(f"the keys of {server.name}", contents(server), before)
        wait_for_error(server, "ap", IMPORT_REFUSAL)
        wait_for_error(ap, server.name, IMPORT_REFUSAL)
        expect(f"the members at {server.name}", figure(server, "members"), 2)
        wait_until_ready(server)
    expect_out_of_service(ap)
    return "refused at both ends and not ready, and the keys of the others are unchanged"


def count_unlinked_member(setup: Setup) -> str:
    """`us` and `ap` list only `eu`. The TTL gives `us` time to drop what it knows of the deleted counter, if it wrongly would."""
    mesh = Mesh(setup, THREE, unlisted=("us", "ap"))
    ap = mesh.servers["ap"]
    send_text(ap, "INCRBY counter 100; SET kept value")
    with mesh.cut_off("ap"):
        send_text(ap, "EXPIRE kept 9000; INCR counter")
        send_text(mesh.us, "DEL counter; PEXPIRE kept 3000")
        wait_for("us hides or deletes the key", lambda: figure(mesh.us, "hidden_keys") or not mesh.us.call("DBSIZE"), pause=POLL_S)
    expect("the extended key and the counter", mesh.us.call("MGET", "kept", "counter"), [b"value", b"1"])
    wait_for_state(mesh.us, "ap", "unlinked")
    wait_for_members(mesh.us, 3)
    mesh.us.call("SET", "confirmed", 1)
    confirm(mesh.us, 2)
    expect("the write that two peers have confirmed", ap.call("GET", "confirmed"), b"1")
    return "the extended key is kept, the deleted increments stay deleted, and REGION WAIT counts the unlinked member"


def ignore_staging_copy(setup: Setup) -> str:
    """The copy has the lines of `us`, at an address that `eu` does not dial."""
    mesh = Mesh(setup, TWO)
    mesh.us.kill()
    wait_for_state(mesh.eu, "us", "connecting")
    copy = start_region(setup, "us", *mesh.peer_options("us"), folder="staging")
    wait_for_answer(copy, "eu")
    mesh.eu.call("SET", "important", 1)
    expect("the peers that confirm while the only one is dead", mesh.eu.call("REGION", "WAIT", 1, 3000), 0)
    mesh.us.start()
    confirm(mesh.eu)
    wait_for("the real us has the write", lambda: mesh.us.call("GET", "important") == b"1", pause=POLL_S)
    return f"REGION WAIT counts only the real peer, while the copy is {peer_status(copy, 'eu')['state']}"


def remove_and_admit(setup: Setup) -> str:
    """One command at one region removes the member from all."""
    mesh = Mesh(setup, THREE, "--appendonly", "yes")
    ap = mesh.servers["ap"]
    ap.call("INCRBY", "counter", 5)
    confirm(ap, 2)
    ap.terminate()
    mesh.eu.call("REGION", "FORGET", "ap")
    wait_for_state(mesh.us, "ap", "removed")
    wait_for_members(mesh.us, 2)
    mesh.eu.call("INCRBY", "counter", 2)
    ap.start()
    wait_for_state(ap, "us", "refused")
    expect_in("the reason at the removed region", peer_status(ap, "us")["last_error"], "removed")
    expect_out_of_service(ap)
    add_peer(mesh.eu, ap)
    wait_until_ready(ap)
    mesh.wait_until_equal()
    wait_for_members(mesh.us, 3)
    expect("the counter", ap.call("GET", "counter"), b"7")
    return "the removed region is refused and not ready when it returns with its files, until REGION PEER admits it"
