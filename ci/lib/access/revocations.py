"""Revocations on a bad day: a full disk, no primary, no majority, shards that are down, and kill -9."""

import stat
from collections.abc import Sequence
from contextlib import closing, suppress
from pathlib import Path

from lib.access.servers import RIGHTS, USER, login, start_server, wait_for_same_users
from lib.cases import Setup
from lib.checks import expect, expect_in
from lib.namespaces import mount_disks
from lib.resp import Connection
from lib.servers import Server, in_step
from lib.topologies.cluster import even_shares, start_cluster
from lib.topologies.group import start_group
from lib.topologies.site import PLAIN, Launch
from lib.waiting import POLL_S, wait_for

SHARING = ("--acl-shared", "yes", "--auth-failure-delay", "0")
# The first release with shared users. Its notes have no history.
PREVIOUS = "50f10e08"


def logins(server: Server, user: str, *passwords: str) -> list[bool]:
    """On a connection that has not logged in before."""
    with closing(Connection(server.port, 60, (), server.machine.address)) as connection:
        return [reply == "OK" for reply in connection.pipeline([["AUTH", user, it] for it in passwords])]


def wait_for_logins(servers: Sequence[Server], user: str, expected: dict[str, bool]) -> None:
    def fit() -> bool | str:
        seen = {it.name: logins(it, user, *expected) for it in servers}
        return all(it == list(expected.values()) for it in seen.values()) or str(seen)

    wait_for(f"the logins of {user} are {expected}", fit, pause=POLL_S)


def states(server: Server, user: str = USER) -> list[str]:
    return [it.decode() for it in server.call("ACL", "SYNC", "STATUS", user)[1::2]]


def restart(server: Server) -> None:
    server.kill()
    server.start()


def full_disk(setup: Setup) -> str:
    mount_disks(setup.stack, [setup.home / "server"], 4)
    server = start_server(setup, "server", *SHARING, "--appendonly", "yes")
    with suppress(OSError):
        (other := Path(server.home, "other-file")).write_bytes(bytes(4 << 20))
    server.call("ACL", "SETUSER", USER, *RIGHTS, ">leaked")
    wait_for("writes are refused", lambda: "MISCONF" in str(server.reply_to("SET", "key", "v" * 9000)), pause=POLL_S)
    expect("ACL DELUSER and a login", (server.call("ACL", "DELUSER", USER), login(server, "leaked")), (1, "WRONGPASS"))
    expect_in("the reply to ACL SAVE", str(server.reply_to("ACL", "SAVE")), "error trying to save")
    expect("the status of the file", server.fields("safety")["shared_users_file_status"], "err")
    other.unlink()
    server.call("ACL", "SAVE")
    restart(server)
    expect("a login after kill -9", login(server, "leaked"), "WRONGPASS")
    return "the user is deleted at once, and ACL SAVE fails until the disk has room"


def without_primary(setup: Setup) -> str:
    primary = start_server(setup, "primary", *SHARING)
    replica = start_server(setup, "replica", *SHARING, "--replicaof", "127.0.0.1", str(primary.port))
    primary.call("ACL", "SETUSER", USER, *RIGHTS, ">leaked")
    in_step(primary, replica)
    primary.kill()
    wait_for("the link is down", lambda: not replica.link_up())
    expect("the reply and a login", (replica.call("ACL", "SETUSER", USER, "off"), login(replica, "leaked")), ("OK", "WRONGPASS"))
    expect("the states", states(replica), ["saved", "unreachable"])
    replica.kill()
    primary.start()
    expect("a login at the primary, which has not heard", login(primary, "leaked"), "OK")
    replica.start()
    wait_for_logins([primary, replica], USER, {"leaked": False})
    return "a replica turns the user off, and its primary follows after kill -9 of both"


def without_majority(setup: Setup) -> str:
    group = start_group(setup, *SHARING)
    group.call("ACL", "SETUSER", USER, *RIGHTS, ">leaked")
    wait_for_same_users(group.servers)
    *others, member = group.primary_first()
    for other in others:
        other.kill()
    wait_for("the member knows no primary", lambda: "CLUSTERDOWN" in str(member.reply_to("GET", "key")), pause=POLL_S)
    expect("the reply and a login", (member.call("ACL", "DELUSER", USER), login(member, "leaked")), (1, "WRONGPASS"))
    restart(member)
    for other in others:
        other.start()
    group.settle()
    wait_for("all have saved the deletion", lambda: states(member) == ["saved"] * 3, pause=POLL_S)
    expect("the logins", [login(it, "leaked") for it in group.servers], ["WRONGPASS"] * 3)
    return "one member of three deletes the user, and the others follow"


def shards_that_were_down(setup: Setup) -> str:
    cluster = start_cluster(setup, *SHARING, "--appendonly", "yes", launches=[PLAIN] * 3, slots=even_shares(3))
    first, *others = cluster.running()
    first.call("ACL", "SETUSER", USER, *RIGHTS, ">leaked")
    wait_for_same_users(cluster.running())
    for other in others:
        other.kill()
    expect("ACL DELUSER", first.call("ACL", "DELUSER", USER), 1)
    first.kill()
    for other in others:
        other.start()
    others[0].call("ACL", "SETUSER", USER, "+get", "&b:*")
    first.start()
    wait_for_same_users(cluster.running())
    expect("the users", [it.call("ACL", "USERS") for it in cluster.running()], [[b"default"]] * 3)
    return "a deletion wins against a later change that did not know of it"


