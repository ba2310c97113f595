"""Measures resident memory while collections are created and deleted at full speed, for several servers.

  ci/churn [--seconds N] [--only WAY,...] [--sizes N,...] NAME=COMMAND [NAME=COMMAND ...]

WAY is how data is removed: deletion, overwriting, expiry, eviction or flush. For each of them, each server runs for N
seconds, divided among the collection sizes. The output has the resident megabytes after the first quarter of the time,
the maximum afterwards, and the number of elements created, in millions per second.

The exit status is 1 if the first server's maximum is at least twice its memory in the first quarter, and at least 50 MB
more. In the eviction case, `maxmemory` counts if it is larger than the memory in the first quarter. The exit status is also
1 if that server refused a command because of a lack of memory. Example:

  ci/churn ours=target/sweep/seawall redis=redis-server valkey=valkey-server
"""
import argparse, sys, time

from lib.benchmarks import memory
from lib.resp import Refused, encode
from lib.servers import exit_on_signals
from lib.waiting import Failed

MEGABYTE = 1 << 20
LIMIT_MB = 100
LIMIT = ["--maxmemory", f"{LIMIT_MB}mb", "--maxmemory-policy", "allkeys-lru"]
# What follows when collection `key` is there. `model` is a set of as many members that stays.
WAYS = {
    "del": lambda key: [["DEL", key]],
    "unlink": lambda key: [["UNLINK", key]],
    "set": lambda key: [["SET", key, "text"], ["DEL", key]],
    "rename": lambda key: [["SET", "other", "text"], ["RENAME", "other", key], ["DEL", key]],
    "store": lambda key: [["SUNIONSTORE", "stored", "model"], ["DEL", key]],
    "copy": lambda key: [["COPY", "model", key, "REPLACE"], ["DEL", key]],
    "expire": lambda key: [["PEXPIRE", key, "1"]],
    "evict": lambda key: [],
    "flushall": lambda key: [["FLUSHALL"]],
    "flushall-async": lambda key: [["FLUSHALL", "ASYNC"]],
}


def fill(key, size):
    """Commands that make a set. Members differ in length, as real ones do."""
    members = [f"member:{i * 7919 % 99991}" for i in range(size)]
    return [["SADD", key, *members[at : at + 1000]] for at in range(0, size, 1000)]


def has_room(reply):
    """False if `maxmemory` was in the way."""
    if isinstance(reply, Refused) and not str(reply).startswith("OOM"):
        sys.exit(f"refused: {reply}")
    return not isinstance(reply, Refused)


def churn(server, way, sizes, seconds):
    """Resident megabytes after a quarter of the time, the most later, million elements made a second, and commands refused."""
    begin, made, early, most, n, refused = time.monotonic(), 0, 0, 0, 0, 0
    sampled = begin
    for size in sizes:
        memory.accept(server.connection.pipeline([["DEL", "model"]] + fill("model", size)))
        # The key's name has the same length each time, so that pipelines are made once.
        batch = max(1, 2000 // size)
        pipelines = []
        for first in range(0, 100 if way in ("expire", "evict") else 1):
            keys = [f"key:{first:04d}:{i:04d}" for i in range(batch)]
            commands = [command for key in keys for command in fill(key, size) + WAYS[way](key)]
            pipelines.append((b"".join(map(encode, commands)), len(commands)))
        end = time.monotonic() + seconds / len(sizes)
        while time.monotonic() < end:
            wire, replies = pipelines[n % len(pipelines)]
            refused += sum(not has_room(reply) for reply in server.connection.exchange(wire, replies))
            made, n = made + batch * size, n + 1
            now = time.monotonic()
            if now - sampled > seconds / 200:
                sampled, resident = now, memory.resident(server)
                if now - begin < seconds / 4 or early == 0:
                    early = max(early, resident)
                else:
                    most = max(most, resident)
    return early / MEGABYTE, max(most, memory.resident(server)) / MEGABYTE, made / 1e6 / seconds, refused


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=COMMAND")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--only", default=",".join(WAYS))
    parser.add_argument("--sizes", default="100000,1000,10")
    options = parser.parse_args()
    exit_on_signals()
    servers = [server.split("=", 1) for server in options.servers]
    sizes = [int(size) for size in options.sizes.split(",")]
    print(f"{'MB early, later most (million/s)':34}" + "".join(f"{name:>24}" for name, _ in servers))
    flat = True
    for way in options.only.split(","):
        row, notes = "", []
        for number, (name, command) in enumerate(servers):
            try:
                with memory.running(" ".join([command, *(LIMIT if way == "evict" else [])])) as server:
                    early, most, speed, refused = churn(server, way, sizes, options.seconds)
            except Failed as error:
                sys.exit(f"ci/churn: {error}")
            # Where keys are evicted, memory grows up to its limit first.
            expected = max(early, LIMIT_MB if way == "evict" else 0)
            flat = flat and (number > 0 or most < max(2 * expected, expected + 50) and not refused)
            notes += [f"  {name} refused {refused} commands for want of memory"] if refused else []
            row += f"{early:10.0f} {most:6.0f} ({speed:4.2f})"
        print("\n".join([f"{way:34}{row}", *notes]), flush=True)
    sys.exit(0 if flat else 1)
