"""Who gets in, and what a session may do."""

import functools
import http.server
import subprocess
import threading
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from lib.console.tests.deployments import OURS, TIMEOUT_S, wire

WRITE = {"db": 0, "line": "SET a changed"}
# What a page of another origin can try. It even has a valid token.
ATTEMPTS = """async ([origin, token, body]) => {
  const headers = {"Content-Type": "application/json", Authorization: `Bearer ${token}`};
  const text = (path, options) => fetch(origin + path, options).then((it) => it.text(), () => "");
  const frame = Object.assign(document.createElement("iframe"), {src: origin});
  await new Promise((onload) => document.body.append(Object.assign(frame, {onload})));
  const posts = ["cors", "no-cors"].map((mode) => text("/api/prompt", {method: "POST", mode, headers, body: JSON.stringify(body)}));
  return Promise.all([...posts, text("/"), text("/api/overview")]);
}"""


def test_a_page_of_another_origin_changes_and_reads_nothing(server, visit, tab, stack, tmp_path):
    console = visit(server, "Keys", "--allow-writes")
    console.call("prompt", line="SET a kept")
    form = f'<form method="post" enctype="text/plain" action="{console.origin}/api/prompt">'
    (tmp_path / "index.html").write_text(form + """<input name='{"db":0,"line":"SET a x' value='"}'><button>Send</button></form>""")
    site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path))
    threading.Thread(target=stack.enter_context(site).serve_forever).start()
    stack.callback(site.shutdown)
    other = tab.page.context.new_page()
    other.goto(f"http://127.0.0.1:{site.server_port}/")
    assert other.evaluate(ATTEMPTS, [console.origin, console.token, WRITE]) == [""] * 4
    assert other.frames[1].locator(".brand").count() == 0
    other.get_by_text("Send").click()
    expect(other.locator("body")).to_contain_text("does not come from the console's own page")
    assert (server.call("GET", "a"), tab.page.context.cookies()) == (b"kept", [])


def test_a_call_needs_its_token_host_and_origin(server, start_console):
    console = start_console(server, "--allow-writes")
    console.call("session")
    for changed, status in [
        ({"Authorization": None}, 401),
        ({"Authorization": f"Bearer {urlsplit(console.link).fragment}"}, 401),
        ({"Seawall_Token": "none"}, 403),
        ({"Host": f"other.example:{console.port}"}, 403),
        ({"Origin": "http://127.0.0.1"}, 403),
        ({"Origin": None}, 403),
        ({"Content_Type": "text/plain"}, 415),
    ]:
        assert console.post("prompt", WRITE, **changed)[0] == status, changed
    assert "error" in console.call("prompt", **WRITE, node=server.endpoint), "a page names no address"
    assert server.call("GET", "a") is None
    console.call("prompt", **WRITE)
    console.call("logout")
    assert (server.call("GET", "a"), console.post("prompt", WRITE)[0]) == (b"changed", 401)


def test_a_link_works_once_and_its_session_outlasts_a_reload(server, visit, tab):
    console = visit(server, "Keys")
    tab.page.reload()
    tab.shows(".tree", "No key matches")
    tab.click("Log out")
    tab.shows("h1", "Open a new link")
    tab.open(console.link).shows(".problem", "has been used")
    tab.excuse("status of 403")
    tab.open(console.new_link()).shows("h1", "The server is up")


@pytest.mark.parametrize("program", ["ours", "redis88", "valkey9"])
def test_without_writes_no_writing_command_reaches_the_server(deploy, start_console, program):
    server = deploy("single", program).first
    names = [it.decode() for it in server.call("ACL", "CAT", "write")]
    names += ["eval", "fcall", "publish", "shutdown", "debug", "keys", "config|set", "client|kill", "acl|setuser", "script|flush", "replicaof"]
    console = start_console(server)
    for name in names:
        words = [*name.split("|"), "a", "1"]
        assert "error" in console.call("prompt", line=" ".join(words), confirmed=name.replace("|", " ")), name
        assert "error" in console.call("read", commands=[wire("PING"), wire(*words)]), name
        assert "error" in console.call("edit", key=wire("a")[0], checks=[], writes=[wire(*words)]), name
    seen = {it.removeprefix("cmdstat_") for it in server.fields("commandstats")}
    assert len(names) > 100 and "info" in seen and seen & set(names) == set()


