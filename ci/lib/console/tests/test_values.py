"""Each type is found, shown and edited, whatever bytes it holds."""

import json
import re

import pytest
from playwright.sync_api import expect

OF_OURS = [(kind, "ours") for kind in ("single", "sentinel", "cluster", "group", "strong_cluster")]
OF_OTHERS = [("single", "redis7"), ("sentinel", "redis88"), ("cluster", "valkey9")]
MARKUP = "<img src=x onerror=alert(1)><b>\"'&amp;"
# A byte order mark, NUL, invalid UTF-8, an encoded surrogate, a mark of direction, a line end, and a real backslash.
ODD = b"\xef\xbb\xbf" + MARKUP.encode() + b"\x00\xff\xed\xa0\x80" + "é\u202e".encode() + b"\r\n\\x41"
ODD_SHOWN = rf"\xef\xbb\xbf{MARKUP}\x00\xff\xed\xa0\x80é\xe2\x80\xae\r"
EDIT = re.compile("^Edit")

# The command that makes a key, what the page shows, the buttons with what is typed, and what `seawall cli` then reads.
CORE = [
    (["SET", "old"], "old", [["Edit", "né\nw"]], ["GET"], "né\nw"),
    (["HSET", "a", "old", "b", "2"], "old", [["Edit a", "new"], ["Add", "c", "3"], ["Remove b"]], ["HMGET", "a", "b", "c"], "new\n\n3"),
    (["RPUSH", "x", "old", "x"], "old", [["Edit 1", "new"], ["Remove 2"], ["Add", "y"]], ["LRANGE", 0, -1], "x\nnew\ny"),
    (["SADD", "old"], "old", [["Edit old", "new"], ["Add", "b"], ["Remove b"]], ["SMEMBERS"], "new"),
    (["ZADD", 0.1, "old", 2, "b"], "old", [["Edit old", "7"], ["Add", "c", "1"], ["Remove b"]], ["ZRANGE", 0, -1, "WITHSCORES"], "c\n1\nold\n7"),
    (["XADD", f"{2**63}-1", "a", "old"], "old", [["Add", "b", "new"], [f"Remove {2**63}-1"]], ["XRANGE", "-", "+"], f"{2**63}-2\nb\nnew"),
]
JSON = (
    ["JSON.SET", "$", '{"z":12345678901234567890,"1":"old","l":[true],"gone":{}}'],
    "12345678901234567890",
    [["Edit 1", '"new"'], ["Add to l", "2"], ["Remove gone"], ["Add to $", "n", "1.5"], ["Edit $"]],
    ["JSON.GET"],
    '{"z":12345678901234567890,"1":"new","l":[true,2],"n":1.5}',
)


@pytest.mark.parametrize(("kind", "program"), OF_OURS + OF_OTHERS)
def test_each_type_is_found_shown_and_edited(deploy, visit, tab, kind, program):
    it, cases = deploy(kind, program), CORE + [JSON] * (program == "ours")
    for (command, *rest), *_ in cases:
        it.call(command, f"key:{command}", *rest)
        it.call("EXPIREAT", f"key:{command}", 4 * 10**9)
    assert len({it.owner(f"key:{case[0][0]}") for case in cases}) == len(it.primaries()), "each shard has a key"
    visit((it.sentinels or it.servers)[-1], "Keys", "--allow-writes")
    expect(tab.page.locator("button.key")).to_have_count(len(cases))
    for (command, *_), shown, changes, (reader, *rest), expected in cases:
        tab.find(key := f"key:{command}")
        tab.shows(".value", shown)
        for change in changes:
            tab.change(*change)
        assert (it.cli(reader, key, *rest).decode(), it.call("EXPIRETIME", key)) == (expected, 4 * 10**9)
    if program == "ours":
        edit_a_series(it, tab)


def edit_a_series(it, tab):
    it.call("TS.ADD", "level", 10, 1.5)
    it.call("TS.ADD", "level", 20, 2.5)
    tab.find("level")
    tab.shows(".chart output", "2.5")
    tab.click("Samples")
    for change in (["Edit 10", "4"], ["Add", "5", "30"], ["Remove 20"]):
        tab.change(*change)
    assert it.cli("TS.RANGE", "level", "-", "+") == b"10\n4\n30\n5"


def test_other_types_show_their_info(server, visit, tab):
    lines = ["BF.ADD x", "CF.ADD x", "CMS.INITBYDIM 2 2", "TOPK.RESERVE 1", "TDIGEST.CREATE", "VADD VALUES 1 1 a", "ARSET 0 1"]
    visit(server, "Keys")
    for line, shown in zip(lines, ["Capacity", "Bucket size", "depth", "decay", "Compression", "vector-dim", "count"], strict=True):
        command, *rest = line.split()
        server.call(command, command, *rest)
        tab.find(command)
        tab.shows(".value td", shown)


def test_bitmaps_and_path_hashes_show_their_first_elements(server, visit, tab):
    server.call("CONFIG", "SET", "bitmap-default-roaring", "yes")
    server.call("SETBIT", "visitors", 4_000_000_000, 1)
    server.call("CONFIG", "SET", "bitmap-default-roaring", "no")
    server.call("PHSET", "routes", "/shop/cart", "FIELDS", 1, "backend", "carts")
    visit(server, "Keys")
    for key, shown in (("visitors", "4000000000"), ("routes", "/shop/cart")):
        tab.find(key)
        tab.shows(".value td", shown)


