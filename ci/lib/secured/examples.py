"""The example rules of docs/security.md, read from the page. Each must allow its typical requests and deny others."""
import re, shlex

from lib import resp
from lib.clusters import nodes
from lib.clusters.nodes import HOST, expect, wait_for
from lib.programs import ROOT
from lib.secured import tls, users
from lib.secured.sentinels import Sentinel

PAGE = ROOT / "docs" / "security.md"
USER = ("example", "password-of-example")
GREETING = "HELLO 2; CLIENT SETNAME example; CLIENT SETINFO LIB-NAME example; PING"
ADMINISTRATION = ("FLUSHALL; FLUSHDB; SWAPDB 0 1; KEYS *; CONFIG GET *; CONFIG SET maxmemory 1; ACL SETUSER example +@all; ACL LIST; "
    "FUNCTION FLUSH; SCRIPT FLUSH; MONITOR; SHUTDOWN NOSAVE")
INTERFERENCE = "CLIENT KILL USER admin; CLIENT PAUSE 1; REPLICAOF NO ONE; SYNC"
DELETE = """EVAL "return redis.call('DEL', KEYS[1])" 1"""
# The hash is that of the script.
CACHED_SCRIPT = "SCRIPT LOAD 'return 1'; EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"

# For each row of the page's table: requests that must be allowed, and requests that must be denied.
APPLICATIONS = {
    "cache": (
        "SELECT 1; SET cache:a 1 EX 600; SETEX cache:b 600 1; GET cache:a; MGET cache:a cache:b; MULTI; INCR cache:a; "
        "EXPIRE cache:a 600; EXEC; TTL cache:a; PERSIST cache:a; EXISTS cache:a; DEL cache:a; UNLINK cache:b; "
        f"PEXPIRE cache:a 600000; PTTL cache:a; {DELETE} cache:a; {CACHED_SCRIPT}",
        "GET other; MSET cache:a 1 other 1; DEL other; LPUSH cache:a 1; SCAN 0; PUBLISH cache:a 1"),
    "sessions": (
        "SET session:a 1 EX 600; GETEX session:a EX 600; WATCH session:b; MULTI; HSET session:b user ann; EXPIRE session:b 600; EXEC; "
        f"HGETALL session:b; EXISTS session:b; DEL session:b; {DELETE} session:a; {CACHED_SCRIPT}",
        "HGETALL other; SET other 1; SCAN 0; RANDOMKEY"),
    "job queue": (
        "INFO; TIME; ROLE; MULTI; HSET jobs:1 state new; LPUSH jobs:waiting 1; EXEC; BLMOVE jobs:waiting jobs:active RIGHT LEFT 1; "
        f"ZADD jobs:delayed 1 1; BZPOPMIN jobs:delayed 1; XADD jobs:events * done 1; {DELETE} jobs:1; {CACHED_SCRIPT}; SCRIPT EXISTS 0; "
        "PUBLISH jobs:done 1; SUBSCRIBE jobs:done",
        f"LPUSH other 1; RENAME jobs:active other; {DELETE} other; PUBLISH other 1; SCRIPT KILL; FUNCTION DELETE library"),
    "locks, rate limits": (
        f"SET lock:a token NX PX 600000; GET lock:a; PEXPIRE lock:a 600000; PTTL lock:a; {DELETE} lock:a; {CACHED_SCRIPT}; "
        "MULTI; INCR lock:rate; EXPIRE lock:rate 600; EXEC; TTL lock:rate; EXISTS lock:rate",
        f"SET other 1 NX; {DELETE} other; SCAN 0; SCRIPT KILL"),
    "producer of a stream": (
        "XADD events:a * n 1; XADD events:a MAXLEN ~ 1000 * n 2",
        "XADD other * n 1; XRANGE events:a - +; DEL events:a"),
    "its consumer": (
        "XGROUP CREATE events:a workers 0 MKSTREAM; XREADGROUP GROUP workers one BLOCK 1 STREAMS events:a >; "
        "XAUTOCLAIM events:a workers two 0 0; XACK events:a workers 1-0",
        "XREADGROUP GROUP workers one STREAMS other >; XADD events:a * n 1; XGROUP DESTROY events:a workers; DEL events:a"),
    "publish and subscribe": (
        "PUBLISH news.a 1; SPUBLISH news.a 1; SUBSCRIBE news.a; PSUBSCRIBE news.*; UNSUBSCRIBE news.a",
        "PUBLISH other 1; SUBSCRIBE other; PSUBSCRIBE *; GET news.a"),
    "reports": (
        "SCAN 0; DBSIZE; TYPE any; TTL any; GET any; HGETALL any; ZRANGE any 0 -1; XRANGE any - +; MEMORY USAGE any",
        f"SET any 1; GETDEL any; EXPIRE any 1; {DELETE} any; PUBLISH any 1"),
    "monitoring": (
        "INFO all; CLIENT LIST; SLOWLOG GET; SLOWLOG LEN; LATENCY LATEST; LATENCY HISTOGRAM",
        "GET any; SCAN 0; SLOWLOG RESET; LATENCY RESET"),
}
CLUSTER_ROW = "any client of a cluster, in addition"
LINKS = {
    "replica": ("PING; REPLCONF listening-port 1; PSYNC ? -1", f"GET any; SET any 1; {INTERFERENCE}"),
    "sentinel at servers": (
        "PING; INFO; ROLE; CLIENT SETNAME sentinel; SUBSCRIBE __sentinel__:hello; PUBLISH __sentinel__:hello 1; MULTI; SLAVEOF NO ONE; "
        "CONFIG REWRITE; CLIENT KILL TYPE normal; EXEC; CLIENT PAUSE 1 WRITE; CLIENT UNPAUSE; FAILOVER; SCRIPT KILL",
        "GET any; SET any 1; SUBSCRIBE other; PSYNC ? -1"),
}
AT_SENTINELS = {
    "sentinel at other sentinels": (f"SENTINEL IS-MASTER-DOWN-BY-ADDR {HOST} 1 0 *; PUBLISH __sentinel__:hello 1", ""),
    "application at sentinels": (
        "ROLE; SENTINEL GET-MASTER-ADDR-BY-NAME main; SENTINEL MASTER main; SENTINEL MASTERS; SENTINEL REPLICAS main; "
        "SENTINEL SLAVES main; SENTINEL SENTINELS main; SUBSCRIBE +switch-master; PSUBSCRIBE *",
        "SENTINEL FAILOVER main; SENTINEL SET main quorum 1; SENTINEL RESET *; SENTINEL REMOVE main; PUBLISH __sentinel__:hello 1; "
        "CLIENT KILL USER admin; ACL SETUSER example +@all; SHUTDOWN"),
}


