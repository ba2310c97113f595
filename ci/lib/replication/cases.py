"""What servers do with each other: each case is given a place where it makes its servers, and raises Failed."""
import contextlib, os, time

from lib import resp
from lib.replication import compare, load
from lib.replication.proxy import Proxy
from lib.servers import Server, all_up, in_step
from lib.waiting import Failed, wait_for

# Of all servers: nothing that makes a test wait, and nothing that is dropped where partial resyncs are asked for.
COMMON = ["--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1", "--repl-backlog-size", "100mb"]


class Place:
    """Two kinds of servers, ours and theirs; one of them is the primary's, the other the replica's."""

    def __init__(self, home, ours, theirs, name, ours_is_replica, options):
        self.home, self.commands, self.name, self.ours_is_replica = home, {"ours": ours, name: theirs}, name, ours_is_replica
        self.kinds = (name, "ours") if ours_is_replica else ("ours", name)
        self.seed, self.operations, self.bug = options.seed, options.operations, options.bug
        self.servers, self.closing, self.cache = [], contextlib.ExitStack(), {}

    def server(self, kind, role, *options, **how):
        home = os.path.join(self.home, f"{len(self.servers)}-{role}-{kind}")
        server = Server(f"{role} {kind}", self.commands[kind], home, *COMMON, *options, **how)
        self.servers.append(server)
        return server

    def primary(self, *options, **how):
        return self.server(self.kinds[0], "primary", *options, **how)

    def replica(self, *options, **how):
        return self.server(self.kinds[1], "replica", *options, **how)

    def pair(self):
        """With data, and the link up."""
        primary, replica = self.primary(), self.replica()
        self.fill(primary)
        replica.follow(primary.port)
        all_up(replica)
        return primary, replica

    def proxy(self, server, rate=None):
        proxy = Proxy(server.port, rate)
        self.closing.callback(proxy.close)
        return proxy

    def knows(self, *servers):
        return load.knows_both(*servers)

    def fill(self, server, among=(), seed=0, **how):
        load.fill_up(server, self.seed * 1000 + seed, self.knows(*(among or self.one_of_each(server))), self.operations, **how)

    def one_of_each(self, server):
        """Servers that the writes have to be known to: all that there are."""
        return self.servers

    @contextlib.contextmanager
    def writing(self, server, count=2, patient=False):
        knows = self.knows(*self.servers)
        writers = [load.Writer(server, self.seed * 1000 + 7 + n, knows, patient) for n in range(count)]
        try:
            yield writers
        finally:
            for writer in writers:
                writer.ended = True
        for writer in writers:
            writer.end()

    def some_writes(self, writers, factor=1.0):
        goal = sum(writer.done for writer in writers) + int(self.operations * factor / 4)
        wait_for("more writes are answered", lambda: sum(w.done for w in writers) >= goal or tell_writers(writers))

    def same(self, primary, *replicas):
        """All have the same data, when nobody writes any more."""
        in_step(primary, *replicas)
        if self.bug:
            self.bug(replicas[-1])
        for replica in replicas:
            found = compare.differences(primary, replica, fields=self.knows(primary, replica)("hpexpiretime"))
            if found:
                raise Failed(f"{len(found)} differences between {primary.name} and {replica.name}: " + "; ".join(found[:3]))
        if sum(int(value[5:].split(",")[0]) for value in primary.info().values() if value.startswith("keys=")) < 300:
            raise Failed(f"{primary.name} has next to no data: nothing was compared")

    def clean(self):
        self.closing.close()
        for server in self.servers:
            server.kill()


def tell_writers(writers):
    return "; ".join(filter(None, (writer.trouble for writer in writers))) or "so many: " + str([w.done for w in writers])


def grown(server, field, before, what):
    wait_for(f"{field} of {server.name} grows: {what}", lambda: server.number(field) > before or f"it is {before}")


