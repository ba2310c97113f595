"""The pages for users and the audit log, and how little the console itself adds to that log."""

import base64
import hashlib
import itertools
import json
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import Backend, Console, wire
from lib.console.tests.tab import Tab
from lib.replication.proxy import Proxy
from lib.servers import Server
from lib.waiting import wait_for

AUDITED = ("--audit-log", "audit.jsonl")
# Calls within a shorter time share one search for the nodes, and so would show nothing.
SHARED_SEARCH_S = 0.45


def add_shop(it: Backend, *rules: str) -> None:
    for server in it.servers:
        server.call("ACL", "SETUSER", "shop", "on", ">sesame", *rules)


def fail_to_log_in(server: Server, user: str) -> None:
    assert "WRONGPASS" in str(server.connection.pipeline([["AUTH", user, "wrong"]])[0])


def recorded(it: Backend) -> Counter[str]:
    """The records about the user `shop` at all nodes. A marker shows that the files have all of them."""
    counts: Counter[str] = Counter()
    for server in filter(Server.alive, it.servers):
        file = Path(server.call("CONFIG", "GET", "dir")[1].decode(), "audit.jsonl")
        marker = f"marker-{server.call('TIME')[1].decode()}"
        server.call("ACL", "SETUSER", marker)
        wait_for("the audit log has the marker", lambda file=file, marker=marker: marker in file.read_text())
        for record in map(json.loads, file.read_text().rpartition("\n")[0].splitlines()):
            if record.get("user") == "shop":
                counts["failed" if record["event"] == "login" and record["result"] != "ok" else record["event"]] += record.get("count", 1)
    return counts


@pytest.mark.parametrize(("kind", "program"), [("cluster", "ours"), ("single", "redis7"), ("single", "valkey9")])
def test_users_and_denials_are_shown_without_writes_and_without_hashes(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str, program: str) -> None:
    it = deploy(kind, program)
    add_shop(it, "%R~shop:*", "&news", "+@read", "(~<b>* +set)")
    it.servers[-1].call("ACL", "SETUSER", "shop", ">second")
    fail_to_log_in(it.servers[-1], "<img>")
    bodies = []
    tab.page.on("requestfinished", lambda request: request.url.endswith("/users") and bodies.append(request.response().json()["reply"]))
    console = visit(it.first, "Users")
    tab.shows("tr:has-text('shop')", "%R~shop:*", "&news", "+@read", "(~<b>*", *(["only 1 of 6", "only 5 of 6"] if kind == "cluster" else []))
    tab.shows("tr:has-text('default')", "any password")
    tab.check_layout(f"users-{kind}")
    lines = b" ".join(base64.b64decode(line) for body in bodies for line in body)
    assert b"user shop" in lines and hashlib.sha256(b"sesame").hexdigest()[:12].encode() not in lines
    tab.click("ACL LOG")
    tab.shows("tr:has-text('<img>')", "auth", it.servers[-1].endpoint)
    expect(tab.page.locator("img, b")).to_have_count(0)
    tab.check_layout(f"acl-log-{kind}")
    assert "reply" in console.call("prompt", line="ACL LOG 1")
    assert "error" in console.call("prompt", line="ACL LOG RESET", confirmed="ACL LOG") and "error" in console.call("read", commands=[wire("ACL", "LOG", "reset")])
    assert "error" in console.call("read", commands=[wire("ACL", "LIST")])


@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_the_audit_page_merges_and_filters_the_records_of_all_nodes(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str) -> None:
    it = deploy(kind, "ours", *AUDITED)
    add_shop(it, "~shop:*", "+@read")
    fail_to_log_in(it.first, "<img src=x>")
    it.primaries()[0].connect().pipeline([["AUTH", "shop", "sesame"], ["GET", "<b>wages"]])
    it.primaries()[-1].call("FLUSHALL")
    visit(it.first, "Audit")
    tab.shows("tr:has-text('flushall')", it.primaries()[-1].endpoint)
    tab.shows("tr:has-text('denied')", "<b>wages")
    tab.shows("tr:has-text('WRONGPASS')", "<img src=x>")
    expect(tab.page.locator("img, b")).to_have_count(0)
    tab.check_layout(f"audit-{kind}")
    tab.page.get_by_label("Event").select_option("admin")
    tab.page.get_by_label("Filter records").fill("SETUSER")
    expect(tab.page.locator("tbody tr")).to_have_count(len(it.servers))
    tab.page.get_by_label("Automatic refresh").select_option("2")
    it.first.call("ACL", "SETUSER", "later")
    tab.page.locator("tbody tr:first-child", has_text="later").get_by_role("button").click()
    tab.shows("dialog pre", '"event": "admin"')