def user_line(*rows):
    """The configuration line with the rules of these rows. Fails if the page has a row without a test."""
    table = PAGE.read_text().partition("| application | rules |\n|---|---|\n")[2].partition("\n\n")[0]
    cells = (re.fullmatch(r"\| (.+?)(?: \(.*\))? \| `(.+)` \|", line).groups() for line in table.splitlines())
    rules = {row: text.replace("\\|", "|") for row, text in cells}
    expect("rows that only the page or only the test has", set(rules) ^ {*APPLICATIONS, CLUSTER_ROW, *LINKS, *AT_SENTINELS}, set())
    return users.line(USER, " ".join(rules[row] for row in rows))


def requests(*texts):
    return [shlex.split(request) for text in texts if text for request in text.split(";")]


def expect_rights(server, allowed, denied):
    with tls.Connection(server.port, server.context, USER) as link:
        for request in requests(GREETING, allowed):
            reply = link.call(*request)
            if request == ["EXEC"]:
                expect("errors in the transaction", [it for it in reply if isinstance(it, resp.Refused)], [])
    expect_denied(server, denied)


def expect_denied(server, *denied):
    with tls.Connection(server.port, server.context, USER) as link:
        for request in requests(*denied):
            expect(f"the reply to {shlex.join(request)}", str(link.pipeline([request])[0]).partition(" ")[0], "NOPERM")


def applications(deployment, program):
    for row, (allowed, denied) in APPLICATIONS.items():
        deployment.step(f"{row} at {program}")
        server = deployment.start_with_users(program, user_line(row))
        expect_rights(server, allowed, denied)
        expect_denied(server, ADMINISTRATION, INTERFERENCE)


def in_cluster(deployment, program):
    node = deployment.start_node(program, user_line("cache", CLUSTER_ROW))
    node.call("CLUSTER", "ADDSLOTSRANGE", 0, nodes.SLOTS - 1)
    wait_for(f"{node.name} is up", node.is_up)
    expect_rights(node, "CLUSTER SLOTS; CLUSTER SHARDS; CLUSTER NODES; CLUSTER INFO; COMMAND INFO get; READONLY; ASKING; SET cache:a 1",
        "CLUSTER RESET; CLUSTER FAILOVER; CLUSTER DELSLOTS 0; CLUSTER GETKEYSINSLOT 0 1")
    expect_rights(deployment.start_node(program, user_line("monitoring")), "CLUSTER INFO", "CLUSTER RESET")


def links(deployment, program):
    """Uses ACL DRYRUN for the allowed requests, which would change roles and close connections."""
    for row, (allowed, denied) in LINKS.items():
        deployment.step(f"{row} at {program}")
        server = deployment.start_with_users(program, user_line(row))
        for request in requests(allowed):
            expect(f"the dry run of {shlex.join(request)}", server.call("ACL", "DRYRUN", USER[0], *request), "OK")
        expect_denied(server, denied, ADMINISTRATION)


def at_sentinels(deployment, program):
    monitor = f"sentinel monitor main {HOST} {deployment.start(program).port} 2"
    for row, (allowed, denied) in AT_SENTINELS.items():
        deployment.step(f"{row} at {program}")
        expect_rights(Sentinel(deployment, program, monitor, user_line(row), auth=users.ADMIN), allowed, denied)


CASES = [applications, in_cluster, links, at_sentinels]
