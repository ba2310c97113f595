"""A remembered reply survives an AOF rewrite and a restart of all members."""

from contextlib import closing
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect, require
from lib.proxy.deployment import deploy
from lib.resp import encode
from lib.topologies.group import Member
from lib.topologies.network import one_way
from lib.waiting import wait_for

PROXY_TIMEOUT_MS = 120_000
# A second run of any of these would give another reply.
REQUESTS: list[list[object]] = [
    ["GET", "count"],
    ["INCR", "count"],
    ["SPOP", "set"],
    ["MULTI"],
    ["INCR", "count"],
    ["EXEC"],
    ["EVAL", "redis.call('INCR', KEYS[1]); return redis.error_reply('LATE failure')", 1, "count"],
    ["INCR", "count"],
]
REPLIES = ["None", "1", "b'member'", "OK", "QUEUED", "[2]", "LATE failure", "4"]
NOTE = b"proxy-reply:"


def has_note_in_log(member: Member) -> bool:
    return any(NOTE in file.read_bytes() for file in Path(member.home).rglob("*.incr.aof"))


def rewrite(member: Member) -> None:
    """Afterwards only the snapshot has the replies."""
    require(has_note_in_log(member), f"the log of {member.name} has no note")
    wait_for(f"{member.name} begins a rewrite", lambda: bool(member.call("BGREWRITEAOF")))
    wait_for(f"the notes leave the log of {member.name}", lambda: not member.is_saving() and not has_note_in_log(member))


def survive_restart(setup: Setup) -> str:
    deployment = deploy(setup, "--proxy-timeout", str(PROXY_TIMEOUT_MS))
    group, sidecar, network = deployment.group, deployment.sidecar, deployment.network
    client = setup.stack.enter_context(closing(sidecar.connect()))
    client.call("SADD", "set", "member")
    network.cuts = one_way(group.machines(), [sidecar.machine])
    client.socket.sendall(b"".join(map(encode, REQUESTS)))
    wait_for("the requests have run", lambda: group.call("GET", "count") == b"4")
    group.settle()
    for member in group.servers:
        rewrite(member)
    group.restart_all()
    require(not client.has_input(), "the client has heard something during the cut")
    sizes = [member.number("proxy_reply_bytes") for member in group.servers]
    require(all(sizes), f"a member has restarted without the replies: their bytes are {sizes}")
    network.heal()
    expect("the replies", [str(client.reply()) for _ in REQUESTS], REPLIES)
    expect("the next count", client.call("INCR", "count"), 5)
    return f"{len(REQUESTS)} replies came from the snapshot, in which they took {sizes[0]} bytes"
