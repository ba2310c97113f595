"""The limits of HTTP, and that large data hurt neither the server nor the page."""

import json
import select
import socket

from playwright.sync_api import expect

from lib.console.tests.deployments import TIMEOUT_S, wire
from lib.usage import cpu_s
from lib.waiting import wait_for

MB, MILLION = 2**20, 10**6
SLOWLOG_THRESHOLD_S = 0.01
WHOLE_COLLECTIONS = {"keys", "get", "hgetall", "hkeys", "hvals", "smembers"}


def head(console, name, length, more=""):
    fixed = f"Host: 127.0.0.1:{console.port}\r\nOrigin: {console.origin}\r\nContent-Type: application/json\r\n"
    return f"POST /api/{name} HTTP/1.1\r\n{fixed}Content-Length: {length}\r\n{more}\r\n".encode()


def status_of(console, request):
    with socket.create_connection(("127.0.0.1", console.port), TIMEOUT_S) as connection:
        connection.sendall(request)
        return int(connection.recv(12)[9:])


def test_requests_beyond_a_limit_are_refused_before_their_body(server, start_console):
    console = start_console(server)
    console.call("session")
    token = f"Authorization: Bearer {console.token}\r\n"
    for request, status in [
        (head(console, "session", 16 * MB, token) + b" " * (16 * MB), 200),
        (head(console, "session", 16 * MB + 1, token), 413),
        (head(console, "session", 10**30, token), 413),
        (head(console, "session", -1, token), 411),
        (head(console, "session", 1, token + "Transfer-Encoding: chunked\r\n"), 411),
        (head(console, "session", MB), 401),
        (head(console, "login", 4096) + b"{}".ljust(4096), 401),
        (head(console, "login", 4097), 413),
        (head(console, "mode", 0, f"A: {'a' * 65000}\r\n"), 200),
        (head(console, "mode", 0, f"A: {'a' * 65536}\r\n"), 431),
        (head(console, "mode", 0, "A: a\r\n" * 200), 431),
        (head(console, "edit", MB, token) + b'{"checks":[[[],'.ljust(MB, b"["), 200),
        (b"GET /" + b"a" * 100000, 431),
        (b"\x16\x03\x01\x02\x00", 400),
        (f"GET /../mod.rs HTTP/1.1\r\nHost: 127.0.0.1:{console.port}\r\n\r\n".encode(), 404),
        (f"GET /api/session HTTP/1.1\r\nHost: 127.0.0.1:{console.port}\r\n{token}\r\n".encode(), 405),
    ]:
        assert status_of(console, request) == status, request[:200]


def test_more_slow_requests_than_threads_time_out(server, start_console, stack):
    console = start_console(server)
    slow = [stack.enter_context(socket.create_connection(("127.0.0.1", console.port), TIMEOUT_S)) for _ in range(40)]

    def trickle():
        for connection in slow:
            connection.send(b"A")
        return bool(select.select(slow[:1], [], [], 0.2)[0])

    wait_for("the first request is answered, although its bytes keep coming", trickle)
    assert slow[0].recv(12) == b"HTTP/1.1 408"
    assert console.call("session")["user"] == "default"


def test_large_values_are_shown_in_part_and_the_largest_cannot_be_edited(server, visit, tab):
    server.call("SETRANGE", "long", 17 * MB, "x")
    server.call("SET", "whole", "x" * 65536)
    server.call("HSET", "wide", "long", "x" * (4 * MB + 1), "short", "x")
    server.call("RPUSH", "heavy", *["x" * MB] * 30)
    server.call("JSON.SET", "document", "$", json.dumps({"rows": [{"id": at, "text": f"{at:1000}"} for at in range(3000)]}))
    console = visit(server, "Keys", "--allow-writes")
    for key, shown, editable in [("long", "The first 64 KB of 17 MB", 0), ("whole", "65,536 bytes", 1), ("wide", "short", 1)]:
        tab.find(key)
        tab.shows(".value", shown)
        expect(tab.value.get_by_role("button", name="Edit")).to_have_count(editable)
    tab.find("heavy")
    tab.shows(".value", "Page 1")
    assert console.call("prompt", line="GET long")["kind"] == "too-large"
    tab.find("document")
    tab.value.get_by_text("rows").click()
    expect(tab.value.locator(".branch summary")).to_have_count(200)
    assert "cmdstat_json.get" not in server.fields("commandstats")
    tab.enter("Path", "$.rows[2999]")
    tab.change("Edit id", "-1")
    assert server.call("JSON.GET", "document", "$.rows[2999].id") == b"[-1]"