def test_the_prompt_confirms_dangerous_commands_and_logs_no_value(server, visit, tab):
    server.set("requirepass", "sesame")
    console = visit(server, "Prompt", "--allow-writes", "-a", "sesame")
    tab.run('SET "a\\nb" precious', "OK")
    tab.run("CONFIG GET *pass", "(hidden)")
    for line in ("BLPOP a 0", "SUBSCRIBE a", "MONITOR", "MULTI"):
        tab.run(line, "Use seawall cli")
    tab.run("NOTHING", "is unknown")
    tab.enter("Command", "flushall")
    tab.submit("yes")
    tab.shows("dialog", "That is not FLUSHALL")
    assert console.call("prompt", line="FLUSHALL", confirmed="yes") == {"confirm": "FLUSHALL"} and server.call("DBSIZE") == 1
    tab.submit("flushall")
    tab.shows(".entry:last-child", "OK")
    log = console.log.read_text()
    assert server.call("DBSIZE") == 0 and '"default" sends SET "a\\nb" to' in log and "sends FLUSHALL" in log
    assert not any(it in log for it in ("precious", "sesame", console.token))


@pytest.mark.parametrize(("kind", "program", "rights"), [("single", "ours", "+@all"), ("cluster", "ours", "+@read"), ("single", "redis7", "+@read")])
def test_a_limited_user_sees_no_other_value(deploy, start_console, tab, kind, program, rights):
    it = deploy(kind, program)
    for key in ("shop:1", "shop:2", "shop:3", "shop:4", "wages"):
        it.call("SET", key, f"value of {key}")
    for server in it.servers:
        server.call("ACL", "SETUSER", "shop", "on", ">sesame", "%R~shop:*", rights)
        server.set("requirepass", "other")
    tab.open(start_console(it.owner("wages"), "--login", "--allow-writes").link)
    tab.page.get_by_label("User").fill("shop")
    tab.check_layout("login")
    tab.enter("Password", "sesame")
    tab.shows(".headline", "is up" if rights == "+@all" else "+info")
    tab.go("Keys")
    for key in ("shop:1", "shop:2", "shop:3", "shop:4"):
        tab.find(key)
        tab.shows(".value pre", f"value of {key}")
    tab.enter("Filter keys", "*")
    expect(tab.page.locator("button.key .data")).to_have_text(["1", "2", "3", "4"])
    tab.page.evaluate("location.hash = `/keys?key=${btoa('wages')}`")
    tab.shows(".value", "NOPERM")
    tab.go("Prompt")
    tab.run("GET wages", "NOPERM")
    tab.run("SET shop:1 x", "NOPERM")


@pytest.mark.parametrize("rights", ["+@dangerous", "-@dangerous"])
def test_a_login_is_checked_at_the_servers_and_ends_when_it_is_revoked(deploy, start_console, rights):
    it = deploy("sentinel")
    it.first.call("ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+@all", rights)
    console = start_console(it.sentinels[0], "--login")
    assert "takes any password" in console.post("login", {"password": "x"})[1]["error"]
    for server in it.servers:
        server.set("requirepass", "other")
    assert console.post("login", {"user": "shop", "password": "x"})[1]["error"].startswith("WRONGPASS")
    console.token = console.post("login", {"user": "shop", "password": "sesame"})[1]["token"]
    assert [console.call("prompt", line="ACL WHOAMI")["reply"]] == wire("shop")
    it.first.call("ACL", "SETUSER", "shop", "resetpass", ">new")
    assert "WRONGPASS" in console.call("prompt", line="GET a")["error"]
    assert console.post("session", {})[0] == 401
    assert 429 in [console.post("login", {"user": "shop", "password": "x"})[0] for _ in range(10)]


@pytest.mark.parametrize("options", [[], ["--login"], ["--public-url", "https://a.example"], ["--login", "--public-url", "http://localhost:1"]])
def test_other_addresses_than_loopback_need_a_login_and_tls(server, options):
    # No machine has this address, so a console that wrongly went on could not listen there either.
    words = [OURS, "console", server.endpoint, "--listen", "192.0.2.1:8001", *options]
    ended = subprocess.run(words, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert ended.returncode == 1 and "needs --login, and --public-url" in ended.stderr