def test_a_key_is_made_given_a_ttl_renamed_and_deleted_in_another_database(server, visit, tab):
    server.call("SELECT", 3)
    server.call("SET", "taken", "kept")
    visit(server, "Keys", "--allow-writes")
    tab.page.get_by_label("Database").select_option(label="db 3 (1)")
    tab.click("New key")
    tab.change("hash", "first", "a", "1")
    tab.change("Set TTL", "5000")
    tab.click("Rename")
    tab.submit("taken")
    tab.shows("dialog", "exists already")
    tab.submit("second")
    tab.shows(".value h1", "second")
    assert server.call("HGET", "second", "a") == b"1" and 4000 < server.call("TTL", "second") <= 5000
    tab.change("Delete")
    expect(tab.page.locator("button.key .data")).to_have_text(["taken"])
    assert (server.call("KEYS", "*"), server.call("GET", "taken")) == ([b"taken"], b"kept")


@pytest.mark.parametrize("program", ["ours", "redis88", "valkey9"])
def test_an_edit_keeps_the_ttl_of_a_field(deploy, visit, tab, program):
    server = deploy("single", program).first
    server.call("HSETEX", "cart", "EX", 7200, "FIELDS", 1, "a", "old")
    expiry = server.call("HPEXPIRETIME", "cart", "FIELDS", 1, "a")
    visit(server, "Keys", "--allow-writes")
    tab.find("cart")
    tab.shows(".value td", "2 h")
    tab.change("Edit a", "new")
    assert (server.call("HGET", "cart", "a"), server.call("HPEXPIRETIME", "cart", "FIELDS", 1, "a")) == (b"new", expiry)
    tab.change("Edit a", None, "")
    assert server.call("HTTL", "cart", "FIELDS", 1, "a") == [-1]


def test_an_edit_keeps_the_ttl_of_a_member(server, visit, tab):
    server.call("SADDEX", "online", "EX", 7200, "MEMBERS", 1, "old")
    expiry = server.call("SPEXPIRETIME", "online", "MEMBERS", 1, "old")
    visit(server, "Keys", "--allow-writes")
    tab.find("online")
    tab.shows(".value td", "2 h")
    tab.change("Edit old", "new")
    assert server.call("SPEXPIRETIME", "online", "MEMBERS", 2, "new", "old") == [*expiry, -2]


def shows_as_text(tab, selector, text=ODD_SHOWN):
    tab.shows(selector, text)
    expect(tab.page.locator("img, b")).to_have_count(0)


def test_odd_bytes_stay_text_and_survive_an_edit(deploy, visit, tab):
    it = deploy()
    visit(it.first, "Keys", "--allow-writes")
    for (command, *rest), typed, (reader, *arguments), expected in [
        (["SET", ODD], lambda text: text + "!", ["GET"], ODD + b"!"),
        (["HSET", ODD, ODD], lambda text: text + "!", ["HGETALL"], ODD + b"\n" + ODD + b"!"),
        (["RPUSH", ODD], lambda text: text + "!", ["LINDEX", 0], ODD + b"!"),
        (["SADD", ODD], lambda text: text + "!", ["SMEMBERS"], ODD + b"!"),
        (["ZADD", 1, ODD], "2", ["ZRANGE", 0, -1, "WITHSCORES"], ODD + b"\n2"),
    ]:
        it.call(command, key := f"of-{command}".encode() + ODD, *rest)
        tab.find(f"of-{command}")
        for selector in (".tree", ".value h1", ".value :is(pre, td)"):
            shows_as_text(tab, selector)
        tab.change(EDIT, typed)
        tab.change("Rename", lambda text: text + "2")
        assert it.cli(reader, key + b"2", *arguments) == expected


def test_odd_names_in_json_survive_an_edit(server, visit, tab):
    name = f"{MARKUP}\0\\\n\u202eé]."
    server.call("JSON.SET", "document", "$", json.dumps({name: name}))
    visit(server, "Keys", "--allow-writes")
    tab.find("document")
    shows_as_text(tab, ".leaf .name", r"\xe2\x80\xaeé")
    tab.change(re.compile("^Edit <img"), lambda text: f"[{text}]")
    assert json.loads(server.call("JSON.GET", "document")) == {name: [name]}


def test_odd_names_stay_text_on_the_other_pages(server, visit, tab):
    server.call("CLIENT", "SETNAME", "<img><b>")
    server.call("XADD", "events", "*", ODD, ODD)
    server.call("XGROUP", "CREATE", "events", ODD, 0)
    server.call("XREADGROUP", "GROUP", ODD, ODD, "STREAMS", "events", ">")
    server.call("FT.CREATE", MARKUP, "SCHEMA", "<b>", "TAG")
    server.set("slowlog-log-slower-than", 0)
    server.call("HSET", ODD, "<b>", ODD)
    server.set("slowlog-log-slower-than", -1)
    visit(server, "Keys")
    tab.find("events")
    shows_as_text(tab, "td dt")
    tab.click("Consumer groups")
    shows_as_text(tab, "table:has-text('Pending entry') td")
    tab.go("Search")
    shows_as_text(tab, "td:last-child")
    tab.go("Activity")
    shows_as_text(tab, "td")
    tab.click("Clients")
    shows_as_text(tab, "table:has-text('Last command') td", "<img><b>")
    tab.go("Prompt")
    tab.run("XRANGE events - +", ODD_SHOWN)
    tab.run("XPENDING events <img><b>", "NOGROUP")
    shows_as_text(tab, ".problem", "<img><b>")
