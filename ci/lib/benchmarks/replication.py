"""Compares the cost of replication between servers. Each server has replicas of its own kind.

  ci/replication [--mb N] [--rounds N] [--only CASE,...] [--target FIGURE=RATIO ...] [NAME=COMMAND ...]

COMMAND starts a server in the foreground. Options such as the port are appended to it. The default servers are
target/release/seawall and redis-server. The output has the figures of each server, and the ratio of the first server's
figure to each other one. If a figure has a target, the ratio to the second server must reach it, or the exit status is 1.

The servers take turns in each round of a case. For times and CPU, the result is the minimum of all rounds, because other
work on the machine can only increase them. For everything else it is the median. The cases are:
  sync       a full resync of mixed data, with the default configuration but without delay. The second server needs --mb
             megabytes of memory for the data. Measures the time from REPLICAOF until the link is up and the data is
             complete, also with repl-diskless-load swapdb, and the memory growth of all processes of the primary, both
             when it is idle and when clients write as fast as they can
  write      CPU time of the primary per SET with two replicas, in microseconds, without pipelining and with 16 commands
             in a pipeline
  apply      a partial resync from the primary's backlog: operations per second until the replica has caught up, and its
             CPU time per operation, for SET and for mixed writes of five types
  slow-link  a replica behind a link of --link megabytes per second, with the default configuration, while clients write as
             fast as they can. During the full resync they write more than the replica's output buffer may hold. Measures the
             number of full resyncs until the replica has followed the stream for ten seconds within that limit. It gives up
             after 3 full resyncs, or after --give-up seconds

Example:
  ci/replication --only write,apply ours=target/release/seawall redis7=redis-server
"""
import argparse, os, random, shutil, signal, subprocess, sys, tempfile, time
import multiprocessing

from lib import programs, servers
from lib.benchmarks import durability
from lib.replication.proxy import Proxy
from lib.resp import Refused
from lib.waiting import Failed

# What is measured is not how long a primary waits for more replicas to come.
AT_ONCE = ["--repl-diskless-sync-delay", "0"]


class Group:
    """A primary and replicas of one kind; all end together."""

    def __init__(self, name, command):
        self.name, self.command, self.servers = name, command, []

    def server(self, *options, data=None, core=None):
        home = tempfile.mkdtemp(prefix=f"{self.name}-", dir=FOLDER)
        if data:
            shutil.copy(data, os.path.join(home, "dump.rdb"))
        server = durability.Server(self.name, self.command, home, *options, core=core)
        self.servers.append(server)
        return server

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.kill()
            shutil.rmtree(server.home, ignore_errors=True)


def until(what, condition, patience=600, pause=0.01):
    deadline = time.monotonic() + patience
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"waited {patience} s for this: {what}")
        time.sleep(pause)


def fields(server):
    """INFO's fields; a server that loads gives some of them."""
    return server.fields("replication")


def is_up(replica):
    return fields(replica).get("master_link_status") == "up"


def offset(server):
    return int(fields(server).get("master_repl_offset", -1))


def caught_up(primary, *replicas):
    goal = offset(primary)
    until("the replicas have what the primary has", lambda: all(offset(replica) >= goal for replica in replicas))


def connected(primary, *replicas):
    for replica in replicas:
        replica.follow(primary.port)
    until("the links are up", lambda: all(map(is_up, replicas)))
    caught_up(primary, *replicas)


# ---- Cases: each gives figures {name: number} of one server in one round.

def sync(group, options):
    primary = group.server(*AT_ONCE, data=options.data)
    figures = {"sync": timed_sync(group, primary), "sync_swapdb": timed_sync(group, primary, "--repl-diskless-load", "swapdb")}
    figures["memory"] = primary.memory()
    figures["growth"] = watched_sync(group, primary)
    load = durability.Load(primary, options)
    try:
        time.sleep(1)
        figures["growth_load"] = watched_sync(group, primary)
    finally:
        load.end()
    return figures


def timed_sync(group, primary, *how, watch=lambda: None, pause=0.01):
    """A new replica's, until it has all."""
    keys = primary.call("DBSIZE")
    replica = group.server(*how)
    before = time.monotonic()
    replica.follow(primary.port)

    def is_complete():
        watch()
        return is_up(replica) and replica.connection.pipeline([["DBSIZE"]]) == [keys]

    until("the replica has all data", is_complete, pause=pause)
    took = time.monotonic() - before
    group.servers.remove(replica)
    replica.kill()
    shutil.rmtree(replica.home)
    until("the primary knows that it is gone", lambda: fields(primary).get("connected_slaves") == "0")
    return took