class Syncs:
    """Counts of a primary, and what has to be true of what comes next."""

    def __init__(self, primary):
        self.primary, self.full, self.partial = primary, primary.number("sync_full"), primary.number("sync_partial_ok")

    def partial_only(self, what, replica=None):
        grown_ = lambda: self.primary.number("sync_partial_ok") > self.partial or self.primary.number("sync_full") > self.full \
            or "neither has begun"
        wait_for(f"a partial resync with {self.primary.name} after this: {what}", grown_)
        if self.primary.number("sync_full") > self.full:
            raise Failed(f"a full sync with {self.primary.name} instead of a partial one after this: {what}")
        if replica:
            all_up(replica)
        self.partial = self.primary.number("sync_partial_ok")


# ---- Cases.

def full(place, diskless, how):
    """A replica that has other data takes the primary's, while others write."""
    primary = place.primary("--repl-diskless-sync", diskless)
    replica = place.replica("--repl-diskless-load", how)
    place.fill(primary)
    if how != "on-empty-db":
        place.fill(replica, seed=1, extra=500)
    with place.writing(primary) as writers:
        place.some_writes(writers)
        replica.follow(primary.port)
        all_up(replica)
        place.some_writes(writers)
    place.same(primary, replica)
    # Redis 8.8 does not say that it reads arrays, so the first diskless snapshot with one begins again with a higher version.
    expected = 2 if has_logged(primary, "lower version than the data needs: RDB version 14") else 1
    if primary.number("sync_full") != expected:
        raise Failed(f"{primary.name} counts {primary.number('sync_full')} full syncs instead of {expected}")


def partial(place):
    """The link is lost in four ways, and nothing is sent twice."""
    primary, replica = place.primary(), place.replica()
    place.fill(primary)
    proxy = place.proxy(primary)
    replica.follow(proxy.port)
    all_up(replica)
    syncs = Syncs(primary)
    with place.writing(primary) as writers:
        proxy.cut(back=False)
        wait_for(f"{primary.name} has no replica", lambda: primary.number("connected_slaves") == 0)
        before = primary.offset()
        wait_for(f"{primary.name} goes on without it", lambda: primary.offset() > before + 200_000)
        proxy.mend()
        syncs.partial_only("the link was cut for a while", replica)
        place.some_writes(writers)
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        syncs.partial_only("CLIENT KILL TYPE replica", replica)
        place.some_writes(writers)
        replica.call("CLIENT", "KILL", "TYPE", "master")
        syncs.partial_only("CLIENT KILL TYPE master", replica)
        proxy.stalled = True
        before = primary.offset()
        wait_for(f"{primary.name} goes on while the link stands still", lambda: primary.offset() > before + 200_000)
        proxy.cut()
        proxy.mend()
        syncs.partial_only("the link stood still and was cut", replica)
        place.some_writes(writers)
    place.same(primary, replica)


def stop_and_go(place):
    """Each of them stands still for a while and goes on: nothing is resynchronised."""
    primary, replica = place.pair()
    syncs = Syncs(primary)
    with place.writing(primary) as writers:
        replica.signal(19)
        before = primary.offset()
        wait_for(f"{primary.name} goes on without its replica", lambda: primary.offset() > before + 300_000)
        replica.signal(18)
        all_up(replica)
        place.some_writes(writers)
    primary.signal(19)
    time.sleep(0.3)
    primary.signal(18)
    place.same(primary, replica)
    if primary.number("sync_full") != syncs.full:
        raise Failed("a full sync, though nothing was lost")


