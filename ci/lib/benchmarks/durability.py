"""Compares the cost of durability between servers: saving, loading, and latency meanwhile.

  ci/durability [--keys N] [--rounds N] [--only CASE,...] [--dir DIR] [--target FIGURE=RATIO ...] [NAME=COMMAND ...]

COMMAND starts a server in the foreground. Options such as the port are appended to it. The default servers are
target/release/seawall, and redis-server and valkey-server from the PATH. The output has the figures of each server, and
the ratio of the first server's figure to each other one. If a figure has a target, the ratio to the second server must
reach it, or the exit status is 1.

The servers take turns in each round of a case. For times and latencies, the result is the minimum of all rounds, because
other work on the machine can only increase them. For everything else it is the median. The cases are:
  files      time to load mixed data at startup, time to SAVE it, and size of the file. The second server creates the data
  bgsave     a background save while clients write as fast as they can: memory growth of all processes of the server,
             highest latency of a client that sends one PING or write at a time, and highest latency of the writers
  rewrite    the same measurements during BGREWRITEAOF, with appendonly yes
  always     operations per second of 50 clients with appendfsync always. This depends on the time of a sync: see --sync-us
  everysec   CPU time of the server per operation, in microseconds, with appendfsync everysec

Example:
  ci/durability --keys 1000000 --only files ours=target/release/seawall redis7=redis-server valkey9=~/bin/valkey-server
"""
import argparse, itertools, math, multiprocessing, os, random, select, shutil, socket, statistics, subprocess, sys, tempfile, time

from lib import programs, servers
from lib.resp import Refused, encode
from lib.waiting import Failed

# ---- The data: commands that depend on nothing but the number of the key.

