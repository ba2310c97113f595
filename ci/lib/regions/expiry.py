"""Keys expire although a region is dead, or although the link works in only one direction."""

from lib.cases import Setup
from lib.checks import expect
from lib.regions.memory import wait_until_only
from lib.regions.mesh import THREE, TWO, Mesh
from lib.regions.servers import confirm, figure, fill, send, wait_for_state
from lib.regions.subscribers import Subscriber
from lib.waiting import POLL_S, wait_for

KEYS, TTL_MS = 20_000, 500
EXPIRED = "__keyevent@0__:expired"


def notify_with_dead_region(setup: Setup) -> str:
    """The dead region knows the keys, so they stay hidden until it is removed. Their deletion must not notify again."""
    mesh = Mesh(setup, THREE, "--notify-keyspace-events", "Ex")
    fill(mesh.eu, KEYS)
    confirm(mesh.eu, 2)
    mesh.servers["ap"].kill()
    wait_for_state(mesh.eu, "ap", "connecting")
    subscribers = {server: Subscriber(setup, server, EXPIRED) for server in (mesh.eu, mesh.us)}
    send(mesh.eu, (("PEXPIRE", key, TTL_MS) for key in mesh.eu.call("KEYS", "*")))
    for server, subscriber in subscribers.items():
        expect(f"the keys with a notification at {server.name}", len(set(subscriber.take(KEYS))), KEYS)
        expect(f"the hidden keys of {server.name}", figure(server, "hidden_keys"), KEYS)
    mesh.eu.call("REGION", "FORGET", "ap")
    for server, subscriber in subscribers.items():
        wait_until_only(server, 0)
        server.call("PUBLISH", EXPIRED, "no key")
        expect(f"the next message at {server.name}", subscriber.take(1), ["no key"])
    return f"one notification for each of {KEYS:,} keys in both live regions, and one REGION FORGET has freed the keys in both"


def expire_with_one_direction(setup: Setup) -> str:
    """`eu` cannot dial `us`, but `us` reads from `eu` and acknowledges. A key that `us` has extended must be kept."""
    mesh = Mesh(setup, TWO)
    mesh.eu.call("SET", "kept", "value")
    confirm(mesh.eu)
    mesh.cut([("eu", "us")])
    send(mesh.eu, (("SET", f"brief:{number}", 1, "PX", TTL_MS) for number in range(KEYS)))
    for server in (mesh.eu, mesh.us):
        wait_until_only(server, 1)
    mesh.us.call("EXPIRE", "kept", 9000)
    mesh.eu.call("PEXPIRE", "kept", 1)
    wait_for_acknowledgement(mesh)
    mesh.heal()
    mesh.wait_until_equal()
    expect("the key that us has extended", mesh.eu.call("GET", "kept"), b"value")
    return f"{KEYS:,} keys were deleted in both regions, and one that the peer had extended was kept"


def wait_for_acknowledgement(mesh: Mesh) -> None:
    """Waits until `eu` has an acknowledgement from after the expiry, which would let it delete a key that was not extended."""
    wait_for("eu hides or deletes the key", lambda: figure(mesh.eu, "hidden_keys") or not mesh.eu.call("DBSIZE"), pause=POLL_S)
    mesh.eu.call("SET", "later", 1)
    confirm(mesh.eu)
