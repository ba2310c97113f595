"""The pages beside the keys, the keyboard, and the layout."""

import math
import subprocess

import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import OURS
from lib.ports import free_port

HIDE = "hidden => { Object.defineProperty(document, 'hidden', {value: hidden, configurable: true}); document.dispatchEvent(new Event('visibilitychange')) }"


@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_search_shows_schema_failures_and_rows(deploy, visit, tab, kind):
    it = deploy(kind)
    it.primaries()[0].call("FT.CREATE", "products", "PREFIX", 1, "product:", "SCHEMA", "name", "TEXT", "price", "NUMERIC", "SORTABLE")
    for price in [*range(30), "unknown"]:
        it.call("HSET", f"product:{price}", "name", f"Rope of {price} metres", "price", price)
    visit(it.first, "Search")
    tab.shows(".search", "30 matches", "Indexing has failed 1 time", "product:unknown")
    tab.check_layout("search")
    tab.click("Next")
    expect(tab.page.locator("tbody tr")).to_have_count(5)
    tab.enter("Query", "@price:[7 7]")
    tab.click("Schema")
    tab.shows("tr:has-text('NUMERIC')", "SORTABLE")
    tab.click("Query")
    expect(tab.page.locator("td")).to_have_text(["product:7", "Rope of 7 metres", "7"])
    tab.click("product:7")
    tab.shows(".value td", "Rope of 7 metres")
    tab.check_layout("hash")


def test_the_playground_shows_its_samples_and_its_fence(stack, tab):
    playground = stack.enter_context(subprocess.Popen([OURS, "playground"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    stack.callback(playground.terminate)
    print("console", file=playground.stdin, flush=True)
    tab.open(next(line for line in playground.stdout if "Open http" in line).split()[-1]).go("Search")
    tab.enter("Query", "@item:sweater")
    expect(tab.page.locator("tbody tr", has_not_text="Wool sweater")).to_have_count(0)
    tab.page.locator("tr", has_text=", Wool sweater").get_by_role("button").first.click()
    tab.shows(".leaf", "Wool sweater")
    tab.check_layout("json")
    tab.find("shop:events")
    tab.check_layout("stream")
    tab.go("Overview")
    tab.shows("h1", "All nodes are up")
    print("cut primary sentinel1 client", file=playground.stdin, flush=True)
    tab.shows("h1", "The old primary is fenced")
    tab.shows(".node", "names the old primary", "writes wait")
    tab.check_layout("fence")
    print("heal\ncut primary client", file=playground.stdin, flush=True)
    tab.shows("h1", "There are two primaries")


@pytest.mark.parametrize("program", ["ours", "redis88"])
def test_activity_covers_all_nodes(deploy, visit, tab, program):
    it = deploy("cluster", program, "--slowlog-log-slower-than", "-1")
    it.call("SET", "a", "x" * 90000)
    it.call("SET", "b", "x" * 5000)
    for server in it.servers:
        server.connection.pipeline([["CONFIG", "SET", "slowlog-log-slower-than", it] for it in (0, -1)])
    visit(it.first, "Activity")
    tab.shows("tr:has-text('CONFIG SET')", *(server.endpoint for server in it.servers))
    tab.check_layout("slow-log")
    tab.click("Clients")
    tab.shows("tr:has-text('client|list')", *(server.endpoint for server in it.servers))
    tab.click("Big keys")
    tab.click("Find big keys")
    expect(tab.page.locator("td:first-child")).to_have_text(["a", "b"])
    tab.check_layout("big-keys")
    tab.click("Hot keys")
    tab.page.on("requestfinished", lambda _: it.call("GET", "a"))
    tab.click("Track for 5 seconds")
    tab.shows("table:has-text('Traffic') tbody tr", it.owner("a").endpoint)


def test_a_page_names_the_command_that_the_server_lacks(deploy, visit, tab):
    visit(deploy("single", "redis7").first, "Search")
    tab.shows(".problem", "This server lacks the command FT._LIST")
    tab.go("Activity")
    tab.click("Hot keys")
    tab.click("Track for 5 seconds")
    tab.shows(".problem", "This server lacks the command HOTKEYS")


def test_the_prompt_completes_and_says_which_shard_has_answered(deploy, visit, tab):
    it = deploy("cluster")
    it.call("SET", "a", '{"id":12345678901234567890,"tags":["é"]}')
    visit(it.first, "Prompt")
    tab.run("GET a", '"id": 12345678901234567890', "é")
    tab.run("DBSIZE", "one of several shards")
    tab.page.get_by_label("Node").select_option("All primaries")
    tab.run("DBSIZE", *(server.endpoint for server in it.primaries()))
    tab.page.keyboard.type("hsca")
    tab.shows(".help button", "HSCAN")
    tab.page.keyboard.press("Tab")
    tab.shows(".help code", "HSCAN key cursor [MATCH pattern]")
    tab.check_layout("prompt")


def test_a_chart_of_many_samples_keeps_a_spike(server, visit, tab):
    server.connection.pipeline([["TS.ADD", "tide", 17 * 10**11 + 60000 * at, 9.5 if at == 1234 else 2 + math.sin(at / 120)] for at in range(3000)])
    visit(server, "Keys")
    tab.find("tide")
    assert 100 < len(tab.page.locator(".plot polyline").get_attribute("points").split()) <= 200
    expect(tab.page.locator(".levels span").first).to_have_text("10")
    tab.check_layout("series")
    tab.click("Zoom in")
    expect(tab.page.locator(".levels span").first).to_have_text("3")


def test_the_overview_links_to_the_status_page_and_polls_only_while_it_is_visible(deploy, visit, tab):
    port = free_port()
    tab.page.clock.install()
    visit(deploy("single", "ours", "--http-port", str(port)).first, "Overview")
    expect(tab.page.locator(".node a")).to_have_attribute("href", f"http://127.0.0.1:{port}/")
    tab.shows(".findings", "neither an AOF nor save points")
    tab.page.evaluate(HIDE, True)
    tab.page.evaluate("() => { const real = fetch; window.calls = 0; window.fetch = (...all) => (calls++, real(...all)) }")
    tab.page.clock.run_for(60000)
    assert tab.page.evaluate("calls") == 0
    with tab.page.expect_request("**/api/overview"):
        tab.page.evaluate(HIDE, False)


def test_a_value_is_found_and_edited_by_keyboard(server, start_console, tab):
    def press(locator):
        expect(locator).to_be_visible()
        assert any(keyboard.press("Tab") or locator.evaluate("it => it === document.activeElement") for _ in range(30))
        keyboard.press("Enter")

    server.call("HSET", "cart", "rope", "1")
    keyboard = tab.open(start_console(server, "--allow-writes").link).page.keyboard
    for locator in (tab.page.get_by_role("link", name="Keys"), tab.page.locator("button.key"), tab.page.get_by_label("Edit rope")):
        press(locator)
    keyboard.press("Control+a")
    keyboard.type("seven")
    tab.check_layout("dialog")
    keyboard.press("Control+Enter")
    tab.shows(".value td", "seven")
    assert server.call("HGET", "cart", "rope") == b"seven"
    expect(tab.page.locator(".value:focus-within")).to_have_count(1)