rng = random.Random(4)
WORDS = [w.encode() for w in "harbour tide gull rope anchor salt breakwater lantern mast keel barnacle pier".split()]
# Texts of about so many bytes, some of which compress well, some badly.
HEX = {size: [b"%0*x" % (size, rng.getrandbits(4 * size)) for _ in range(1024)] for size in (8, 16, 24, 32, 48)}
JSON = {
    size: [b'{"id":%d,"kind":"%s","text":"%s"}' % (rng.randrange(10**6), rng.choice(WORDS), b" ".join(
        rng.choice(WORDS) for _ in range(size // 7))) for _ in range(512)]
    for size in (100, 200, 500, 1000, 50000)
}
FAR = 4_000_000_000_000
# What of a hundred keys is what, and what it is.
SHARES = {"str": 45, "hash": 15, "list": 10, "set": 8, "ints": 7, "zset": 10, "stream": 5}


def pick(pool, n, salt=0):
    return pool[(n * 2654435761 + salt * 40503) % 2**32 % len(pool)]


def text_of(n, salt=0):
    """A string's value; of the same length whatever the salt, except where it is JSON."""
    if n % 5000 == 4999:
        return pick(JSON[50000], n)
    kind = n % 20
    if kind < 10:
        return pick(HEX[(16, 24, 32, 48)[kind % 4]], n, salt)
    if kind < 13:
        return b"%d" % (10**8 + (n + salt) * 7919 % 10**8)
    return pick(JSON[100 if kind < 15 else 200 if kind < 17 else 500 if kind < 19 else 1000], n)


def string(n):
    key, value = b"str:%012d" % n, text_of(n)
    return [b"SET", key, value, b"PXAT", b"%d" % (FAR + n)] if n % 5 == 0 else [b"SET", key, value]


def hash_(n):
    count = 300 if n % 2000 == 1999 else 4 + n % 5
    return [b"HSET", b"hash:%012d" % n] + [w for i in range(count) for w in (b"field:%d" % i, pick(HEX[8 + 8 * (i % 3)], n, i))]


def list_(n):
    count = 2000 if n % 2000 == 1999 else 5 + n % 11
    return [b"RPUSH", b"list:%012d" % n] + [pick(HEX[8], n, i) if i % 3 else b"%d" % (n + i) for i in range(count)]


def set_(n):
    count = 400 if n % 2000 == 1999 else 3 + n % 6
    return [b"SADD", b"set:%012d" % n] + [pick(HEX[8], n, i) for i in range(count)]


def ints(n):
    count = 400 if n % 500 == 499 else 5 + n % 16
    return [b"SADD", b"ints:%012d" % n] + [b"%d" % ((n + i * 7919) % 10**6) for i in range(count)]


def zset(n):
    count = 300 if n % 1000 == 999 else 5 + n % 6
    return [b"ZADD", b"zset:%012d" % n] + [w for i in range(count) for w in (b"%d" % (n % 977 + i * 31), b"member:%d" % i)]


def stream(n):
    key = b"stream:%012d" % n
    return [[b"XADD", key, b"%d-1" % (1_700_000_000_000 + n + i * 1000), b"sensor", b"%d" % (n % 100), b"state", pick(HEX[8], n, i)]
            for i in range(3 + n % 4)]


MAKERS = {"str": string, "hash": hash_, "list": list_, "set": set_, "ints": ints, "zset": zset, "stream": stream}
# What the writers do: it overwrites, so that the data stay as large as they are.
WRITES = {
    "str": lambda n, salt: [b"SET", b"str:%012d" % n, text_of(n, salt)],
    "hash": lambda n, salt: [b"HSET", b"hash:%012d" % n, b"field:1", pick(HEX[16], n, salt)],
    "list": lambda n, salt: [b"LSET", b"list:%012d" % n, b"1", pick(HEX[8], n, salt)],
    "ints": lambda n, salt: [b"SADD", b"ints:%012d" % n, b"%d" % (n % 10**6)],
    "zset": lambda n, salt: [b"ZADD", b"zset:%012d" % n, b"%d" % (salt % 977), b"member:2"],
}


def commands(keys):
    """All commands that make the data, encoded, in batches of (bytes, count)."""
    batch = []
    for block in range(keys // 100):
        for kind, share in SHARES.items():
            for n in range(block * share, (block + 1) * share):
                made = MAKERS[kind](n)
                batch += made if kind == "stream" else [made]
                if kind != "str" and n % 10 == 0:
                    batch.append([b"PEXPIREAT", b"%s:%012d" % (kind.encode(), n), b"%d" % (FAR + n)])
        if len(batch) >= 500:
            yield b"".join(map(encode, batch)), len(batch)
            batch = []
    if batch:
        yield b"".join(map(encode, batch)), len(batch)


# ---- Servers.

def go_first():
    """This process, and those that it starts, go before the clients wherever there are more of them than cores.

    Else a server is measured by how often the scheduler gives its core to the writers, for milliseconds each time.
    """
    try:
        with open("/proc/self/autogroup", "w") as group:
            group.write("-20")
        os.setpriority(os.PRIO_PROCESS, 0, -20)
    except OSError:
        print("without the right to a higher priority: delays are partly the scheduler's", file=sys.stderr)


# Every disk has its own time for a sync, and another one each minute if it is shared: this is one that stays the same.
SYNC = """
#include <time.h>
#include <sys/prctl.h>
int fdatasync(int file) {
    struct timespec time = {MICROS / 1000000, MICROS % 1000000 * 1000};
    prctl(PR_SET_TIMERSLACK, 1);
    return nanosleep(&time, 0);
}
int fsync(int file) { return fdatasync(file); }
"""
ENVIRONMENT = dict(os.environ)


def pretend_syncs(micros):
    """Servers started from now on have syncs that do nothing but take so long."""
    library = os.path.join(FOLDER, "sync.so")
    compiler = ["cc", "-shared", "-fPIC", "-O2", f"-DMICROS={micros}", "-x", "c", "-", "-o", library]
    subprocess.run(compiler, input=SYNC, text=True, check=True)
    ENVIRONMENT["LD_PRELOAD"] = os.path.abspath(library)


class Server(servers.Server):
    """A server with the figures of its process. Loading its data may take any time."""

    START_TIMEOUT_S, START_POLL_S = math.inf, 0.005

    def __init__(self, name, command, home, *options, core=None, first=True):
        self.first, started = first, time.monotonic()
        super().__init__(name, command, home, *options, core=core)
        self.pid = self.process.pid
        self.load_s, self.load_cpu_s = time.monotonic() - started, self.cpu_s()

    def process_options(self):
        # The scheduler shares the cores among sessions, so only a server that goes first gets one of its own.
        return {"start_new_session": self.first, "preexec_fn": go_first if self.first else os.setpgrp, "env": ENVIRONMENT}

    def connect(self, patience=600):
        return super().connect(patience)

    def info(self, field):
        return super().info(field) or sys.exit(f"{self.name}: INFO has no {field}")

    def send(self, data, count):
        """Sends encoded commands, none of which may fail."""
        for reply in self.connection.exchange(data, count):
            if isinstance(reply, Refused):
                sys.exit(f"{self.name}: {reply}")

    def fill(self, keys):
        for data, count in commands(keys):
            self.send(data, count)

    def processes(self):
        """Its process and the children of that."""
        found = [self.pid]
        for pid in found:
            try:
                for task in os.listdir(f"/proc/{pid}/task"):
                    with open(f"/proc/{pid}/task/{task}/children") as children:
                        found += map(int, children.read().split())
            except OSError:
                pass
        return found

    def memory(self):
        """Bytes of memory that its processes take together: what they share counts once."""
        found = self.processes()
        if len(found) == 1:
            return memory_field(f"/proc/{self.pid}/status", "VmRSS:")
        return sum(memory_field(f"/proc/{pid}/smaps_rollup", "Pss:") for pid in found)

    def cpu_s(self):
        with open(f"/proc/{self.pid}/stat") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory_field(path, name):
    try:
        with open(path) as lines:
            return next((int(line.split()[1]) * 1024 for line in lines if line.startswith(name)), 0)
    except (OSError, ProcessLookupError):
        return 0


# ---- Clients, each in a process of its own.

def probe(port, keys, worst_ping, worst_write, stop):
    """Says PING and writes something, over two connections, each half millisecond; both have the slowest reply in seconds since they
    were last set to zero.

    It goes before all others on its core, so that it measures how long the server lets it wait, not the scheduler: with the
    server, the writers and a child there are more processes than cores, and turns among them last milliseconds.
    """
    writes = batches_of(keys, 1, port + 1, 10_000)
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError:
        print("without the right to real-time scheduling: the slowest PING is partly the scheduler's", file=sys.stderr)
    with socket.create_connection(("127.0.0.1", port)) as pinger, socket.create_connection(("127.0.0.1", port)) as writer:
        for write in itertools.cycle(writes):
            if stop.is_set():
                return
            before = time.monotonic()
            pinger.sendall(b"*1\r\n$4\r\nPING\r\n")
            writer.sendall(write)
            for s, worst in (pinger, worst_ping), (writer, worst_write):
                s.recv(64)
                worst.value = max(worst.value, time.monotonic() - before)
            time.sleep(0.0005)


def batches_of(keys, pipeline, seed, commands=300_000):
    """Prepared writes all over the data, and what is answered to each."""
    rng, kinds = random.Random(seed), [kind for kind in WRITES for _ in range(SHARES[kind])]

    def one():
        kind, salt = rng.choice(kinds), rng.randrange(10**6)
        return encode(WRITES[kind](rng.randrange(keys // 100 * SHARES[kind]), salt))

    return [b"".join(one() for _ in range(pipeline)) for _ in range(commands // pipeline)]


def writers(port, keys, connections, pipeline, found, done, stop, ready):
    """Writes over so many connections, so many commands at a time, as fast as the server answers."""
    batches = batches_of(keys, pipeline, port)
    poll, state = select.epoll(), {}
    for _ in range(connections):
        s = socket.create_connection(("127.0.0.1", port))
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        s.setblocking(False)
        poll.register(s, select.EPOLLIN)
        state[s.fileno()] = [s, 0, 0.0]
    at = 0
    ready.set()

    def send(client):
        nonlocal at
        client[1], client[2] = pipeline, time.monotonic()
        client[0].sendall(batches[at])
        at = (at + 1) % len(batches)

    for client in state.values():
        send(client)
    while not stop.is_set():
        for fd, _ in poll.poll(1):
            client = state[fd]
            reply = client[0].recv(4096)
            if b"-" in reply:
                raise SystemExit(f"a write failed: {reply.decode()}")
            client[1] -= reply.count(b"\n")
            if client[1] == 0:
                found.value = max(found.value, time.monotonic() - client[2])
                done.value += pipeline
                send(client)


class Load:
    """Writers and a probe at work."""

    def __init__(self, server, options):
        self.stop, ready = multiprocessing.Event(), multiprocessing.Event()
        self.worst_ping, self.worst_write, self.worst_round = (multiprocessing.RawValue("d") for _ in range(3))
        self.writes = multiprocessing.RawValue("q")
        self.processes = [
            multiprocessing.Process(target=probe, daemon=True, args=(
                server.port, options.keys, self.worst_ping, self.worst_write, self.stop)),
            multiprocessing.Process(target=writers, daemon=True, args=(
                server.port, options.keys, options.writers, options.pipeline, self.worst_round, self.writes, self.stop, ready)),
        ]
        for process in self.processes:
            process.start()
        ready.wait()

    def reset(self):
        self.worst_ping.value = self.worst_write.value = self.worst_round.value = 0.0
        self.since, self.writes_before = time.monotonic(), self.writes.value

    def figures(self):
        rate = (self.writes.value - self.writes_before) / (time.monotonic() - self.since)
        return {"ping": self.worst_ping.value, "write": self.worst_write.value, "round": self.worst_round.value, "rate": rate}

    def end(self):
        self.stop.set()
        for process in self.processes:
            process.join(5)
            process.kill()


# ---- Cases: each gives figures {name: number} of one server in one round.

def warm(path):
    """Reads a file, so that it is in the page cache for the next load."""
    with open(path, "rb") as file:
        while file.read(1 << 20):
            pass


def files(server_of, home, options):
    path = os.path.join(home, "dump.rdb")
    warm(path)
    server = server_of(home)
    try:
        os.sync()
        cpu, before = server.cpu_s(), time.monotonic()
        server.call("SAVE")
        took = time.monotonic() - before
        return {"load": server.load_s, "load_cpu": server.load_cpu_s, "save": took, "save_cpu": server.cpu_s() - cpu,
                "size": os.path.getsize(path)}
    finally:
        server.kill()


TIMED_RUNS = 3


def background(server, command, running, options):
    """Figures of a background command under load: of runs that are timed, and of one whose memory is watched."""
    load = Load(server, options)
    rows = []
    try:
        time.sleep(2)
        load.reset()
        time.sleep(2)
        calm = load.figures()
        for _ in range(TIMED_RUNS):
            load.reset()
            run_background(server, command, running, 0.02)
            rows.append(load.figures())
            time.sleep(1)
        before = server.memory()
        peaks = [before]
        took = run_background(server, command, running, 0.05, lambda: peaks.append(server.memory()))
    finally:
        load.end()
    figures = {"growth": max(peaks) / before - 1, "memory": before, "took": took}
    for name, summary in (("ping", min), ("write", min), ("round", min), ("rate", statistics.median)):
        figures |= {name: summary(row[name] for row in rows), "calm_" + name: calm[name]}
    return figures


def run_background(server, command, running, pause, watch=lambda: None):
    before = time.monotonic()
    server.call(command)
    while True:
        watch()
        time.sleep(pause)
        if not running(server):
            return time.monotonic() - before


def bgsave(server_of, home, options):
    server = server_of(home)
    try:
        return background(server, "BGSAVE", lambda s: s.info("rdb_bgsave_in_progress") != "0", options)
    finally:
        server.kill()


def is_rewriting(server):
    return "1" in (server.info("aof_rewrite_in_progress"), server.info("aof_rewrite_scheduled"))


def turn_log_on(server):
    server.call("CONFIG", "SET", "appendonly", "yes")
    while is_rewriting(server):
        time.sleep(0.05)


def rewrite(server_of, home, options):
    server = server_of(home, "--auto-aof-rewrite-percentage", "0")
    try:
        turn_log_on(server)
        return background(server, "BGREWRITEAOF", is_rewriting, options)
    finally:
        server.kill()
        shutil.rmtree(os.path.join(home, "appendonlydir"), ignore_errors=True)


def benchmark(server, operations, *arguments, core=None):
    """Operations a second, and microseconds of the server's CPU for each."""
    words = ["taskset", "-c", str(core)] if core is not None else []
    words += ["redis-benchmark", "-p", str(server.port), "-q", "--csv", "-r", "1000000", "-n", str(operations), *arguments]
    before = server.cpu_s()
    done = subprocess.run(words, capture_output=True, text=True)
    rows = [line for line in done.stdout.splitlines() if line.startswith('"') and not line.startswith('"test"')]
    if done.returncode or not rows:
        sys.exit(f"redis-benchmark: {done.stdout}{done.stderr}")
    return float(rows[-1].split('","')[1]), (server.cpu_s() - before) / operations * 1e6


LOG = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0", "--appendfsync"]
SET = ["SET", "key:__rand_int__", "x" * 32]


def with_log(server_of, fsync, measure, **place):
    home = tempfile.mkdtemp(prefix="log-", dir=FOLDER)
    server = server_of(home, *LOG, fsync, **place)
    try:
        return measure(server)
    finally:
        server.kill()
        shutil.rmtree(home)


def always(server_of, home, options):
    def measure(server):
        return {"always": benchmark(server, int(60_000 * options.scale), "-c", "50", *SET)[0],
                "always_1": benchmark(server, int(4_000 * options.scale), "-c", "1", *SET)[0]}

    # A server that goes before its clients is woken for each request: none would come together.
    return with_log(server_of, "always", measure, first=False)


def everysec(server_of, home, options):
    tests = {"everysec_p1": (300_000, ["-P", "1", *SET]), "everysec_p16": (2_000_000, ["-P", "16", *SET]),
             "everysec_mixed": (1_500_000, ["-P", "16", "HSET", "hash:__rand_int__", "field", "__rand_int__"]),
             "everysec_incr": (2_000_000, ["-P", "16", "INCR", "number:__rand_int__"])}

    def measure(server):
        return {name: benchmark(server, int(count * options.scale), "-c", "50", *words, core=1)[1]
                for name, (count, words) in tests.items()}

    return with_log(server_of, "everysec", measure, core=0)


CASES = {"files": files, "bgsave": bgsave, "rewrite": rewrite, "always": always, "everysec": everysec}
# What is shown of each figure: its name, its unit, what it is multiplied by, and the target if it has one: by default the
# greatest ratio to the second server; `least` stands for the least ratio, `itself` for the greatest figure.
SHOWN = {
    "load": ("load at the start", "s", 1, (0.7, "ratio")), "load_cpu": ("  its CPU", "s", 1, None),
    "save": ("SAVE", "s", 1, (0.7, "ratio")), "save_cpu": ("  its CPU", "s", 1, None),
    "size": ("size of the file", "MB", 1e-6, (1.02, "ratio")),
    "growth": ("growth of memory", "%", 100, (10, "itself")), "memory": ("  from", "MB", 1e-6, None),
    "ping": ("slowest PING meanwhile", "ms", 1000, (0.1, "ratio")), "calm_ping": ("  two seconds before", "ms", 1000, None),
    "write": ("slowest write meanwhile", "ms", 1000, (0.1, "ratio")), "calm_write": ("  two seconds before", "ms", 1000, None),
    "round": ("writers' slowest round", "ms", 1000, None), "calm_round": ("  two seconds before", "ms", 1000, None),
    "rate": ("writes a second meanwhile", "k/s", 1e-3, None), "calm_rate": ("  two seconds before", "k/s", 1e-3, None),
    "took": ("time it took", "s", 1, None),
    "always": ("always, 50 clients", "/s", 1, (1.3, "least")), "always_1": ("always, one client", "/s", 1, None),
    "everysec_p1": ("everysec, SET", "us/op", 1, (0.8, "ratio")),
    "everysec_p16": ("everysec, SET by 16", "us/op", 1, (0.8, "ratio")),
    "everysec_mixed": ("everysec, HSET by 16", "us/op", 1, (0.8, "ratio")),
    "everysec_incr": ("everysec, INCR by 16", "us/op", 1, (0.8, "ratio")),
}


def is_met(target, figures):
    bound, kind = target
    if kind == "itself":
        return figures[0] <= bound
    ratio = figures[0] / figures[1]
    return ratio >= bound if kind == "least" else ratio <= bound


def show(case, rounds, options, shown=SHOWN):
    """Prints a case's rows; the names of missed targets."""
    missed = []
    names = list(rounds)
    print(f"\n{case:28}" + "".join(f"{name:>16}" for name in names) + "".join(f"{names[0] + '/' + n:>16}" for n in names[1:]))
    for name in rounds[names[0]][0]:
        title, unit, factor, target = shown[name]
        summary = min if unit in ("s", "ms") else statistics.median
        figures = [summary(row[name] for row in rounds[server]) * factor for server in names]
        row = f"{title:28}" + "".join(f"{figure:10.4g} {unit:5}" for figure in figures)
        row += "".join(f"{figures[0] / other:16.3f}" if other else " " * 16 for other in figures[1:])
        if target := options.targets.get(f"{case}.{name}", options.targets.get(name, target)):
            met = len(figures) < 2 or is_met(target, figures)
            sign = {"itself": "<=", "ratio": "ratio <=", "least": "ratio >="}[target[1]]
            row += f"   {sign} {target[0]:g}: {'met' if met else 'MISSED'}"
            missed += [] if met else [f"{case}: {title}"]
        print(row, flush=True)
    return missed


# ---- The program.

def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="*", metavar="NAME=COMMAND")
    parser.add_argument("--keys", type=int, default=5_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1.0, help="factor for the number of operations in always and everysec")
    parser.add_argument("--only", default=",".join(CASES))
    parser.add_argument("--dir", help="directory for files, on the disk to be measured (default: the current directory)", default=".")
    parser.add_argument("--sync-us", type=int, help="replace each sync by a delay of this many microseconds (needs a C "
                        "compiler, and --dir in memory)")
    parser.add_argument("--data", help="RDB file with the data; created if it is missing, and kept for later runs")
    parser.add_argument("--writers", type=int, default=20, help="number of writing connections in bgsave and rewrite")
    parser.add_argument("--pipeline", type=int, default=8, help="pipeline length of the writing connections")
    parser.add_argument("--target", action="append", default=[], metavar="[CASE.]FIGURE=NUMBER",
                        help="replace a built-in target: " + ", ".join(n for n in SHOWN if SHOWN[n][3]))
    options = parser.parse_args()
    options.targets = {}
    for target in options.target:
        name, bound = target.split("=")
        options.targets[name] = (float(bound), (SHOWN[name.split(".")[-1]][3] or (0, "ratio"))[1])
    if not options.servers:
        options.servers = [f"ours={programs.path_of(default_profile='release')}", "redis=redis-server"]
        options.servers += ["valkey=valkey-server"] if shutil.which("valkey-server") else []
    options.servers = dict(server.split("=", 1) for server in options.servers)
    return options


def make_data(options):
    """The data as a file of the second server, made once by it."""
    path = options.data or os.path.join(FOLDER, "data.rdb")
    if not os.path.exists(path):
        home = tempfile.mkdtemp(prefix="data-", dir=FOLDER)
        server = Server("data", list(options.servers.values())[-1 if len(options.servers) == 1 else 1], home)
        try:
            server.fill(options.keys)
            server.call("SAVE")
        finally:
            server.kill()
        shutil.move(os.path.join(home, "dump.rdb"), path)
    return path


def check(server, options):
    """All servers measure the same data, or nothing is measured."""
    found = server.call("DBSIZE")
    if found != options.keys // 100 * 100:
        server.kill()
        sys.exit(f"{server.name} has {found} keys instead of {options.keys}")
    return server


def run(case, homes, options):
    rounds = {name: [] for name in options.servers}
    for _ in range(options.rounds):
        for name, command in options.servers.items():
            def server_of(home, *words, **place):
                server = Server(name, command, home, *words, **place)
                return server if words[:1] == ("--appendonly",) else check(server, options)

            rounds[name].append(CASES[case](server_of, homes.get(name), options))
    return rounds


def main():
    global FOLDER
    options = parsed()
    servers.exit_on_signals()
    FOLDER = tempfile.mkdtemp(prefix="durability-", dir=options.dir)
    if options.sync_us:
        pretend_syncs(options.sync_us)
    wanted, homes, missed = options.only.split(","), {}, []
    try:
        if {"files", "bgsave", "rewrite"} & set(wanted):
            data = make_data(options)
            for name in options.servers:
                homes[name] = os.path.join(FOLDER, f"home-{len(homes)}")
                os.mkdir(homes[name])
                shutil.copy(data, os.path.join(homes[name], "dump.rdb"))
        for case in wanted:
            missed += show(case, run(case, homes, options), options)
    except (Failed, Refused) as e:
        sys.exit(str(e))
    finally:
        shutil.rmtree(FOLDER, ignore_errors=True)
    if missed:
        sys.exit("\nmissed: " + "; ".join(missed))
