"""What the records of an audit log say about odd names, secrets and each kind of login."""

import base64
import hashlib
import time
from contextlib import closing

from lib import probes
from lib.access.audited import (
    WITH_WRITES,
    Audited,
    Record,
    expect_no_gap,
    having,
    read_records,
)
from lib.access.servers import RIGHTS, SECRET, SHARED, USER, files_with
from lib.cases import Setup
from lib.checks import expect, require
from lib.ports import free_port
from lib.secured import tls
from lib.secured.pki import Pki
from lib.waiting import POLL_S, wait_for

TEXTS = ['a"b', "a\\", 'a"}\n{"seq":1,"event":"admin"}', "a\r\x00\x1b", "größe\u2028"]
# Invalid UTF-8, and a name that is cut within a character.
OTHER_NAMES = [b'\xff\xc3"', "€".encode() * 1000]
NO_DELAY = ("--auth-failure-delay", "0")
FAILED_LOGINS, UNMERGED_PER_S = 500, 10
WITH_SECRETS = [
    f"ACL SETUSER {USER} on ~* +@all >{SECRET} #{hashlib.sha256(SECRET.encode()).hexdigest()}",
    f"ACL SETUSER {USER} <{SECRET}-unknown",
    f"AUTH {USER} {SECRET}",
    f"AUTH {USER} {SECRET}-wrong",
    f"HELLO 2 AUTH {USER} {SECRET}",
    f"CONFIG SET maxclients 100 masterauth {SECRET}",
    f"SET key {SECRET}",
    f"EVAL redis.call('SET','key',ARGV[1]) 0 {SECRET}",
    f"MIGRATE 127.0.0.1 PORT missing 0 100 AUTH2 {USER} {SECRET}",
    "CONFIG GET masterauth",
    f"ACL GETUSER {USER}",
    f"CONFIG SET requirepass {SECRET}",
]


def logins(records: list[Record]) -> list[tuple[str, str, str]]:
    return [(it["command"], it["user"], it["result"]) for it in having(records, event="login")]


def names(setup: Setup) -> str:
    audited, sent = Audited(setup, *WITH_WRITES, *NO_DELAY), [*TEXTS, *OTHER_NAMES]
    audited.server.call("CLIENT", "SETNAME", client_name := '","user":"other\\')
    for name in sent:
        audited.server.call("SET", name, "value")
        audited.server.reply_to("AUTH", name, "wrong")
    expect_no_gap(records := audited.records())
    expect("the events", [it["event"] for it in records], ["start"] + ["write", "login"] * len(sent) + ["admin"])
    keys = [it["keys"][0] for it in having(records, event="write", user="default", client_name=client_name)]
    expect("the keys", keys[: len(TEXTS)], TEXTS)
    expect("the users", [user for _, user, _ in logins(records)][: len(TEXTS)], TEXTS)
    expect("a key that is not UTF-8", keys[-2], '\\xff\\xc3"')
    require(keys[-1].count("€") in range(300, 342), "a long key is not cut at 1 KB")
    return f"{len(sent)} odd names of keys and users give one valid line each"


def secrets(setup: Setup) -> str:
    audited = Audited(setup, *WITH_WRITES, *NO_DELAY, *SHARED)
    for request in WITH_SECRETS:
        audited.server.reply_to(*request.replace("PORT", str(audited.server.port)).split())
    expect("the number of records", len(audited.records()), len(WITH_SECRETS) + 2)
    for text in [SECRET, hashlib.sha256(SECRET.encode()).hexdigest()]:
        expect(f"the audit files with {text}", files_with(audited.path.parent, text), [])
    return f"{len(WITH_SECRETS)} requests are recorded without their passwords, hashes and values"


def failed_logins(setup: Setup) -> str:
    audited, began = Audited(setup, *NO_DELAY), time.monotonic()
    for _ in range(FAILED_LOGINS):
        audited.server.reply_to("AUTH", USER, "wrong")
    # The first and the last second may be partial. Each second has one more record, for those that were merged.
    limit = (int(time.monotonic() - began) + 2) * (UNMERGED_PER_S + 1)

    def counts() -> list[int]:
        return [it.get("count", 1) for it in having(read_records(audited.path), event="login", result="WRONGPASS")]

    wait_for("all failed logins are counted", lambda: sum(counts()) == FAILED_LOGINS or str(counts()), pause=POLL_S)
    require(len(counts()) <= limit, f"{len(counts())} records are more than {limit}")
    return f"{FAILED_LOGINS} failed logins are counted in {len(counts())} records"


def certificate(setup: Setup) -> str:
    pki, port = Pki(setup.home / "pki"), free_port()
    own = pki.issue()
    options = ["--tls-port", port, "--tls-cert-file", own.cert, "--tls-key-file", own.key, "--tls-ca-cert-file", own.ca]
    audited = Audited(setup, *SHARED, *map(str, options), "--tls-auth-clients-user", "CN")
    audited.server.call("ACL", "SETUSER", USER, *RIGHTS)
    for name, user in [(USER, USER), ("unknown", "default")]:
        with tls.Connection(port, tls.context(pki.issue(name))) as connection:
            expect(f"the user for the certificate {name}", connection.call("ACL", "WHOAMI"), user.encode())
    expect("the logins", logins(audited.records()), [("certificate", USER, "ok"), ("certificate", "unknown", "WRONGPASS")])
    return "a shared user and an unknown name are recorded"


def http(setup: Setup) -> str:
    audited = Audited(setup, *SHARED, "--http-port", str(port := free_port()))
    audited.server.call("ACL", "SETUSER", USER, "on", f">{SECRET}", "+info")
    audited.server.set("requirepass", SECRET)
    for password, status in [(SECRET, 200), ("wrong", 401)]:
        with closing(probes.connect("127.0.0.1", port, uses_tls=False)) as connection:
            credentials = base64.b64encode(f"{USER}:{password}".encode()).decode()
            connection.request("GET", "/metrics", headers={"Authorization": f"Basic {credentials}"})
            expect("the status of a scrape", connection.getresponse().status, status)
    expect("a health check", probes.probe("127.0.0.1", port, "/readyz"), True)
    expect("the logins", logins(audited.records()), [("http", USER, "ok"), ("http", USER, "WRONGPASS")])
    return "a right and a wrong password are recorded, and a health check is not"