def broken_sync(place):
    """The link is cut in the middle of a full sync, then the replica is killed in the middle of one."""
    primary, replica = place.primary(), place.replica("--repl-diskless-load", "swapdb")
    place.fill(primary)
    load_more = [["SET", f"ballast:{n}", os.urandom(20_000)] for n in range(300)]
    primary.connect().pipeline(load_more)
    place.fill(replica, seed=1, extra=500)
    proxy = place.proxy(primary, rate=8e6)
    with place.writing(primary, 1) as writers:
        replica.follow(proxy.port)
        wait_for("two megabytes have passed", lambda: proxy.passed > 2e6)
        proxy.cut()
        wait_for("the replica asks again", lambda: proxy.connections > 1)
        before = proxy.passed
        wait_for("a megabyte has passed", lambda: proxy.passed > before + 1e6)
        replica.kill()
        proxy.rate = 1e9
        replica.start()
        replica.follow(proxy.port)
        all_up(replica)
        place.some_writes(writers, 0.3)
    place.same(primary, replica)


def small_backlog(place):
    """What is missing is more than the backlog holds."""
    primary, replica = place.primary("--repl-backlog-size", "16kb"), place.replica()
    place.fill(primary)
    proxy = place.proxy(primary)
    replica.follow(proxy.port)
    all_up(replica)
    with place.writing(primary):
        proxy.cut(back=False)
        before = primary.offset()
        wait_for(f"{primary.name} goes on without it", lambda: primary.offset() > before + 3_000_000)
        proxy.mend()
        all_up(replica)
    place.same(primary, replica)


def chain(place):
    """A replica's replica: the same data at the same offset of the same stream; the link in the middle is lost."""
    top, middle = place.primary(), place.replica()
    last = place.server(place.kinds[0], "last")
    place.fill(top)
    middle.follow(top.port)
    last.follow(middle.port)
    all_up(middle, last)
    with place.writing(top) as writers:
        place.some_writes(writers)
        syncs = Syncs(top)
        middle.call("CLIENT", "KILL", "TYPE", "master")
        syncs.partial_only("CLIENT KILL TYPE master in the middle", middle)
        place.some_writes(writers)
        below = Syncs(middle)
        last.call("CLIENT", "KILL", "TYPE", "master")
        below.partial_only("CLIENT KILL TYPE master at the end", last)
        place.some_writes(writers)
    place.same(top, middle, last)
    ids = {server.info("master_replid") for server in (top, middle, last)}
    if len(ids) != 1:
        raise Failed(f"the chain has several replication IDs: {ids}")
    with place.writing(top) as writers:
        place.some_writes(writers, 0.5)
        syncs = Syncs(top)
        last.follow(top.port)
        syncs.partial_only("the last follows the first", last)
        place.some_writes(writers, 0.5)
    place.same(top, middle, last)


def restart(place, *options):
    """The replica is shut down, with all that it has on disk, and started again."""
    primary, replica = place.primary(), place.replica(*options)
    place.fill(primary)
    replica.follow(primary.port)
    all_up(replica)
    with place.writing(primary) as writers:
        place.some_writes(writers)
        syncs = Syncs(primary)
        replica.shut_down(*([] if options else ["SAVE"]))
        place.some_writes(writers)
        replica.start("--replicaof", "127.0.0.1", str(primary.port))
        all_up(replica)
        syncs.partial_only("the replica was shut down and started again", replica)
        place.some_writes(writers)
    place.same(primary, replica)


def too_new(place):
    """A hash field with a TTL, which Redis 7.0 cannot load: its process lives, it costs the primary little, and follows it afterwards."""
    primary, replica = place.primary("--repl-diskless-sync", "yes"), place.replica()
    if place.knows(primary, replica)("hpexpire"):
        return "the replica knows fields that expire"
    place.fill(primary)
    primary.call("HSET", "sessions", "token", "secret")
    primary.call("HPEXPIRE", "sessions", 10_000_000, "FIELDS", 1, "token")
    replica.follow(primary.port)
    told = lambda: "sessions" in open(primary.log, errors="replace").read() and "NOMASTERLINK" in open(replica.log, errors="replace").read()
    wait_for("the primary's log names the key, and the replica is told to wait", told)
    if not replica.alive():
        raise Failed("the replica's process has ended")
    if primary.number("sync_full") > 4:
        raise Failed(f"{primary.number('sync_full')} snapshots for a replica that cannot load them")
    primary.call("HPERSIST", "sessions", "FIELDS", 1, "token")
    all_up(replica)
    place.same(primary, replica)