@pytest.mark.parametrize(("program", "text"), [("ours", "audit-log"), ("redis88", "lacks the command AUDIT RECENT")])
def test_the_audit_page_says_why_it_has_no_records(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, program: str, text: str) -> None:
    visit(deploy("single", program).first, "Audit")
    tab.shows(".problem", text)


def test_both_pages_need_the_users_rights(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab) -> None:
    it = deploy("single", "ours", *AUDITED)
    add_shop(it, "~*", "+@read", "+info")
    visit(it.first, "Users", "--user", "shop", "-a", "sesame")
    tab.shows(".users .problem", "'acl|list'")
    tab.click("ACL LOG")
    tab.shows(".users .problem", "'acl|log'")
    tab.go("Audit")
    tab.shows(".audit .problem", "'audit|recent'")


@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_listing_forbidden_keys_floods_no_log(deploy: Callable[..., Backend], start_console: Callable[..., Console], tab: Tab, kind: str) -> None:
    it = deploy(kind, "ours", *AUDITED)
    for server in it.primaries():
        server.connection.pipeline([["SET", key, 1] for at in range(1500) for key in (f"other:{at}", hashlib.md5(bytes(at)).hexdigest(), f"shop:{at % 100}")])
        fail_to_log_in(server, "intruder")
    add_shop(it, "%R~shop:*", "+@all")
    tab.open(start_console(it.first, "--login").link).log_in("shop", "sesame")
    tab.go("Keys")
    for _ in range(2):
        tab.shows(".list .note", "100 keys", "more keys not checked")
        tab.click("Reload the keys")
        tab.wait_until_loaded()
    expect(tab.page.locator(".tree summary .data")).to_have_text(["shop:"])
    tab.check_layout("limited-keys")
    tab.click("List their names")
    tab.shows(".tree summary", "other:")
    print("Records:", counts := recorded(it))
    assert 0 < counts["denied"] <= 12 * len(it.primaries())
    assert all("intruder" in str(server.call("ACL", "LOG", 128)) for server in it.primaries())


@pytest.mark.parametrize(
    ("kind", "rights", "default"),
    [("replicas", rights, "other") for rights in ("+@all", "+@read +info", "+@read")] + [("replicas", "+@read", "")] + [(kind, "+@all", "") for kind in ("sentinel", "cluster", "group")],
)
def test_open_pages_keep_their_connections_and_repeat_no_denial(deploy: Callable[..., Backend], start_console: Callable[..., Console], kind: str, rights: str, default: str) -> None:
    def poll(count: int) -> None:
        for _ in range(count):
            time.sleep(SHARED_SEARCH_S)
            console.call("overview")
            assert len(console.call("refresh-keys", pattern=wire("*")[0], cursors={})["keys"]) == 1
            assert "error" in console.call("read", commands=[wire("GET", "wages")])["replies"][0]

    it = deploy(kind, "ours", *AUDITED)
    it.call("SET", "shop:1", 1)
    it.call("SET", "wages", 1)
    add_shop(it, "%R~shop:*", *rights.split())
    for server in it.servers if default else []:
        server.set("requirepass", default)
    console = start_console(it.first, "--user", "shop", "-a", "sesame")
    poll(1)
    before, begun = recorded(it), time.monotonic()
    poll(8)
    # On a slow machine, the connections may reach the age at which they log in again.
    renewals = (time.monotonic() - begun) // 15
    assert before["login"] > 0 and (recorded(it) - before).total() <= renewals * before.total(), before


