"""Django's sessions and the rate limiters of `limits` in two regions, through a partition."""

import json
from contextlib import closing
from typing import Any

from lib.cases import Setup
from lib.checks import expect
from lib.commands import start_program
from lib.installers import python_with
from lib.ports import free_port
from lib.probes import connect, probe
from lib.programs import CACHE, ROOT
from lib.regions.conflicts import Pair
from lib.regions.servers import TIMEOUT_S, confirm
from lib.servers import Server
from lib.waiting import POLL_S, wait_for

PACKAGES = ["django==5.2.20", "limits==5.8.0", "redis==8.1.0"]
ENVIRONMENT = CACHE / "regions"
# As in the application.
LIMIT = 10
# By strategy, the hits that are left after both regions have begun a window with three hits each. The sliding window
# counter begins with SET, and only the later SET counts.
LEFT_OF_NEW_WINDOW = {"fixed-window": 4, "moving-window": 4, "sliding-window-counter": 5}


def install() -> None:
    """Must run before the process leaves the machine's network."""
    python_with(ENVIRONMENT, *PACKAGES)


def start_site(setup: Setup, server: Server) -> int:
    """Returns the HTTP port of an application that uses this server."""
    port = free_port()
    words = [ENVIRONMENT / "bin/python", ROOT / "tests/programs/django_regions.py", server.machine.address, server.port, port]
    start_program(setup.stack, words, setup.home / f"django-{server.name}.log")
    wait_for(f"Django serves in {server.name}", lambda: probe("127.0.0.1", port, "/session"), TIMEOUT_S, POLL_S)
    return port


def get(site: int, path: str, cookie: str = "") -> tuple[Any, str]:
    """The body of the response, and the cookie that it sets."""
    with closing(connect("127.0.0.1", site, uses_tls=False)) as connection:
        connection.request("GET", path, headers={"Cookie": cookie})
        response = connection.getresponse()
        expect(f"the status of {path}", response.status, 200)
        return json.load(response), response.getheader("Set-Cookie", "").partition(";")[0]


class Visitor:
    """Keeps its cookie after a logout or an expiry, so that a session that returns is noticed."""

    def __init__(self, site: int, name: str) -> None:
        self.name, self.cookie = name, get(site, f"/login?user={name}")[1]

    def get(self, site: int, path: str = "/session") -> Any:
        return get(site, path, self.cookie)[0]

    def expect_session(self, *sites: int, **more: str) -> None:
        for site in sites:
            expect(f"the session of {self.name}", self.get(site), {"user": self.name, **more})

    def expect_no_session(self, *sites: int) -> None:
        for site in sites:
            expect(f"the session of {self.name}", self.get(site), {})


def log_in_and_out(pair: Pair, eu: int, us: int) -> None:
    staying, leaving = Visitor(eu, "staying"), Visitor(eu, "leaving")
    with pair.partitioned():
        staying.expect_session(eu, us)
        arriving = Visitor(us, "arriving")
        arriving.expect_session(us)
        arriving.expect_no_session(eu)
        leaving.get(us, "/logout")
        leaving.expect_session(eu)
    staying.expect_session(eu, us)
    arriving.expect_session(eu, us)
    leaving.expect_no_session(eu, us)


def change_on_both_sides(pair: Pair, eu: int, us: int) -> None:
    """Django stores a session as one string. So the later change wins, and a change wins over a concurrent logout."""
    shopping, leaving = Visitor(eu, "shopping"), Visitor(eu, "leaving")
    with pair.partitioned():
        shopping.get(eu, "/session?cart=tea")
        leaving.get(eu, "/session?cart=tea")
        leaving.get(us, "/logout")
        shopping.get(us, "/session?cart=coffee")
    shopping.expect_session(eu, us, cart="coffee")
    leaving.expect_session(eu, us, cart="tea")


def expire_on_one_side(pair: Pair, eu: int, us: int) -> None:
    active, idle = Visitor(eu, "active"), Visitor(eu, "idle")
    with pair.partitioned():
        active.get(us, "/expire/3600")
        for visitor in (active, idle):
            visitor.get(eu, "/expire/1")
        wait_for("both sessions expire in eu", lambda: not active.get(eu) and not idle.get(eu), pause=POLL_S)
    active.expect_session(eu, us)
    idle.expect_no_session(eu, us)


def run_sessions(setup: Setup) -> str:
    pair = Pair(setup)
    eu, us = start_site(setup, pair.eu), start_site(setup, pair.us)
    for part in (log_in_and_out, change_on_both_sides, expire_on_one_side):
        part(pair, eu, us)
    return f"{PACKAGES[0]}: logins, logouts, changes and expiry through three partitions"


def expect_allowed(site: int, strategy: str, user: str, hits: int, allowed: int) -> None:
    seen = [get(site, f"/hit/{strategy}/{user}")[0]["allowed"] for _ in range(hits)]
    expect(f"the hits that {strategy} allows the {user} user", seen, [True] * allowed + [False] * (hits - allowed))


def limit_through_partition(pair: Pair, eu: int, us: int, strategy: str) -> None:
    """During the partition each region allows all that was left. Afterwards the hits of both count."""
    for user in ("modest", "greedy"):
        expect_allowed(eu, strategy, user, 2, 2)
    with pair.partitioned():
        for site in (eu, us):
            expect_allowed(site, strategy, "modest", 3, 3)
            expect_allowed(site, strategy, "new", 3, 3)
            expect_allowed(site, strategy, "greedy", LIMIT, LIMIT - 2)
    for user, left in {"modest": 2, "greedy": 0, "new": LEFT_OF_NEW_WINDOW[strategy]}.items():
        expect_allowed(us, strategy, user, LIMIT, left)
        confirm(pair.us)
        expect_allowed(eu, strategy, user, 1, 0)


def run_rate_limits(setup: Setup) -> str:
    pair = Pair(setup)
    eu, us = start_site(setup, pair.eu), start_site(setup, pair.us)
    for strategy in LEFT_OF_NEW_WINDOW:
        limit_through_partition(pair, eu, us, strategy)
    expect("the keys without a TTL", [key for key in pair.eu.call("KEYS", "*") if pair.eu.call("TTL", key) < 0], [])
    return f"{PACKAGES[1]}: {', '.join(LEFT_OF_NEW_WINDOW)}"