def has_logged(server: Server, *words: str) -> bool:
    with open(server.log, errors="replace") as log:
        return any(all(word in line for word in words) for line in log)


def arrays_too_new(place: Place) -> str | None:
    """A replica without arrays reports their commands, is not sent snapshots without end, and follows when they are gone."""
    primary, replica = place.pair()
    if place.knows(replica)("arset") or not place.knows(primary)("arset"):
        return "the replica knows arrays, or the primary does not"
    primary.call("ARSET", "readings", 5, "x")
    wait_for("the replica's log names the command", lambda: has_logged(replica, "CRITICAL", "ARSET"))
    replica.call("REPLICAOF", "NO", "ONE")
    replica.follow(primary.port)
    wait_for("the primary's log names the key", lambda: has_logged(primary, "too old", "readings"))
    wait_for("the replica is told to wait", lambda: has_logged(replica, "NOMASTERLINK"))
    primary.call("DEL", "readings")
    all_up(replica)
    place.same(primary, replica)
    return None


# What Redis 7.0 lacks: the replica has to be told in words that it knows.
NEWER = """SET a foo; SET b abc; BITOP DIFF d1 a b; BITOP DIFF1 d2 a b; BITOP ANDOR d3 a b; BITOP ONE d4 a b; MSETEX 2 m1 v m2 w EX 1000;
MSETEX 1 m1 v KEEPTTL; SET c v1; SET c v2 IFEQ v1; SET c v3 IFNE v1; DELEX c IFEQ v3; SET e x; DELEX e; XADD s 1-1 a b; XADD s 2-1 a b;
XADD s 3-1 a b; XADD s 4-1 a b; XADD s 5-1 a b; XGROUP CREATE s g 0; XREADGROUP GROUP g c COUNT 4 STREAMS s >; XACKDEL s g IDS 1 1-1;
XACKDEL s g DELREF IDS 1 2-1; XDELEX s KEEPREF IDS 1 3-1; XDELEX s DELREF IDS 1 4-1; XADD s KEEPREF MAXLEN 2 9-1 a b;
XADD s ACKED MAXLEN 1 10-1 a b; XTRIM s DELREF MAXLEN 1; XREADGROUP GROUP g c2 CLAIM 0 COUNT 2 STREAMS s >; XADD q IDMP p i * a b;
XADD q IDMP p i * a b; XADD q IDMPAUTO p * a c; XADD q IDMP p j MAXLEN 0 * a d; INCREX i BYINT 7 UBOUND 5 SATURATE EX 1000;
INCREX i BYFLOAT 0.5; ZADD z 5 a 6 b; ZUNIONSTORE u 2 z z WEIGHTS 1 2 AGGREGATE COUNT; ZINTERSTORE v 1 z AGGREGATE COUNT; XADD n 1-1 a b;
XADD n 2-1 a b; XADD n 3-1 a b; XGROUP CREATE n g 0; XREADGROUP GROUP g c STREAMS n >; XNACK n g FATAL IDS 2 3-1 1-1;
XAUTOCLAIM n g d 1000000 0"""
NEWER_OF_HASHES = """HSETEX h FIELDS 1 a b; HSETEX h EX 1000 FIELDS 2 c 1 d 2; HSETEX h KEEPTTL FIELDS 2 c 5 a 6; HINCRBYFLOAT h c 1.5;
HGETEX h PERSIST FIELDS 1 d; HGETEX h EX 100 FIELDS 1 a; HGETDEL h FIELDS 1 d"""