def watched_sync(group, primary):
    before = primary.memory()
    peaks = [before]
    timed_sync(group, primary, watch=lambda: peaks.append(primary.memory()), pause=0.1)
    return max(peaks) / before - 1


SET = ["SET", "key:__rand_int__", "x" * 32]


def write(group, options):
    """The primary has one core for itself."""
    figures = {}
    for name, count, pipeline in (("write_p1", 200_000, "1"), ("write_p16", 1_500_000, "16")):
        with Group(group.name, group.command) as fresh:
            primary = fresh.server(*AT_ONCE, core=0)
            words = ["-c", "50", "-P", pipeline, *SET]
            count = int(count * options.scale)
            figures[name + "_alone"] = durability.benchmark(primary, count, *words, core=1)[1]
            replicas = [fresh.server(core=1) for _ in range(2)]
            connected(primary, *replicas)
            before = primary.cpu_s()
            durability.benchmark(primary, count, *words, core=1)
            caught_up(primary, *replicas)
            figures[name] = (primary.cpu_s() - before) / count * 1e6
    return figures


def apply(group, options):
    def sets(primary):
        count = int(2_000_000 * options.scale)
        durability.benchmark(primary, count, "-c", "50", "-P", "32", *SET)
        return count

    def mixed(primary):
        batches = durability.batches_of(APPLY_KEYS, 100, 5)
        rounds = max(1, int(5 * options.scale))
        for batch in batches * rounds:
            primary.send(batch, 100)
        return len(batches) * 100 * rounds

    figures = {}
    for name, produce in (("apply", sets), ("apply_mixed", mixed)):
        with Group(group.name, group.command) as fresh:
            figures |= apply_one(fresh, name, produce)
    return figures


APPLY_KEYS = 100_000


def apply_one(group, name, produce):
    primary = group.server(*AT_ONCE, "--repl-backlog-size", "1gb", core=0)
    replica = group.server(core=1)
    primary.fill(APPLY_KEYS)
    connected(primary, replica)
    behind = offset(replica)
    # Cut off while it stands still: it finds that out when it goes on.
    replica.process.send_signal(signal.SIGSTOP)
    primary.call("CLIENT", "KILL", "TYPE", "replica")
    full, count = primary.info("sync_full"), produce(primary)
    goal = offset(primary)
    cpu = replica.cpu_s()
    replica.process.send_signal(signal.SIGCONT)
    # How soon it finds its primary again is another question.
    until("the stream comes in", lambda: offset(replica) > behind, pause=0.001)
    before = time.monotonic()
    until("the replica has caught up", lambda: offset(replica) >= goal, pause=0.002)
    took, cpu = time.monotonic() - before, replica.cpu_s() - cpu
    if primary.info("sync_full") != full:
        sys.exit(f"{group.name}: a full sync, where only the stream was to be measured")
    return {name: count / took, name + "_cpu": cpu / count * 1e6}


def link(target, port, rate, passed):
    """A proxy in a process of its own."""
    proxy = Proxy(target, rate)
    port.value = proxy.port
    while True:
        passed.value = proxy.passed
        time.sleep(0.05)