def test_pages_give_each_element_once(server, visit, tab):
    numbers = [str(it) for it in range(450)]
    # One scan returns all of this set, since it is stored compactly.
    server.call("SADD", "set", *numbers)
    server.call("RPUSH", "list", *numbers)
    server.call("ZADD", "sorted", *[word for it in numbers for word in (it, it)])
    visit(server, "Keys")
    for key in ("set", "list", "sorted"):
        tab.find(key)
        pages = [tab.value.locator("td:first-child").all_text_contents()]
        while tab.value.get_by_role("button", name="Next").is_enabled():
            tab.click("Next")
            tab.shows(".value", f"Page {len(pages) + 1}")
            pages.append(tab.value.locator("td:first-child").all_text_contents())
        assert [it for page in pages for it in page] == numbers and max(map(len, pages)) <= 200


def cpu_time_s(server, words):
    before = cpu_s(server.process.pid)
    server.call(*words)
    return cpu_s(server.process.pid) - before


def is_slow_again(server, words):
    """The slow log measures wall time, in which other processes may have had the core. So the CPU time of five repetitions decides."""
    return all(cpu_time_s(server, words) >= SLOWLOG_THRESHOLD_S for _ in range(5))


def test_a_million_keys_and_fields_cause_no_slow_command(deploy, visit, tab):
    server = deploy("single", "ours", "--enable-debug-command", "yes").first
    server.call("DEBUG", "POPULATE", MILLION)
    server.call("EVAL", f"for i = 1, {MILLION} do redis.call('HSET', 'wide', 'field' .. i, i) end", 0)
    server.call("SLOWLOG", "RESET")
    visit(server, "Keys", "--allow-writes")
    expect(tab.page.locator(".branch button.key")).to_have_count(200)
    tab.find("wide")
    assert 0 < int(tab.page.locator(".list .note.grow").text_content().split()[-1].replace(",", "")) <= 100000
    tab.click("Go on")
    tab.click("Next")
    tab.shows(".value", "1,000,000 fields", "Page 2")
    tab.enter("Filter elements", "no such field")
    tab.shows(".value", "Nothing so far")
    tab.change("Add", "new", "1")
    assert {it.removeprefix("cmdstat_") for it in server.fields("commandstats")} & WHOLE_COLLECTIONS == set()
    logged = [entry[3] for entry in server.call("SLOWLOG", "GET", -1)]
    print("The slow log:", logged)
    assert [words for words in logged if is_slow_again(server, words)] == []


def test_listing_reads_no_cold_value(deploy, visit, tab):
    server = deploy("single", "ours", "--enable-flex", "yes", "--flex-all-cold", "yes").first
    for number in range(300):
        server.call("SET", f"cold:{number}", "x" * 5000)
    wait_for("all values are cold", lambda: server.number("flex_cold_keys") == 300)
    before = server.number("flex_reads")
    visit(server, "Keys")
    tab.shows(".tree summary", "300 keys")
    assert server.number("flex_reads") == before
    tab.find("cold:299")
    assert server.number("flex_reads") > before


def test_a_read_does_not_count_as_a_use(server, start_console):
    server.call("SET", "a", 1)
    server.call("RESTORE", "idle", 0, server.call("DUMP", "a"), "IDLETIME", 5000)
    assert start_console(server).call("read", commands=[wire("GET", "idle")])["replies"] == wire("1")
    assert server.call("OBJECT", "IDLETIME", "idle") >= 5000
