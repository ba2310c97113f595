"""Does failovers with real servers and sentinels: of Seawall, Redis and Valkey, alone and in mixed groups.

  ci/failovers [--only TEXT,...] [--rounds N] [--jobs N] [--seed N] [--ours COMMAND]    all kinds of groups
  ci/failovers --compare [N]                                                            how long N failovers take
  ci/failovers --prove                                                                  whether each check can fail

A group has a primary, two replicas, and three or five sentinels. One, two, three or all of them are Seawall's. In each
round the primary is killed, killed together with a sentinel, stopped, cut off alone, or cut off with a minority of the
sentinels. It comes back at the earliest when there is another one. A round passes if a client gets a write through, and
then there is one primary, all others follow it, and all sentinels and their files say the same. At the end sentinels are
started from the files of all rounds, and must name the same primary as then.

Each output line is a failover, with the time from the fault to the first write. The client asks the sentinels, as
client libraries do.

--compare kills the primary of two groups in turn: one with Seawall's sentinels, one with those of Redis. It prints the
medians, and fails if Seawall's is above down-after + 0.5 s. Other load on the machine shows in both.

With root, each server and sentinel has a machine of its own, as in ci/jepsen. Without, all run on this one, and no
partition is made. Everything ends with this program.
"""
import argparse, concurrent.futures, contextlib, itertools, os, queue, random, shutil, statistics, sys, tempfile
import threading, traceback

from lib import programs
from lib.failovers import group, machines, proof
from lib.ports import consecutive_ports

# The number of sentinels in a group, and how many of them are Seawall's.
MIXES = [(3, 1), (3, 2), (3, 3), (5, 2), (5, 3), (5, 5)]
MACHINES = group.SERVERS + max(count for count, _ in MIXES)
# Seconds that a fault lasts after the first write, in turn: the old primary comes back during the failover, or after the
# sentinels at its side have delayed writes.
LASTS = [0, 2, 4]


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help="run only groups whose line contains one of these texts")
    parser.add_argument("--rounds", type=int, default=10, help="failovers of each group")
    parser.add_argument("--jobs", type=int, default=4, help="groups at the same time")
    parser.add_argument("--seed", type=int, default=1, help="decides which other sentinels are in a group")
    parser.add_argument("--down-after", type=int, default=1000, help="milliseconds")
    parser.add_argument("--port", type=int, help="the first port that is used (default: free ones)")
    parser.add_argument("--compare", type=int, nargs="?", const=20, help="measure this many failovers")
    parser.add_argument("--prove", action="store_true", help="break what the checks look at; each must notice it")
    parser.add_argument("--ours", default=programs.path_of())
    return parser.parse_args()


def enter(options):
    """Starts this program again on a network of its own."""
    programs.build("seawall", "seawall-jepsen")
    program = programs.path_of("seawall-network")
    os.execv(program, [program, str(options.jobs * MACHINES + 1), sys.executable, *sys.argv])


def say(line):
    # One call, so that lines of different groups do not mix.
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def plan(options):
    """The servers and the sentinels of each group."""
    chance = random.Random(options.seed)
    others = [name for name in options.programs if name not in ("ours", "redis86")]
    for kind, (count, ours) in itertools.product(["ours", *others], MIXES):
        sentinels = ["ours"] * ours + [chance.choice(others) for _ in range(count - ours)]
        chance.shuffle(sentinels)
        if ours == count or others:
            yield kind, sentinels


class Places:
    """Gives groups their machines, or ports of this one."""

    def __init__(self, options):
        self.network, self.free = machines.Network() if machines.MACHINES in os.environ else None, queue.SimpleQueue()
        for job in range(options.jobs):
            if self.network:
                self.free.put((options.port or consecutive_ports(group.PORTS), self.network.machines[job * MACHINES : (job + 1) * MACHINES]))
            else:
                self.free.put((options.port + job * group.PORTS if options.port else consecutive_ports(group.PORTS), ()))

    @contextlib.contextmanager
    def group(self, home, options, kind, sentinels):
        """A group that ends with the block."""
        port, place = self.free.get()
        try:
            it = group.Group(home, port, options.programs, kind, sentinels, options.down_after, self.network, place)
            try:
                yield it
            finally:
                it.end()
        finally:
            self.free.put((port, place))


def rounds(title, home, places, kind, sentinels, options):
    """Does failovers with one group. Returns the number of those that passed."""
    what, passed = "start", 0
    try:
        with places.group(home, options, kind, sentinels) as it:
            for turn, what, lasts in zip(range(options.rounds), itertools.cycle(it.faults()), itertools.cycle(LASTS)):
                took = group.failover(it, what, turn, lasts)
                say(f"{title:58} {what:20} {took:6.2f} s")
                passed += 1
            what = "loading the files"
            it.end()
            it.load_files()
        shutil.rmtree(home, ignore_errors=True)
        return passed
    except Exception as e:
        where = " < ".join(f"{frame.name}:{frame.lineno}" for frame in reversed(traceback.extract_tb(e.__traceback__)[-3:]))
        say(f"{title:58} {what:20} FAIL\n    {type(e).__name__}: {e} at {where}\n    logs: {home}")
        return min(passed, options.rounds - 1)


def all_groups(folder, options):
    titles = [(f"{' '.join(sentinels)} over {kind}", kind, sentinels) for kind, sentinels in plan(options)]
    chosen = [it for it in titles if any(part in it[0] for part in options.only.split(","))]
    places = Places(options)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(lambda it: rounds(it[1][0], os.path.join(folder, str(it[0])), places, *it[1][1:], options),
            enumerate(chosen)))
    say(f"{sum(results)} of {len(chosen) * options.rounds} failovers passed; seed {options.seed}")
    return chosen and sum(results) == len(chosen) * options.rounds


def compare(folder, options):
    """Kills in turn, so that both groups see the same machine."""
    sides, places = {"ours": [], "redis7": []}, Places(options)
    with contextlib.ExitStack() as running:
        groups = {name: running.enter_context(places.group(os.path.join(folder, name), options, "redis7", [name] * 3)) for name in sides}
        for turn in range(options.compare):
            threads = [threading.Thread(target=lambda name=name: sides[name].append(group.failover(groups[name], "kill", turn)))
                for name in sides]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            say("  ".join(f"{name} {times[-1]:5.2f} s" for name, times in sides.items()))
    limit = options.down_after / 1000 + 0.5
    for name, times in sides.items():
        say(f"{name:8} median {statistics.median(times):5.2f} s, longest {max(times):5.2f} s, of {len(times)}")
    say(f"down-after + 0.5 s is {limit:.2f} s")
    return statistics.median(sides["ours"]) <= limit


def prove(folder, options):
    with Places(options).group(os.path.join(folder, "group"), options, "redis7", ["ours", "redis7", "valkey9"]) as it:
        proof.prove(it)
    return True


def main():
    options = parsed()
    options.jobs = 2 if options.compare else options.jobs
    if machines.MACHINES not in os.environ and os.geteuid() == 0:
        enter(options)
    options.programs = {"ours": options.ours, **programs.installed()}
    folder = tempfile.mkdtemp(prefix="failovers-")
    passed = (compare if options.compare else prove if options.prove else all_groups)(folder, options)
    if passed:
        shutil.rmtree(folder, ignore_errors=True)
    sys.exit(0 if passed else 1)
