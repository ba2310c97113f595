"""Tests replication between Seawall and other servers, in both directions, with real processes.

  ci/interop [--only TEXT,...] [--quick] [--seed N] [--ours COMMAND] [--prove] [NAME=COMMAND ...]

Each output line is a case: primary <- replica, what happens, and whether it passed, with the reason if not. A case passes
if everything that it waits for happens in time, and all servers have the same data at the end: the type, expiry and value
of every key in every database, and all functions. The cases are in ci/lib/replication/cases.py.
Slots are moved to and from these servers by `ci/clusters slots`.

The default servers are redis-server (redis7), which ci/install installs, redis8-server, redis86-server,
redis88-server and valkey9-server, from the PATH or ~/.cache/seawall-peers/bin. Missing ones are reported and skipped. The default for
Seawall is target/debug/seawall.

--only selects the cases whose line contains one of these texts: `--only 'redis7 <- ours'`, `--only partial,chain`.
--quick runs only the most important cases, with less data. It takes two minutes.
--ours redis-server tests the test itself.
--prove also tests the test: it changes a small piece of data on a replica, for each data type in turn, or in the
replication stream, and fails if the change is not found.
"""
import argparse, os, shutil, signal, sys, tempfile, time, traceback

from lib import programs, resp, servers, waiting
from lib.replication import cases
from lib.waiting import Failed

QUICK, FULL = True, False
# Name, function, arguments, whether it is among the quick ones, and where: with ours as replica, as primary, or both.
BOTH, REPLICA, PRIMARY = (True, False), (True,), (False,)
CASES = [
    ("full sync, diskless yes, load swapdb", cases.full, ["yes", "swapdb"], QUICK, BOTH),
    ("full sync, diskless no, load disabled", cases.full, ["no", "disabled"], QUICK, BOTH),
    ("full sync, diskless yes, load on-empty-db", cases.full, ["yes", "on-empty-db"], FULL, BOTH),
    ("full sync, diskless yes, load disabled", cases.full, ["yes", "disabled"], FULL, BOTH),
    ("full sync, diskless no, load swapdb", cases.full, ["no", "swapdb"], FULL, BOTH),
    ("partial resync", cases.partial, [], QUICK, BOTH),
    ("stop and go", cases.stop_and_go, [], FULL, BOTH),
    ("sync broken off", cases.broken_sync, [], FULL, BOTH),
    ("small backlog", cases.small_backlog, [], FULL, BOTH),
    ("chain", cases.chain, [], QUICK, BOTH),
    ("restart of the replica, dump", cases.restart, [], QUICK, BOTH),
    ("restart of the replica, log", cases.restart, ["--appendonly", "yes"], FULL, REPLICA),
    ("data too new for the replica", cases.too_new, [], QUICK, PRIMARY),
    ("arrays that the replica lacks", cases.arrays_too_new, [], FULL, PRIMARY),
    ("commands newer than the replica", cases.newer_commands, [], FULL, PRIMARY),
    ("restart of the primary", cases.restart_primary, [], FULL, BOTH),
    ("promotion", cases.promote, [], QUICK, BOTH),
    ("promotion, streams diverge", cases.diverge, [], FULL, BOTH),
    ("WAIT", cases.waits, [], QUICK, BOTH),
    ("WAITAOF", cases.wait_aof, [], FULL, BOTH),
    ("FAILOVER", cases.failover, [], QUICK, BOTH),
    ("FAILOVER ended early", cases.failover_aborted, [], FULL, BOTH),
    ("password", cases.password, [], FULL, BOTH),
    ("user", cases.user, [], FULL, BOTH),
    ("rules of a replica", cases.rules, [], FULL, BOTH),
    ("empty primary", cases.empty_primary, [], QUICK, REPLICA),
    ("FLUSHALL", cases.emptied, [], FULL, BOTH),
]


def spoil(*commands):
    """Changes data at the replica behind its primary's back."""
    def break_replica(replica):
        replica.set("replica-read-only", "no")
        link = replica.connect()
        link.call("SELECT", 5)
        for words in commands:
            link.call(*words)

    return break_replica


BUGS = {
    "another value": spoil(["SET", "still:0", "other", "KEEPTTL"]), "another expiry": spoil(["EXPIRE", "still:1", 9002]),
    "an expiry gone": spoil(["PERSIST", "still:9"]), "an element of a list": spoil(["LSET", "big:still:list", 777, "x"]),
    "a member less": spoil(["SREM", "big:still:set", 77]), "a field": spoil(["HSET", "still:4", "a", "x"]),
    "a score": spoil(["ZINCRBY", "big:still:zset", "0.5", 4000]), "an entry's field": spoil(
        ["XDEL", "still:6", "7-7"], ["XADD", "still:6", "7-8", "f", "6"]),
    "a consumer more": spoil(["XGROUP", "CREATE", "still:14", "g", "0"]), "a key less": spoil(["DEL", "still:100"]),
    "a key more": spoil(["SET", "new", "key"]), "another type": spoil(["DEL", "still:2"], ["SADD", "still:2", "0"]),
    "another database": spoil(["MOVE", "still:0", "7"]), "a function less": spoil(["FUNCTION", "FLUSH", "SYNC"]),
    "a bit of a large value": spoil(["SETBIT", "big:still", "9000001", "1"], ["SETBIT", "big:still", "9000002", "0"]),
}


