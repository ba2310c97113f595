"""Deletion by pattern."""

from collections.abc import Callable

import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import Backend, Console, wire
from lib.console.tests.tab import Tab
from lib.servers import Server


def fill(it: Backend, prefix: str, count: int) -> None:
    """Each primary takes the keys of its own slots."""
    for server in it.primaries():
        server.connection.pipeline([["SET", f"{prefix}{at}", "x"] for at in range(count)])


def key_count(it: Backend) -> int:
    return sum(server.call("DBSIZE") for server in it.primaries())


def preview(tab: Tab, pattern: str) -> None:
    tab.click("Delete keys by pattern")
    tab.enter("Pattern", pattern)


@pytest.mark.parametrize(("kind", "program"), [("single", "ours"), ("cluster", "ours"), ("strong_cluster", "ours"), ("cluster", "valkey9")])
def test_only_the_keys_of_the_preview_are_deleted(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str, program: str) -> None:
    it = deploy(kind, program)
    fill(it, "session:", 6000)
    fill(it, "order:", 30)
    it.call("HSET", b"session:<b>\xff", "a", 1)
    console = visit(it.first, "Keys", "--allow-writes")
    preview(tab, "session:*")
    tab.shows("dialog", "6,001 keys with")
    tab.check_layout("deletion")
    tab.enter("Confirmation", "yes")
    expect(tab.dialog.get_by_role("button", name="Delete 6,001 keys")).to_be_disabled()
    it.call("SET", "session:later", "kept")
    assert key_count(it) == 6032
    tab.enter("Confirmation", "delete")
    tab.shows("dialog", "Deleted 6,001 keys.")
    tab.click("Close")
    tab.shows(".list .note", "31 keys")
    assert (key_count(it), it.call("GET", "session:later")) == (31, b"kept")
    assert console.log.read_text().count('sends UNLINK "session:') == 6001


def test_the_chosen_type_and_database_limit_a_deletion(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    for db in (0, 3):
        server.connection.pipeline([["SELECT", db], ["SET", "a:1", 1], ["HSET", "a:2", "f", 1]])
    visit(server, "Keys", "--allow-writes", "-n", "3")
    tab.page.get_by_label("Type").select_option("hash")
    expect(tab.page.locator("button.key")).to_have_count(1)
    preview(tab, "a:*")
    tab.shows("dialog", "1 hash key with", "in database 3")
    tab.enter("Confirmation", "delete")
    tab.shows("dialog", "Deleted 1 key.")
    assert server.connection.pipeline([["KEYS", "*"], ["SELECT", 0], ["DBSIZE"]])[::2] == [[b"a:1"], 2]


def test_a_console_that_only_reads_deletes_nothing(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("SET", "a", 1)
    console = visit(server, "Keys")
    tab.shows(".list .note", "1 key")
    expect(tab.page.get_by_label("Delete keys by pattern")).to_have_count(0)
    assert "only reads" in console.call("delete", keys=wire("a"))["error"] and server.call("DBSIZE") == 1


def test_a_user_that_may_not_delete_is_denied_once(server: Server, start_console: Callable[..., Console]) -> None:
    keys = [f"shop:{at}" for at in range(500)]
    server.connection.pipeline([["SET", it, 1] for it in keys])
    server.call("ACL", "SETUSER", "shop", "on", ">sesame", "%R~shop:*", "+@all")
    assert "NOPERM" in start_console(server, "--allow-writes", "--user", "shop", "-a", "sesame").call("delete", keys=wire(*keys))["error"]
    assert (server.call("DBSIZE"), [entry[1] for entry in server.call("ACL", "LOG")]) == (500, [1])


@pytest.mark.parametrize("rights", ["+info", "-info"])
def test_keys_are_deleted_while_their_slot_moves(deploy: Callable[..., Backend], start_console: Callable[..., Console], rights: str) -> None:
    it = deploy("cluster")
    source, target, slot = it.owner("a"), it.owner("b"), it.first.call("CLUSTER", "KEYSLOT", "a")
    fill(it, "{a}", 10)
    fill(it, "other", 300)
    target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.call("CLUSTER", "MYID"))
    source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.call("CLUSTER", "MYID"))
    source.call("MIGRATE", "127.0.0.1", target.port, "", 0, 60000, "KEYS", "{a}2", "{a}5", "{a}9")
    for server in it.servers:
        server.call("ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+@all", rights)
        server.set("requirepass", "other")
    console = start_console(it.first, "--allow-writes", "--user", "shop", "-a", "sesame")
    keys = [f"other{at}" for at in range(300)] + [f"{{a}}{at}" for at in range(10)]
    assert (console.call("delete", keys=wire(*keys)), key_count(it)) == ({"deleted": 310, "problem": None}, 0)