def crash_without_aof(setup: Setup) -> str:
    (acl_file := setup.home / "users.acl").write_text("user ops on >old\n")
    server = start_server(setup, "server", *SHARING, "--aclfile", str(acl_file))
    server.call("ACL", "SETUSER", USER, *RIGHTS, ">old")
    server.call("SAVE")
    for user in (USER, "ops"):
        server.call("ACL", "SETUSER", user, "resetpass", ">new")
    server.call("ACL", "SAVE")
    restart(server)
    expect("the logins after kill -9", [logins(server, it, "old", "new") for it in (USER, "ops")], [[False, True]] * 2)
    expect("the mode of the file", stat.S_IMODE(Path(server.home, "dump.rdb.users").stat().st_mode), 0o600)
    acl_file.write_text("user ops on >old\n")
    restart(server)
    expect("the logins with the first ACL file again", logins(server, "ops", "old", "new"), [False, True])
    return "the old password stays revoked, also with an ACL file that is generated anew"


def edited_files(setup: Setup) -> str:
    files = [setup.home / f"{name}.acl" for name in ("primary", "replica")]
    for file in files:
        file.write_text("user ops on >old\nuser job on >old\n")
    primary = start_server(setup, "primary", *SHARING, "--aclfile", str(files[0]))
    replica = start_server(setup, "replica", *SHARING, "--aclfile", str(files[1]), "--replicaof", "127.0.0.1", str(primary.port))
    in_step(primary, replica)
    primary.call("ACL", "SETUSER", "ops", ">new", "<old")
    files[1].write_text("user ops on >old +ping\n")
    replica.call("ACL", "LOAD")
    primary.call("ACL", "LOAD")
    for server in (primary, replica):
        expect("the logins of ops and job", logins(server, "ops", "old", "new") + logins(server, "job", "old"), [False, True, False])
        expect("PING by ops", server.call("ACL", "DRYRUN", "ops", "PING"), "OK")
    for password, other in [("a", "new"), ("b", "a")]:
        files[0].write_text(f"user ops on >{password}\n")
        primary.call("ACL", "LOAD")
        wait_for_logins([primary, replica], "ops", {password: True, other: False})
    files[0].write_text("user ops on >a\n")
    expect_in("the reply to a file with a revoked password", str(primary.reply_to("ACL", "LOAD")), "INCOMPLETE")
    wait_for_logins([primary, replica], "ops", {"a": False, "b": True})
    return "ACL LOAD spreads the edits of a file, and brings no revoked password or deleted user back"


def default_user(setup: Setup) -> str:
    options = (*SHARING, "--requirepass", "old", "--masterauth", "old", "--user", "ops", *RIGHTS, ">ops")
    group = start_group(setup, *options, launches=[Launch(auth=("ops", "ops"))] * 3)
    primary, follower, absent = group.primary_first()
    absent.kill()
    primary.call("ACL", "SETUSER", "default", ">new")
    for member in group.servers:
        member.options += ["--masterauth", "new"]
    for member in (primary, follower):
        member.set("masterauth", "new")
    follower.call("ACL", "SETUSER", "default", "<old")
    absent.start()
    group.settle()
    primary.kill()
    group.primary(other_than=primary)
    primary.start()
    wait_for_logins(group.servers, "default", {"old": False, "new": True})
    group.primary().set("requirepass", "last")
    wait_for_logins(group.servers, "default", {"new": False, "last": True})
    return "a rotation and CONFIG SET requirepass reach all members, also one that was down throughout"


def with_previous_release(setup: Setup) -> str:
    """The older primary makes the user, and is then the replica of the upgraded one."""
    older = start_server(setup, "older", *SHARING, program=setup.old)
    newer = start_server(setup, "newer", *SHARING, "--replicaof", "127.0.0.1", str(older.port))
    older.call("ACL", "SETUSER", USER, *RIGHTS, ">a", ">b", ">c")
    in_step(older, newer)
    newer.call("ACL", "SETUSER", USER, "<a")
    expect("the logins at the older primary", logins(older, USER, "a", "b"), [False, True])
    expect_in("a grant at the replica", str(newer.reply_to("ACL", "SETUSER", "default", "sanitize-payload")), "too old")
    newer.call("REPLICAOF", "NO", "ONE")
    older.follow(newer.port)
    newer.call("ACL", "SETUSER", USER, "<b")
    in_step(newer, older)
    expect("the logins at the older replica", logins(older, USER, "b", "c"), [False, True])
    expect_in("a grant at the primary", str(newer.reply_to("ACL", "SETUSER", "default", "sanitize-payload")), "too old")
    expect_in("a revocation", str(newer.reply_to("ACL", "SETUSER", "default", "-monitor")), "INCOMPLETE")
    newer.call("ACL", "DELUSER", USER)
    in_step(newer, older)
    expect("a login after the deletion, and the states", (logins(older, USER, "c"), states(newer)), ([False], ["saved", "unsupported"]))
    return "it follows revocations in both roles, and changes of default are refused or INCOMPLETE"