def slow_link(group, options):
    primary, replica = group.server(), group.server()
    noise = random.Random(9).randbytes(1_000_000)
    for n in range(options.link * 10):
        primary.call("SET", f"still:{n}", noise[n:] + noise[:n])
    port, passed = multiprocessing.RawValue("i"), multiprocessing.RawValue("q")
    proxy = multiprocessing.Process(target=link, args=(primary.port, port, options.link * 1e6, passed), daemon=True)
    proxy.start()
    until("the link is there", lambda: port.value)
    load = subprocess.Popen(
        ["redis-benchmark", "-p", str(primary.port), "-q", "-n", "1000000000", "-r", "10000", "-d", "4000", "-P", "8", "-t", "set"],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        return slow_figures(primary, replica, port.value, passed, options)
    finally:
        load.kill(), load.wait(), proxy.kill(), proxy.join()


# What a replica's buffer may hold by default, and how long a link has to stand.
REPLICA_LIMIT, STEADY_S = 256 << 20, 10


def slow_figures(primary, replica, port, passed, options):
    replica.call("REPLICAOF", "127.0.0.1", port)
    began, start, peak = time.monotonic(), offset(primary), primary.memory()
    gave_up, since = 1.0, None
    while time.monotonic() - began < options.give_up and int(primary.info("sync_full")) < 3:
        peak = max(peak, primary.memory())
        of = fields(replica)
        lag = offset(primary) - int(of.get("slave_repl_offset", 0))
        if of.get("master_link_status") != "up" or lag > REPLICA_LIMIT:
            since = None
        else:
            since = since or time.monotonic()
            gave_up = float(time.monotonic() - since < STEADY_S)
        if not gave_up:
            break
        time.sleep(0.2)
    took = time.monotonic() - began
    return {"fulls": float(primary.info("sync_full")), "gave_up": gave_up, "slow_took": took, "slow_peak": peak,
            "slow_stream": offset(primary) - start, "slow_passed": float(passed.value)}


CASES = {"sync": sync, "write": write, "apply": apply, "slow-link": slow_link}
# As in ci/durability.
SHOWN = {
    "sync": ("full sync", "s", 1, (0.7, "ratio")), "sync_swapdb": ("  with load swapdb", "s", 1, None),
    "memory": ("the primary's memory", "MB", 1e-6, None), "growth": ("  its growth, idle", "%", 100, (10, "itself")),
    "growth_load": ("  its growth, under writes", "%", 100, (10, "itself")),
    "write_p1": ("SET, two replicas", "us/op", 1, (0.8, "ratio")), "write_p1_alone": ("  no replica", "us/op", 1, None),
    "write_p16": ("SET by 16, two replicas", "us/op", 1, (0.8, "ratio")), "write_p16_alone": ("  no replica", "us/op", 1, None),
    "apply": ("SETs applied", "/s", 1, (1.3, "least")), "apply_cpu": ("  its CPU", "us/op", 1, None),
    "apply_mixed": ("mixed writes applied", "/s", 1, (1.3, "least")), "apply_mixed_cpu": ("  its CPU", "us/op", 1, None),
    "fulls": ("full syncs", "", 1, (1, "itself")), "gave_up": ("gave up (1: yes)", "", 1, (0, "itself")),
    "slow_took": ("  after", "s", 1, None), "slow_peak": ("  the primary's memory", "MB", 1e-6, None),
    "slow_stream": ("  stream since REPLICAOF", "MB", 1e-6, None), "slow_passed": ("  passed over the link", "MB", 1e-6, None),
}


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="*", metavar="NAME=COMMAND")
    parser.add_argument("--mb", type=int, default=2000, help="megabytes of data in sync")
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--scale", type=float, default=1.0, help="factor for the number of operations in write and apply")
    parser.add_argument("--only", default=",".join(CASES))
    parser.add_argument("--dir", help="directory for files (default: the current directory)", default=".")
    parser.add_argument("--data", help="RDB file with the data; created if it is missing, and kept for later runs")
    parser.add_argument("--link", type=int, default=20, help="speed of the slow link in megabytes per second; its data is ten times as large")
    parser.add_argument("--give-up", type=int, default=120, help="timeout of slow-link, in seconds")
    parser.add_argument("--writers", type=int, default=20, help="number of writing connections in sync")
    parser.add_argument("--pipeline", type=int, default=8, help="pipeline length of the writing connections")
    parser.add_argument("--target", action="append", default=[], metavar="[CASE.]FIGURE=NUMBER", help="replace a built-in target")
    options = parser.parse_args()
    targets = (target.split("=") for target in options.target)
    options.targets = {name: (float(bound), (SHOWN[name.split(".")[-1]][3] or (0, "ratio"))[1]) for name, bound in targets}
    options.servers = options.servers or [f"ours={programs.path_of(default_profile='release')}", "redis7=redis-server"]
    options.servers = dict(server.split("=", 1) for server in options.servers)
    # About so many keys make a megabyte of the second server's memory.
    options.keys = options.mb * KEYS_PER_MB // 100 * 100
    return options


KEYS_PER_MB = 3330


def load_now():
    with open("/proc/loadavg") as file:
        return file.read().split()[0]


def main():
    global FOLDER
    options = parsed()
    servers.exit_on_signals()
    durability.FOLDER = FOLDER = os.path.abspath(tempfile.mkdtemp(prefix="replication-", dir=options.dir))
    missed = []
    try:
        for case in options.only.split(","):
            if case == "sync":
                options.data = durability.make_data(options)
            rounds = {name: [] for name in options.servers}
            for _ in range(options.rounds if case != "slow-link" else 1):
                for name, command in options.servers.items():
                    with Group(name, command) as group:
                        rounds[name].append(CASES[case](group, options))
            missed += durability.show(case, rounds, options, SHOWN)
            print(f"load of the machine: {load_now()}", flush=True)
    except (Failed, Refused) as e:
        sys.exit(str(e))
    finally:
        shutil.rmtree(FOLDER, ignore_errors=True)
    if missed:
        sys.exit("\nmissed: " + "; ".join(missed))
