"""Long values are loaded on request, one element is found at once, and filters take escapes."""

import json
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import Backend, Console
from lib.console.tests.tab import Tab
from lib.servers import Server

MB, MILLION = 2**20, 10**6
DOCUMENT = json.dumps({"rows": ["é" * 34] * 1000, "last": "the end"}, ensure_ascii=False, separators=(",", ":"))


def downloaded(tab: Tab) -> bytes:
    tab.origins += ("blob:",)
    with tab.page.expect_download() as download:
        tab.click("Download")
    return Path(download.value.path()).read_bytes()


def test_a_long_string_is_formatted_read_downloaded_and_edited(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("SET", "document", DOCUMENT, "EX", 5000)
    visit(server, "Keys", "--allow-writes")
    tab.find("document")
    tab.shows(".value", "The first 64 KB of 69 KB")
    tab.check_layout("long-string")
    assert downloaded(tab) == DOCUMENT.encode()
    tab.click("Load all")
    tab.shows(".value pre", '"last": "the end"')
    tab.change("Edit", lambda text: text.replace("the end", "changed"))
    assert server.call("GET", "document").decode() == DOCUMENT.replace("the end", "changed") and server.call("TTL", "document") > 4000
    tab.click("Edit")
    server.call("SETRANGE", "document", 70000, "xx")
    tab.submit("late")
    tab.shows("dialog", "has changed since it was shown")


def test_parts_give_all_of_a_string_and_a_huge_one_is_downloaded(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    text, huge = "🌊é€x" * 30000, bytes(range(251)) * 70000
    server.call("MSET", "text", text, "huge", huge)
    visit(server, "Keys")
    tab.find("text")
    tab.click("Load all")
    parts = []
    for number in (1, 2, 3):
        if number > 1:
            tab.click("Next")
        tab.shows(".value", f"Part {number} of 3")
        parts.append(tab.value.locator("pre").text_content())
    assert "".join(parts) == text
    tab.find("huge")
    tab.shows(".value", "The console loads at most 8 MB")
    assert downloaded(tab) == huge


def test_a_long_element_is_edited_whole(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("HSET", "hash", "a", DOCUMENT)
    server.call("JSON.SET", "json", "$", json.dumps({"text": "x" * (MB + 1)}))
    visit(server, "Keys", "--allow-writes")
    tab.find("hash")
    tab.change("Edit a", lambda text: text + "!")
    assert server.call("HGET", "hash", "a").decode() == DOCUMENT + "!"
    tab.find("json")
    tab.enter("Path", "$.text")
    tab.change("Edit $.text", lambda text: json.dumps(len(text)))
    assert json.loads(server.call("JSON.GET", "json")) == {"text": MB + 3}


def test_one_element_among_a_million_is_found_without_a_scan(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("EVAL", f"for i = 1, {MILLION} do redis.call('SADD', 'set', 'm' .. i) end", 0)
    server.call("EVAL", "for i = 1, 5000 do redis.call('HSET', 'hash', 'm' .. i, i) redis.call('ZADD', 'sorted', i, 'm' .. i) end", 0)
    visit(server, "Keys")
    for key, name, row in [("set", "m765432", ["m765432"]), ("hash", "m432", ["m432", "432"]), ("sorted", "m432", ["m432", "432"])]:
        tab.find(key)
        server.call("CONFIG", "RESETSTAT")
        tab.enter("Filter elements", name)
        expect(tab.value.locator("td .data")).to_have_text(row)
        assert not [it for it in server.fields("commandstats") if it.endswith("scan")]
    found = []
    while tab.value.get_by_role("button", name="Next").is_enabled():
        tab.click("Next")
        tab.wait_until_loaded()
        found += tab.value.locator("td:first-child").all_text_contents()
    assert sorted(found) == [f"m432{it}" for it in range(10)]


def test_filters_take_the_escapes_that_the_pages_show(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    server.call("SADD", b"\xac\xed\x00\x05t\x00\tcart", b"\xff*", b"\xffa")
    server.call("MSET", r"App\test", 1, "other", 1)
    visit(server, "Keys")
    tab.find(r"App\test")
    tab.find(r"\xac\xed\x00\x05t\x00\tcart")
    tab.enter("Filter elements", r"\xff\x2a")
    expect(tab.value.locator("td .data")).to_have_text([r"\xff*"])
    tab.enter("Filter keys", "*")
    expect(tab.page.locator("button.key")).to_have_count(3)
    tab.enter("Filter keys", r"\xac\xed*")
    expect(tab.page.locator("button.key")).to_have_count(1)


@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_no_write_to_json_has_an_escape_in_its_path(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab, kind: str) -> None:
    """RedisJSON would add a member beside the one that such a path names."""
    it = deploy(kind, "ours", "--slowlog-log-slower-than", "0", "--slowlog-max-len", "10000")
    it.call("JSON.SET", "document", "$", r'{"n":12345678901234567890,"o":{"a\"b":1,"c\\d":{"list":[1],"gone":0}}}')
    visit(it.first, "Keys", "--allow-writes")
    tab.find("document")
    tab.click(re.compile('^Edit a.*"b'))
    tab.submit('2,"smuggled":3')
    tab.shows("dialog .problem", "JSON")
    tab.click("Cancel")
    for change in ([re.compile('^Edit a.*"b'), "2"], ["Add to list", "5"], ["Remove gone"], ["Add to o", 'e"f', "null"]):
        tab.change(*change)
    assert it.call("JSON.GET", "document") == rb'{"n":12345678901234567890,"o":{"a\"b":2,"c\\d":{"list":[1,5]},"e\"f":null}}'
    logged = [entry[3] for entry in it.owner("document").call("SLOWLOG", "GET", -1)]
    assert [words[2] for words in logged if words[0] in (b"JSON.SET", b"JSON.DEL", b"JSON.ARRAPPEND")] == [b'$["o"]'] * 4 + [b"$"]
