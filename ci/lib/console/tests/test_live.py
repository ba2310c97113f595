"""Pub/Sub and automatic refresh."""

import base64
import re
from collections.abc import Callable

import msgpack
import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import Backend, Console, wire
from lib.console.tests.tab import Tab
from lib.console.tests.test_pages import HIDE
from lib.servers import Server
from lib.waiting import wait_for

MB = 2**20


def subscribe(tab: Tab, name: str) -> None:
    tab.enter("Channel or pattern", name)
    tab.shows(".pubsub .bar:has(.badge) .data", name)


@pytest.mark.parametrize(("kind", "program"), [("single", "ours"), ("cluster", "ours"), ("strong_cluster", "ours"), ("cluster", "redis88")])
def test_each_message_is_listed_once_from_any_node(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str, program: str) -> None:
    it = deploy(kind, program, "--notify-keyspace-events", "E$")
    console, messages = visit(it.first, "Pub/Sub", "--allow-writes"), tab.page.locator(".messages li > :last-child > .data")
    subscribe(tab, "orders.*")
    for at, server in enumerate(it.primaries()):
        server.call("PUBLISH", "other", "unseen")
        server.call("PUBLISH", "orders.<b>", f"<img src=x>{at}")
        expect(messages).to_have_text([f"<img src=x>{number}" for number in range(at, -1, -1)])
    tab.change("Publish", "orders.new", "from the page")
    it.primaries()[0].call("PUBLISH", "orders.packed", msgpack.packb({"id": 7}))
    tab.shows(".messages li", "from the page", "orders.packed")
    expect(tab.page.locator("img, b")).to_have_count(0)
    tab.check_layout("pubsub")
    tab.click(re.compile("^Show"))
    tab.shows("dialog pre", '"id": 7')
    tab.click("Close")
    assert "sends PUBLISH" in console.log.read_text() and "from the page" not in console.log.read_text()

    subscribe(tab, "__keyevent@0__:set")
    tab.click("Clear")
    for at, key in enumerate("abc"):
        it.call("SET", key, 1)
        expect(messages).to_have_text(list("abc"[at::-1]))
    tab.page.get_by_label("Kind").select_option("shard")
    for channel in "ab":
        subscribe(tab, channel)
        tab.change("Publish", None, f"to the shard of {channel}")
        tab.shows(".messages li", f"to the shard of {channel}")
    tab.click("Unsubscribe")
    wait_for("no connection is subscribed", lambda: not any(server.call("CLIENT", "LIST", "TYPE", "pubsub") for server in it.servers))


def test_a_subscription_outlasts_a_failover_and_tells_the_gap(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab) -> None:
    it = deploy("group")
    visit(it.first, "Pub/Sub")
    subscribe(tab, "news")
    it.owner("news").kill()
    tab.shows(".messages .gap", "Messages may be missing")
    wait_for("the new primary has the subscriber", lambda: it.owner("news").call("PUBSUB", "NUMSUB", "news")[1] == 1)
    it.call("PUBLISH", "news", "after")
    tab.shows(".messages li:first-child", "after")


def test_a_flood_of_messages_is_bounded_and_counted(server: Server, start_console: Callable[..., Console]) -> None:
    def fetch_until(last: bytes) -> list[dict]:
        batches = []
        wait_for("the last message has come", lambda: batches.append(console.call("messages", id=handle)) or wire(last)[0] in str(batches[-1]["messages"][-1:]))
        return batches

    console = start_console(server)
    handle = console.call("subscribe", mode="channel", name=wire("a")[0])["id"]
    server.connection.pipeline([["PUBLISH", "a", it] for it in [*range(20000), "last"]])
    batches = fetch_until(b"last")
    assert sum(it["dropped"] + len(it["messages"]) for it in batches) == 20001 and max(len(it["messages"]) for it in batches) == 1000
    server.connection.pipeline([["PUBLISH", "a", it] for it in ("x" * MB, "end")])
    [cut, _] = [message["message"] for it in fetch_until(b"end") for message in it["messages"]]
    assert (len(base64.b64decode(cut["start"])), cut["length"]) == (65536, MB)
    server.call("PUBLISH", "a", "x" * 17 * MB)
    wait_for("the gap is told", lambda: "more than 16 MB" in str(console.call("messages", id=handle)["gap"]))


def test_a_ninth_subscription_ends_the_one_that_was_fetched_longest_ago(server: Server, start_console: Callable[..., Console]) -> None:
    console = start_console(server)
    handles = [console.call("subscribe", mode="channel", name=wire("a")[0])["id"] for _ in range(9)]
    assert ["error" in console.call("messages", id=it) for it in handles] == [True] + [False] * 8
    wait_for("its connection has closed", lambda: server.call("PUBSUB", "NUMSUB", "a")[1] == 8)


def test_channels_follow_the_users_rights_and_the_consoles_mode(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("ACL", "SETUSER", "shop", "on", ">sesame", "resetchannels", "&shop", "+@all")
    console = visit(server, "Pub/Sub", "--user", "shop", "-a", "sesame")
    expect(tab.page.get_by_role("button", name="Publish")).to_have_count(0)
    assert "only reads" in console.call("publish", mode="channel", channel=wire("shop")[0], message="")["error"]
    tab.enter("Channel or pattern", "wages")
    tab.shows(".problem", "NOPERM")
    subscribe(tab, "shop")
    server.call("ACL", "SETUSER", "shop", "resetchannels")
    tab.shows(".pubsub .problem", "NOPERM")
    assert ("cmdstat_publish" in server.fields("commandstats"), [entry[1] for entry in server.call("ACL", "LOG")]) == (False, [1, 1])


@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_keys_and_a_value_are_refreshed_but_not_under_a_dialog_or_in_a_hidden_tab(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str) -> None:
    it = deploy(kind)
    it.call("HSET", "cart", "a", "old")
    tab.page.clock.install()
    visit(it.first, "Keys", "--allow-writes")
    tab.page.locator("button.key").click()
    tab.shows(".value td", "old")
    tab.page.get_by_label("Automatic refresh").select_option("2")
    it.call("HSET", "cart", "a", "new")
    it.call("SET", "added", 1)
    tab.shows(".value td", "new")
    tab.shows("button.key", "added")
    tab.check_layout("refresh")

    tab.click("Edit a")
    expect(tab.dialog).to_be_visible()
    it.call("HSET", "cart", "a", "theirs")
    tab.page.clock.run_for(10000)
    tab.submit("ours")
    tab.shows("dialog", "has changed since it was shown")
    tab.click("Cancel")
    tab.wait_until_loaded()

    tab.go("Activity")
    tab.shows(".tabs", "Slow log")
    tab.wait_until_loaded()
    it.first.connection.pipeline([["CONFIG", "SET", "slowlog-log-slower-than", limit] for limit in (0, -1)])
    tab.shows("td", "CONFIG SET")
    tab.page.evaluate(HIDE, True)
    tab.page.evaluate("() => { const real = fetch; window.calls = 0; window.fetch = (...all) => (calls++, real(...all)) }")
    tab.page.clock.run_for(60000)
    assert tab.page.evaluate("calls") == 0