def newer_commands(place):
    """A replica that does not know a command gets what it has done."""
    primary, replica = place.pair()
    knows_fields_that_expire = place.knows(primary, replica)("hpexpire")
    for line in (NEWER + ";" + NEWER_OF_HASHES if knows_fields_that_expire else NEWER).split(";"):
        with contextlib.suppress(resp.Refused):
            primary.call(*line.split())
    place.same(primary, replica)
    complaints = [line for line in open(replica.log, errors="replace") if "CRITICAL" in line]
    if complaints:
        raise Failed(f"the replica could not carry out {len(complaints)} commands: {complaints[0].strip()}")
    if place.knows(primary, replica)("xidmprecord"):
        known = [compare.dict_of(server.call("XINFO", "STREAM", "q"))[b"iids-tracked"] for server in (primary, replica)]
        if known[0] != known[1]:
            raise Failed(f"the primary knows {known[0]} idempotent IDs, the replica {known[1]}")


def restart_primary(place):
    """The primary is shut down with a dump and started again."""
    primary, replica = place.pair()
    with place.writing(primary) as writers:
        place.some_writes(writers)
    in_step(primary, replica)
    primary.shut_down("SAVE")
    primary.start()
    syncs = Syncs(primary)
    syncs.full, syncs.partial = 0, 0
    syncs.partial_only("the primary was shut down with a dump and started again", replica)
    with place.writing(primary) as writers:
        place.some_writes(writers)
    place.same(primary, replica)


def promote(place):
    """The replica becomes the primary of the old one and of another replica: both go on by the second id."""
    old, new = place.pair()
    other = place.server(place.kinds[0], "other")
    other.follow(old.port)
    all_up(other)
    with place.writing(old, patient=True) as writers:
        place.some_writes(writers)
        [writer.pause() for writer in writers]
        # Nothing may enter the old stream any more: no ping, and nothing expires.
        old.set("repl-ping-replica-period", 3600)
        old.call("CLIENT", "PAUSE", 100_000, "WRITE")
        in_step(old, new, other)
        new.call("REPLICAOF", "NO", "ONE")
        [writer.go_on(new) for writer in writers]
        place.some_writes(writers, 0.5)
        syncs = Syncs(new)
        other.follow(new.port)
        syncs.partial_only("another replica follows the promoted one", other)
        old.follow(new.port)
        syncs.partial_only("the old primary follows the promoted one", old)
        old.call("CLIENT", "UNPAUSE")
        place.some_writes(writers)
    place.same(new, old, other)


def diverge(place):
    """The replica is promoted while the old primary is written to, and goes on being so: it has to take all anew."""
    old, new = place.pair()
    with place.writing(old, patient=True) as writers:
        place.some_writes(writers)
        new.call("REPLICAOF", "NO", "ONE")
        place.some_writes(writers)
        [writer.go_on(new) for writer in writers]
        place.some_writes(writers)
        before = new.number("sync_full")
        old.follow(new.port)
        all_up(old)
        grown(new, "sync_full", before, "the old primary has writes of its own")
        place.some_writes(writers)
    place.same(new, old)


def waits(place):
    """WAIT says how many have it, at once; not those to whom nothing comes through."""
    primary, replica = place.primary(), place.replica()
    place.fill(primary)
    proxy = place.proxy(primary)
    replica.follow(proxy.port)
    all_up(replica)
    link = primary.connect()
    began = time.monotonic()
    for n in range(30):
        link.call("SET", "waited", n)
        expect("WAIT 1 5000", link.call("WAIT", 1, 5000), 1)
    took = time.monotonic() - began
    if took > 15:
        raise Failed(f"30 times SET and WAIT 1 took {took:.0f} s: acknowledgements are not asked for")
    link.call("SET", "waited", "x")
    expect("WAIT 2 100 with one replica", link.call("WAIT", 2, 100), 1)
    proxy.stalled = True
    link.call("SET", "waited", "y")
    expect("WAIT 1 300 while the link stands still", link.call("WAIT", 1, 300), 0)
    proxy.mend()
    expect("WAIT 1 20000 when it goes on", link.call("WAIT", 1, 20000), 1)
    expect("the replica's value", replica.call("GET", "waited"), b"y")
    place.same(primary, replica)


