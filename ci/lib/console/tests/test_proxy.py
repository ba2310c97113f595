"""The console behind a balancer that checks its health, and behind nginx with the manual's configuration."""

import base64
import gzip
import hashlib
import re
import shutil
import socket
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from playwright.sync_api import Browser, expect

from lib.console.tests.deployments import TIMEOUT_S, Console
from lib.console.tests.tab import Tab
from lib.ports import free_port
from lib.programs import ROOT
from lib.servers import Server
from lib.waiting import wait_for

COOKIE_BYTES = 4090


class Nginx:
    """Only the names, ports and paths of the manual are replaced."""

    def __init__(self, stack: ExitStack, home: Path, port: int, console: Console) -> None:
        self.users, self.log = home / "console.htpasswd", home / "access.log"
        self.set_password("door")
        certificate = ["-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/CN=localhost", "-keyout", "console.key", "-out", "console.crt"]
        subprocess.run(["openssl", "req", *certificate], cwd=home, capture_output=True, check=True, timeout=TIMEOUT_S)
        [site] = re.findall(r"```nginx\n(.*?)```", (ROOT / "docs/console.md").read_text(), re.DOTALL)
        for old, new in [("listen 443", f"listen 127.0.0.1:{port}"), ("console.example.org", "localhost"), (":8001", f":{console.port}"), ("/etc/nginx", str(home))]:
            site = site.replace(old, new)
        folders = "".join(f"{it}_temp_path {home};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        logging = f"log_format short '$status $uri $request_length'; access_log {self.log} short;"
        (home / "nginx.conf").write_text(f"daemon off; master_process off; pid {home}/pid; events {{}} http {{ {folders} {logging} {site} }}")
        program = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
        assert program, "nginx is missing. `ci/install monitoring` installs it."
        process = stack.enter_context(subprocess.Popen([program, "-e", "stderr", "-p", str(home), "-c", "nginx.conf"]))
        stack.callback(process.kill)
        wait_for("nginx listens", (home / "pid").exists)

    def set_password(self, password: str) -> None:
        self.users.write_text(f"ann:{{SHA}}{base64.b64encode(hashlib.sha1(password.encode()).digest()).decode()}\n")

    def requests(self) -> list[list[str]]:
        """The status, the path and the size of each."""
        return [line.split() for line in self.log.read_text().splitlines()]


def log_in(tab: Tab, password: str) -> None:
    tab.page.get_by_label("User").fill("shop")
    tab.enter("Password", password)


def use_the_other_pages(tab: Tab, server: Server) -> None:
    server.call("SET", "packed:1", gzip.compress(b"unpacked"))
    tab.find("packed:1")
    tab.shows(".value pre", "unpacked")
    tab.click("Delete keys by pattern")
    tab.enter("Confirmation", "delete")
    tab.shows("dialog", "Deleted 1 key.")
    tab.click("Close")
    tab.go("Pub/Sub")
    tab.enter("Channel or pattern", "news")
    tab.shows(".badge", "subscribed")
    tab.change("Publish", None, "through the proxy")
    tab.shows(".messages li", "through the proxy")
    tab.click("Unsubscribe")
    tab.go("Users")
    tab.shows("td", "shop")
    tab.go("Audit")
    tab.shows(".audit .problem", "audit-log")


def test_the_console_works_behind_basic_authentication_and_large_cookies(
    browser: Browser, stack: ExitStack, server: Server, start_console: Callable[..., Console], tmp_path: Path
) -> None:
    server.call("ACL", "SETUSER", "shop", "on", ">sesame", "~*", "&*", "+@all")
    port = free_port()
    url = f"https://localhost:{port}/"
    nginx = Nginx(stack, tmp_path, port, start_console(server, "--login", "--allow-writes", "--public-url", url))
    context = stack.enter_context(browser.new_context(ignore_https_errors=True, http_credentials={"username": "ann", "password": "door"}))
    context.set_default_timeout(TIMEOUT_S * 1000)
    context.add_cookies([{"name": f"sso_{at}", "value": "x" * COOKIE_BYTES, "url": url} for at in range(4)])
    tab = Tab(context).open(url)
    log_in(tab, "wrong")
    tab.shows(".problem", "WRONGPASS")
    log_in(tab, "sesame")
    tab.go("Prompt")
    tab.run("SET a proxied", "OK")
    assert server.call("GET", "a") == b"proxied"

    # A session that has ended leads back to the console's login. The command is sent in the same step that ends it,
    # because typing sends requests too, and the refusal of one of those would remove the field.
    field = tab.page.get_by_label("Command", exact=True)
    field.evaluate("it => { sessionStorage.setItem('token /', 'ended'); it.value = 'GET a'; it.form.requestSubmit(); }")
    expect(tab.page.get_by_label("Password")).to_be_visible()
    log_in(tab, "sesame")
    tab.go("Keys")
    tab.find("a")
    tab.shows(".value pre", "proxied")
    use_the_other_pages(tab, server)
    # The browser was asked for the proxy's password once, and has not forgotten it after the console's refusals.
    assert [path for status, path, _ in nginx.requests() if status == "401"] == ["/"]
    assert min(int(size) for _, _, size in nginx.requests()) > 16 * 1024

    tab.go("Prompt")
    nginx.set_password("changed")
    tab.run("SET a refused", "The proxy asks for a new login")
    assert server.call("GET", "a") == b"proxied"
    tab.excuse("status of 403")
    tab.excuse("status of 401")
    assert tab.errors == []


def exchange(console: Console, line: str, *headers: str) -> tuple[int, dict[str, str], str]:
    """Reads to the end of the connection, so that a body after HEAD would show."""
    with socket.create_connection(("127.0.0.1", console.port), TIMEOUT_S) as connection:
        connection.sendall("\r\n".join([f"{line} HTTP/1.1", *headers, "", ""]).encode())
        connection.shutdown(socket.SHUT_WR)
        head, _, body = connection.makefile("rb").read().decode().partition("\r\n\r\n")
    first, *others = head.split("\r\n")
    return int(first.split()[1]), dict(it.split(": ", 1) for it in others), body


def test_health_is_told_under_any_host_while_the_server_is_down(server: Server, start_console: Callable[..., Console]) -> None:
    console = start_console(server, "--login", "--public-url", "https://a.example/tools")
    server.kill()
    for path in ("/livez", "/tools/livez", "/livez?probe"):
        assert exchange(console, f"GET {path}", "Host: 10.1.2.3:8001")[::2] == (200, "ok\n")
    assert exchange(console, "HEAD /livez")[::2] == (200, "")
    assert exchange(console, "GET /", "Host: 10.1.2.3:8001")[0] == 403


def test_head_and_refusals_have_the_headers_that_http_demands(server: Server, start_console: Callable[..., Console]) -> None:
    console = start_console(server)
    host = f"Host: 127.0.0.1:{console.port}"
    for path in ("/", "/missing", "/api/session"):
        assert exchange(console, f"HEAD {path}", host) == (*exchange(console, f"GET {path}", host)[:2], "")
    for line, allowed in [("GET /api/session", "POST"), ("POST /", "GET, HEAD"), ("DELETE /livez", "GET, HEAD")]:
        status, headers, _ = exchange(console, line, host)
        assert (status, headers["Allow"]) == (405, allowed)
    status, headers, _ = exchange(console, "POST /api/session", host, f"Origin: {console.origin}", "Content-Type: application/json")
    assert (status, headers["WWW-Authenticate"].split()[0]) == (401, "Bearer")