class Balancer(Proxy):
    """Each connection leads to the next server that runs."""

    def __init__(self, servers: list[Server]) -> None:
        self.servers = filter(Server.alive, itertools.cycle(servers))
        super().__init__(None)

    def accept(self) -> None:
        self.target = next(self.servers).port
        super().accept()


def test_a_balancer_is_not_tried_anew_at_each_poll_while_a_node_is_down(deploy: Callable[..., Backend], start_console: Callable[..., Console], stack: ExitStack) -> None:
    def answering() -> int:
        time.sleep(SHARED_SEARCH_S)
        return len({node["id"] for node in console.call("overview")["servers"]})

    it = deploy("cluster", "ours", *AUDITED)
    add_shop(it, "~*", "+@all")
    stack.callback((balancer := Balancer(it.servers)).close)
    console = start_console(balancer, "--user", "shop", "-a", "sesame")
    assert answering() == 6
    next(server for server in it.servers if server not in it.primaries()).kill()
    assert answering() == 5
    before, begun = recorded(it)["login"], time.monotonic()
    assert [answering() for _ in range(8)] == [5] * 8
    print("Logins at the start, and since:", before, added := recorded(it)["login"] - before)
    # One renewal may fall into any span of time. It is about as many logins as at the start.
    assert added <= (1 + (time.monotonic() - begun) // 60) * 1.5 * before


def test_a_listing_after_keys_were_taken_from_the_user_floods_no_log(deploy: Callable[..., Backend], start_console: Callable[..., Console]) -> None:
    it = deploy("single", "ours", *AUDITED)
    it.first.connection.pipeline([["SET", f"other:{at}", 1] for at in range(500)])
    add_shop(it, "~*", "+@all")
    console = start_console(it.first, "--user", "shop", "-a", "sesame")
    assert len(console.call("keys", pattern=wire("*")[0], cursors={})["keys"]) == 500
    add_shop(it, "resetkeys", "~shop:*")
    assert console.call("keys", pattern=wire("*")[0], cursors={})["keys"] == [] and recorded(it)["denied"] <= 12


def test_only_the_first_login_with_a_password_tries_a_wrong_one(deploy: Callable[..., Backend], start_console: Callable[..., Console]) -> None:
    it = deploy("single", "ours", *AUDITED)
    add_shop(it, "~*", "+@all")
    console = start_console(it.first, "--login")
    assert [console.post("login", {"user": "shop", "password": "sesame"})[0] for _ in range(3)] == [200] * 3
    assert recorded(it)["failed"] == 1
    it.first.call("ACL", "SETUSER", "shop", "resetpass", ">new")
    assert console.post("login", {"user": "shop", "password": "sesame"})[0] == 401
    it.first.call("ACL", "SETUSER", "shop", "nopass")
    assert "takes any password" in console.post("login", {"user": "shop", "password": "guessed"})[1]["error"]


def test_a_removed_password_ends_reads_and_subscriptions_on_kept_connections(deploy: Callable[..., Backend], start_console: Callable[..., Console]) -> None:
    it = deploy()
    add_shop(it, "~*", "&*", "+@all")
    reader, listener, deleted = (start_console(it.first, "--login") for _ in range(3))
    it.first.call("ACL", "SETUSER", "gone", "on", ">sesame", "~*", "+@all")
    for console, user in [(reader, "shop"), (listener, "shop"), (deleted, "gone")]:
        console.token = console.post("login", {"user": user, "password": "sesame"})[1]["token"]
        assert console.call("read", commands=[wire("GET", "a")])["replies"] == [None]
    handle = listener.call("subscribe", mode="channel", name=wire("a")[0])["id"]
    it.first.call("ACL", "DELUSER", "gone")
    assert deleted.call("read", commands=[wire("GET", "a")])["kind"] == "login"
    it.first.call("ACL", "SETUSER", "shop", "resetpass", ">new")
    wait_for("the reads end", lambda: reader.call("read", commands=[wire("GET", "a")]).get("kind") == "login", pause=0.5)
    wait_for("the subscription ends", lambda: listener.call("messages", id=handle).get("kind") == "login", pause=0.5)
    wait_for("the user has no connection", lambda: b"user=shop" not in it.first.call("CLIENT", "LIST"))