def wait_aof(place):
    """WAITAOF counts whose AOF has it on disk; a replica without one, or of before WAITAOF, never counts."""
    log = ["--appendonly", "yes", "--appendfsync", "everysec"]
    primary, replica = place.primary(*log), place.replica(*log)
    place.fill(primary)
    replica.follow(primary.port)
    all_up(replica)
    link = primary.connect()
    remote = 1 if place.knows(primary, replica)("waitaof") else 0
    if not load.knows_both(primary)("waitaof"):
        return "the primary has no WAITAOF"
    for n in range(3):
        link.call("SET", "waited", n)
        expect(f"WAITAOF 1 {remote} 20000", link.call("WAITAOF", 1, remote, 20000)[:1 + remote], [1, 1][:1 + remote])
    replica.set("appendonly", "no")
    link.call("SET", "waited", "x")
    expect("WAITAOF 1 1 1500 with a replica without a log", link.call("WAITAOF", 1, 1, 1500), [1, 0])
    replica.set("appendonly", "yes")
    if remote:
        link.call("SET", "waited", "y")
        expect("WAITAOF 0 1 20000 when it has one again", link.call("WAITAOF", 0, 1, 20000)[1], 1)
    place.same(primary, replica)


def expect(what, found, wanted):
    if found != wanted:
        raise Failed(f"{what}: {found!r} instead of {wanted!r}")


def failover(place):
    """FAILOVER there and back under writes: no answered write is lost."""
    one, other = place.pair()
    counted = 0
    with place.writing(one, patient=True) as writers:
        for old, new in ((one, other), (other, one)):
            place.some_writes(writers)
            link = old.connect()
            for _ in range(50):
                counted += 1
                expect("INCR counted", link.call("INCR", "counted"), counted)
            syncs = Syncs(new)
            old.call("FAILOVER", "TO", "127.0.0.1", new.port, "TIMEOUT", 20000)
            wait_for(f"{new.name} is the primary", lambda: new.info("role") == "master" or tell_failover(old))
            wait_for(f"{old.name} is a replica", lambda: old.info("role") == "slave" or tell_failover(old))
            [writer.go_on(new) for writer in writers]
            syncs.partial_only("FAILOVER", old)
            expect("GET counted after FAILOVER", int(new.call("GET", "counted")), counted)
            place.some_writes(writers)
    place.same(one, other)


def tell_failover(server):
    return f"role {server.info('role')}, master_failover_state {server.info('master_failover_state')}"


def failover_aborted(place):
    """FAILOVER that waits for a replica that stands still ends by its timeout and by ABORT, and writes go on."""
    primary, replica = place.pair()
    with place.writing(primary) as writers:
        for how in ("TIMEOUT", "ABORT"):
            place.some_writes(writers)
            replica.signal(19)
            before = primary.offset()
            wait_for("the replica lags behind", lambda: primary.offset() > before + 1000)
            primary.call("FAILOVER", "TIMEOUT", 300 if how == "TIMEOUT" else 100_000)
            if how == "ABORT":
                wait_for("FAILOVER is under way", lambda: primary.info("master_failover_state") != "no-failover")
                primary.call("FAILOVER", "ABORT")
            wait_for("FAILOVER has ended", lambda: primary.info("master_failover_state") == "no-failover")
            place.some_writes(writers, 0.2)
            replica.signal(18)
            expect("the role", primary.info("role"), "master")
    place.same(primary, replica)


def password(place):
    """A replica without the password stays outside; with it, it comes in."""
    primary = place.primary("--requirepass", "secret", auth=("secret",))
    replica = place.replica()
    place.fill(primary)
    proxy = place.proxy(primary)
    replica.follow(proxy.port)
    wait_for("the replica has tried", lambda: proxy.connections >= 2)
    expect("the link without a password", replica.info("master_link_status"), "down")
    replica.set("masterauth", "wrong")
    seen = proxy.connections
    wait_for("the replica has tried again", lambda: proxy.connections >= seen + 2)
    expect("the link with a wrong password", replica.info("master_link_status"), "down")
    replica.set("masterauth", "secret")
    all_up(replica)
    place.same(primary, replica)


