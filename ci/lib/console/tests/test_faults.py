"""Failovers, slot migrations, other writers and lost replies."""

import pytest
from playwright.sync_api import expect

from lib.replication.proxy import Proxy
from lib.servers import all_up
from lib.waiting import wait_for


@pytest.mark.parametrize(("kind", "program"), [("sentinel", "ours"), ("sentinel", "redis88"), ("cluster", "ours"), ("group", "ours"), ("strong_cluster", "ours")])
def test_the_pages_follow_a_failover_of_the_named_node(deploy, visit, tab, kind, program):
    it = deploy(kind, program)
    it.call("SET", "order", "old")
    it.owner("order").call("WAIT", 1, 0)
    visit(it.owner("order"), "Overview", "--allow-writes")
    expect(tab.page.locator(".node.good")).to_have_count(len(it.servers + it.sentinels))
    tab.shows(".doctor", "Would a write succeed? yes")
    tab.check_layout(f"overview-{kind}")
    (old := it.owner("order")).kill()
    tab.shows(".node.bad", old.endpoint)
    tab.save_picture(f"failover-{kind}")
    it.shorten_timeouts()
    tab.shows('.node.good[data-role="primary"]', it.owner("order").endpoint)
    tab.shows(".changes li", f"{old.endpoint} does not answer", f"{it.owner('order').endpoint} is the primary")
    tab.shows("h1", "One node does not answer")
    expect(tab.page.locator(".shard")).to_have_count({"cluster": 3, "strong_cluster": 2}.get(kind, 1))
    tab.check_layout(f"after-failover-{kind}")
    tab.go("Keys")
    tab.find("order")
    tab.change("Edit", "new")
    assert it.call("GET", "order") == b"new"


def test_a_list_says_that_a_shard_is_missing(deploy, visit, tab):
    it = deploy("cluster", "ours", "--cluster-require-full-coverage", "no", "--cluster-replica-no-failover", "yes")
    it.call("SET", "a", 1)
    it.call("SET", "b", 1)
    visit(it.owner("a"), "Keys")
    tab.shows(".list", "2 keys")
    it.owner("b").kill()
    tab.click("Reload the keys")
    tab.shows(".list", "Keys are missing. No primary answers for the slots 0-", "1 key so far")


def test_a_key_in_a_slot_that_is_being_migrated_is_edited(deploy, visit, tab):
    it = deploy("cluster", "ours", "--cluster-announce-hostname", "localhost", "--cluster-preferred-endpoint-type", "hostname")
    source, target, slot = it.owner("a"), it.owner("b"), it.first.call("CLUSTER", "KEYSLOT", "a")
    source.call("SET", "a", "old")
    target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.call("CLUSTER", "MYID"))
    source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.call("CLUSTER", "MYID"))
    source.call("MIGRATE", "127.0.0.1", target.port, "a", 0, 60000)
    visit(target, "Keys", "--allow-writes")
    tab.shows("button.key", "string")
    tab.find("a")
    tab.change("Edit", "new")
    assert target.connection.pipeline([["ASKING"], ["GET", "a"]])[1] == b"new"


def test_an_edit_is_refused_after_another_client_has_written(server, visit, tab):
    visit(server, "Keys", "--allow-writes")
    for first, button, second in [
        ("SET a old", "Edit", "APPEND a theirs"),
        ("HSET b f old", "Edit f", "HSET b f theirs"),
        ("RPUSH c old", "Edit 0", "LPUSH c theirs"),
        ("RPUSH d old", "Add", "DEL d"),
        ("JSON.SET e $ [1]", "Edit 0", "JSON.ARRINSERT e $ 0 2"),
    ]:
        server.call(*first.split())
        tab.find(key := first.split()[1])
        tab.click(button)
        server.call(*second.split())
        theirs = server.call("DUMP", key)
        tab.submit("5")
        tab.shows("dialog", "has changed since it was shown")
        assert (server.call("DUMP", key), tab.dialog.locator("textarea").first.input_value()) == (theirs, "5")
        tab.click("Cancel")


class Intercepting(Proxy):
    """Calls `action` once, when a reply with `text` is on its way to the console."""

    text, action = None, None

    def shaped(self, data):
        if self.text and self.text in data:
            self.text = None
            self.action()
        return data


@pytest.fixture
def proxy(server, stack):
    it = Intercepting(server.port)
    stack.callback(it.close)
    return it


def test_a_write_between_the_comparison_and_exec_is_kept(server, proxy, visit, tab):
    server.call("HSET", "cart", "a", "old")
    visit(proxy, "Keys", "--allow-writes")
    tab.find("cart")
    proxy.text, proxy.action = b"QUEUED", lambda: server.call("HSET", "cart", "b", "theirs")
    tab.change("Edit a", "ours")
    assert server.call("HMGET", "cart", "a", "b") == [b"ours", b"theirs"]
    proxy.text, proxy.action = b"QUEUED", lambda: server.call("HSET", "cart", "a", "theirs")
    tab.click("Edit a")
    tab.submit("late")
    tab.shows("dialog", "has changed")
    assert server.call("HGET", "cart", "a") == b"theirs"


def test_a_write_without_a_reply_is_not_sent_again(server, proxy, visit, tab):
    server.call("RPUSH", "jobs", "first")
    visit(proxy, "Keys", "--allow-writes")
    tab.find("jobs")
    proxy.text, proxy.action = b"*1\r\n:2\r\n", proxy.cut
    tab.click("Add")
    tab.submit("second")
    tab.shows("dialog", "The outcome is unknown")
    expect(tab.dialog.get_by_role("button", name="Save")).to_be_disabled()
    tab.click("Cancel")
    tab.go("Prompt")
    proxy.text = b":987654321\r\n"
    tab.run("INCRBY total 987654321", "The outcome is unknown")
    assert (server.call("LLEN", "jobs"), server.call("GET", "total")) == (2, b"987654321")


def test_neither_a_repeated_request_nor_the_redirect_of_a_script_runs_a_write_again(server, start_console):
    console = start_console(server, "--allow-writes")
    script = f"redis.call('INCR', 'runs') return redis.error_reply('MOVED 1 {server.endpoint}')"
    console.call("prompt", line=f'EVAL "{script}" 0', confirmed="EVAL")
    results = [console.post("prompt", {"db": 0, "line": "INCR runs"}, Idempotency_Key="one")[1] for _ in range(2)]
    assert (server.call("GET", "runs"), results[1]["kind"]) == (b"2", "unknown-outcome")


@pytest.mark.parametrize("kind", ["single", "sentinel"])
def test_a_server_that_becomes_a_replica_passes_no_write_to_its_primary(server, deploy, start_console, kind):
    def flush(**more):
        return console.call("prompt", line="FLUSHALL", confirmed="FLUSHALL", **more)

    primary, console = deploy(kind).first, start_console(server, "--allow-writes")
    primary.call("SET", "a", "kept")
    server.follow(primary.port)
    all_up(server)
    found = wait_for("the console knows the primary", lambda: [it for it in console.call("overview")["servers"] if it["address"] == primary.endpoint])
    assert "READONLY" in flush()["error"] and "changes only" in flush(node=found[0]["id"])["error"]
    server.kill()
    assert "Connection refused" in flush()["error"]
    assert primary.call("GET", "a") == b"kept"
