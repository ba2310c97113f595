"""Rotates a password with a failover in the middle: add the new one, fail over, switch the clients, revoke the old one."""

import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field

from lib.access.deployments import Operator
from lib.access.servers import (
    RIGHTS,
    SECRET,
    USER,
    expect_only_hashes,
    login,
    wait_for_same_users,
)
from lib.cases import Setup
from lib.checks import expect, require
from lib.discovery import Finder
from lib.resp import Connection, Refused, encode
from lib.servers import Server
from lib.waiting import POLL_S, wait_for
from lib.writers import KEYS

PAUSE_S = 0.02
# After this time a client gives up on a stopped server.
CLIENT_TIMEOUT_S = 1


@contextmanager
def repeating(*steps: Callable[[], None]) -> Iterator[None]:
    """Repeats each step on a thread of its own during the block. What a step raises is raised at the end."""
    stop = threading.Event()

    def repeat(step: Callable[[], None]) -> None:
        while not stop.wait(PAUSE_S):
            step()

    with ThreadPoolExecutor(len(steps)) as pool:
        threads = [pool.submit(repeat, step) for step in steps]
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.result()


@dataclass
class Client:
    """Logs in at the primary of its key, each time on a new connection."""

    key: str
    find: Finder
    password: str
    accepted: str = ""
    outcomes: Counter[str] = field(default_factory=Counter)

    def log_in(self) -> None:
        password = self.password
        try:
            with closing(self.find(self.key)) as primary:
                port = primary.socket.getpeername()[1]
                code = str(primary.pipeline([["AUTH", USER, password]])[0]).split()[0]
        except (OSError, Refused):
            self.outcomes["without a primary"] += 1
            return
        require(code in ("OK", "LOADING", "CLUSTERDOWN"), f"a login with {password} gets {code} at {port}")
        self.outcomes[code] += 1
        self.accepted = password if code == "OK" else self.accepted


def switch(clients: Sequence[Client], password: str) -> None:
    for client in clients:
        client.password = password
    wait_for(f"all clients have logged in with {password}", lambda: all(it.accepted == password for it in clients), pause=POLL_S)


def send_login(connection: Connection, password: str) -> None:
    with suppress(OSError):
        connection.socket.sendall(encode(["AUTH", USER, password]) + encode(["ROLE"]))


def expect_no_login_at_primary(connection: Connection) -> None:
    """A follower may still accept the password, since it lags. A former primary may also close the connection."""
    with suppress(ConnectionError):
        reply, role = connection.reply(), connection.reply()
        require(reply != "OK" or isinstance(role, Refused) or role[0] != b"master", "a primary accepts a revoked password")


def heal_with_logins(operator: Operator, former: Server, early: Connection, revoked: str) -> None:
    """A stopped primary finds the login of `early` in its socket when it resumes, before it has heard of its successor."""

    def try_login() -> None:
        with suppress(ConnectionError), closing(former.connect()) as connection:
            send_login(connection, revoked)
            expect_no_login_at_primary(connection)

    send_login(early, revoked)
    with repeating(try_login):
        operator.heal()
    expect_no_login_at_primary(early)


def expect_revoked(server: Server, passwords: Sequence[str]) -> None:
    for password in passwords:
        expect(f"a login with {password} at {server.name}", login(server, password), "WRONGPASS")


def rotate(operator: Operator, clients: Sequence[Client], fault: str, passwords: Sequence[str]) -> None:
    """The revocation has `resetpass`, which unlike `<OLD` can be repeated if its reply is lost."""
    *revoked, old, new = passwords
    former = operator.topology.primary()
    with closing(former.connect()) as early:
        operator.change(f">{new}")
        operator.fail_over(fault)
        expect_revoked(operator.topology.primary(), revoked)
        switch(clients, new)
        operator.change("resetpass", f">{new}")
        expect_revoked(operator.topology.primary(), [old])
        if operator.is_strong:
            heal_with_logins(operator, former, early, old)
        else:
            operator.heal()


def check_all_servers(setup: Setup, servers: Sequence[Server], passwords: Sequence[str]) -> None:
    for server in servers:
        expect(f"a login with the last password at {server.name}", login(server, passwords[-1]), "OK")
    wait_for_same_users(servers)
    for server in servers:
        expect_revoked(server, passwords[:-1])
    # No file may be replaced during the search.
    setup.stack.close()
    expect_only_hashes(setup.home, passwords[-1])


def run_rotation(setup: Setup, start: Callable[[Setup], Operator]) -> str:
    operator, passwords = start(setup), [f"{SECRET}-0"]
    operator.change(*RIGHTS, f">{passwords[0]}")
    clients = [Client(key, operator.topology.finder(CLIENT_TIMEOUT_S), passwords[0]) for key in KEYS]
    with repeating(*(client.log_in for client in clients)):
        for fault in operator.faults:
            passwords.append(f"{SECRET}-{len(passwords)}")
            rotate(operator, clients, fault, passwords)
    check_all_servers(setup, operator.topology.servers, passwords)
    outcomes = sum((client.outcomes for client in clients), Counter[str]())
    return f"{len(operator.faults)} failovers; logins: 0 WRONGPASS, " + ", ".join(f"{n} {name}" for name, n in outcomes.items())