def user(place):
    """A user who may replicate and nothing else; where the primary has users."""
    primary, replica = place.primary(), place.replica("--masteruser", "carrier", "--masterauth", "secret")
    place.fill(primary)
    try:
        primary.call("ACL", "SETUSER", "carrier", "on", ">secret", "+psync", "+replconf", "+ping")
    except resp.Refused as e:
        return f"the primary has no users: {e}"
    primary.call("ACL", "SETUSER", "default", "resetpass", ">other")
    replica.follow(primary.port)
    all_up(replica)
    primary.auth = ("other",)
    place.same(primary, replica)


def rules(place):
    """What a replica answers: writes, stale data, expired keys, messages, ROLE."""
    primary, replica = place.pair()
    refused(replica, "READONLY", "SET", "a", "b")
    listener = replica.connect()
    listener.call("SUBSCRIBE", "news")
    primary.call("PUBLISH", "news", "hello")
    expect("a message by way of the primary", listener.reply(), [b"message", b"news", b"hello"])
    expect("ROLE of the replica", replica.call("ROLE")[:4], [b"slave", b"127.0.0.1", primary.port, b"connected"])
    expect("ROLE of the primary", primary.call("ROLE")[2][0][:2], [b"127.0.0.1", b"%d" % replica.port])
    primary.call("SET", "short", "lived", "PX", 700)
    wait_for("the replica has the key", lambda: replica.call("GET", "short") == b"lived")
    primary.signal(19)
    wait_for("the replica shows it no longer", lambda: replica.call("GET", "short") is None and replica.call("EXISTS", "short") == 0)
    primary.signal(18)
    in_step(primary, replica)
    replica.set("replica-serve-stale-data", "no")
    primary.kill()
    wait_for("the link is down", lambda: replica.info("master_link_status") == "down")
    refused(replica, "MASTERDOWN", "GET", "short")
    replica.set("replica-serve-stale-data", "yes")
    replica.call("GET", "short")


def refused(server, kind, *words):
    try:
        reply = server.call(*words)
    except resp.Refused as e:
        if kind in str(e):
            return
        reply = str(e)
    raise Failed(f"{' '.join(words)} of {server.name}: {reply!r} instead of {kind}")


def empty_primary(place):
    """A primary that comes back with nothing does not empty ours, which says so, until it is told to take it."""
    primary, replica = place.pair()
    in_step(primary, replica)
    replica.call("CLIENT", "SETINFO", "LIB-NAME", "seawall-sentinel")
    primary.kill()
    # Until then the primary may delete keys that expire.
    wait_for("the link is down", lambda: replica.info("master_link_status") == "down")
    size = replica.call("DBSIZE")
    expect("whether the replica has keys", size > 0, True)
    primary.start()
    wait_for("the replica says that it refuses", lambda: "refused" in tell_refusal(replica) or tell_link(replica))
    expect("keys of the replica", replica.call("DBSIZE"), size)
    replica.set("replica-accept-empty-primary", "yes")
    all_up(replica)
    expect("keys of the replica that was told to", replica.call("DBSIZE"), 0)


def tell_refusal(replica):
    return " ".join(name for name, value in replica.info().items() if "refused" in name and value not in ("", "0", "no"))


def tell_link(replica):
    return f"master_link_status {replica.info('master_link_status')}, {replica.call('DBSIZE')} keys"


def emptied(place):
    """FLUSHALL within a known stream empties the replica, by the stream and by a full sync."""
    primary, replica = place.pair()
    primary.call("FLUSHALL")
    in_step(primary, replica)
    expect("keys after FLUSHALL", replica.call("DBSIZE"), 0)
    place.fill(primary)
    place.same(primary, replica)