def bytes_on_the_way(place):
    """A proxy changes one value in the stream."""
    primary, replica = place.primary(), place.replica()
    place.fill(primary)
    proxy = place.proxy(primary)
    replica.follow(proxy.port)
    servers.all_up(replica)
    proxy.spoil = (b"true", b"fals")
    primary.call("SET", "told", "true")
    place.same(primary, replica)


def no_backlog(place):
    """What a partial resync needs is gone."""
    primary, replica = place.pair()
    syncs = cases.Syncs(primary)
    replica.call("REPLICAOF", "NO", "ONE")
    replica.call("SET", "a", "b")
    replica.follow(primary.port)
    syncs.partial_only("the replica has written on its own")


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("theirs", nargs="*", metavar="NAME=COMMAND")
    parser.add_argument("--only", default="", help="run only cases whose line contains one of these texts")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--ours", default=programs.path_of())
    parser.add_argument("--operations", type=int, help="number of random writes that create the data (default: 6000, quick: 2000)")
    parser.add_argument("--patience", type=float, default=waiting.PATIENCE, help="timeout for each condition, in seconds")
    parser.add_argument("--prove", action="store_true", help="inject errors, and fail if one is not found")
    options = parser.parse_args()
    options.operations, options.bug = options.operations or (2000 if options.quick else 6000), None
    options.theirs = dict(server.split("=", 1) for server in options.theirs) or programs.installed()
    waiting.PATIENCE = options.patience
    return options


def outcome(case, arguments, place):
    """None when it passed; otherwise why not. A text is why it was left out."""
    try:
        return None, case(place, *arguments)
    except Failed as e:
        found = str(e)
    except (OSError, resp.Refused, RuntimeError) as e:
        found = f"{type(e).__name__}: {e} at " + " < ".join(
            f"{os.path.basename(f.filename)}:{f.lineno}" for f in reversed(traceback.extract_tb(e.__traceback__)[-4:]))
    finally:
        ended = [f"{server.name} ended with {server.process.returncode}" for server in place.servers if not server.alive()]
        place.clean()
    return found + "".join(f"; {text}" for text in ended), None


def run(title, case, arguments, folder, options, name, ours_is_replica):
    """Prints a line; whether it passed."""
    line = f"{name} <- ours  {title}" if ours_is_replica else f"ours <- {name}  {title}"
    if options.only and not any(part in line for part in options.only.split(",")):
        return None
    began, home = time.monotonic(), tempfile.mkdtemp(prefix="case-", dir=folder)
    place = cases.Place(home, options.ours, options.theirs[name], name, ours_is_replica, options)
    found, left_out = outcome(case, arguments, place)
    verdict = "FAIL" if found else f"left out: {left_out}" if left_out else "pass"
    print(f"{line:62} {verdict} {time.monotonic() - began:6.1f} s" + (f"\n    {found}\n    logs: {home}" if found else ""), flush=True)
    if not found:
        shutil.rmtree(home, ignore_errors=True)
    return not found


def all_cases(folder, options):
    for name in options.theirs:
        for ours_is_replica in BOTH:
            for title, case, arguments, quick, where in CASES:
                if (quick or not options.quick) and ours_is_replica in where:
                    yield run(title, case, arguments, folder, options, name, ours_is_replica)


def with_bugs(folder, options):
    """Runs that have to fail."""
    name = next(iter(options.theirs))
    for title, bug in BUGS.items():
        options.bug = bug
        yield must_fail(title, cases.full, ["yes", "swapdb"], folder, options, name)
    options.bug = None
    yield must_fail("a changed byte in the stream", bytes_on_the_way, [], folder, options, name)
    yield must_fail("a full sync for a partial one", no_backlog, [], folder, options, name)


def must_fail(title, case, arguments, folder, options, name):
    home = tempfile.mkdtemp(prefix="case-", dir=folder)
    place = cases.Place(home, options.ours, options.theirs[name], name, True, options)
    found, _ = outcome(case, arguments, place)
    print(f"{title:32} {'found: ' + found[:150] if found else 'NOT FOUND'}", flush=True)
    shutil.rmtree(home, ignore_errors=True)
    return bool(found)


def main():
    options = parsed()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    if not options.theirs:
        sys.exit("no other server is installed")
    folder = tempfile.mkdtemp(prefix="interop-")
    results = [passed for passed in (with_bugs if options.prove else all_cases)(folder, options) if passed is not None]
    if all(results) and results:
        shutil.rmtree(folder, ignore_errors=True)
    print(f"{sum(results)} of {len(results)} {'mistakes found' if options.prove else 'passed'}; seed {options.seed}")
    sys.exit(0 if results and all(results) else 1)
