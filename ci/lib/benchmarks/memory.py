"""Compares the memory that servers need for the same data.

  ci/memory [--keys N] [--only CASE,...] NAME=COMMAND [NAME=COMMAND ...]

COMMAND starts a server in the foreground. Options such as the port are appended to it. The output has `used_memory` and
resident memory of each server in bytes per key, or per element in the cases with one large value. The memory of the empty
server is subtracted. It also has the ratio of the first server's used_memory to that of each other one. Example:

  ci/memory ours=target/release/seawall redis=redis-server valkey=valkey-server
"""
import argparse, contextlib, os, sys, tempfile, time

from lib.resp import Refused
from lib.servers import Server, exit_on_signals
from lib.waiting import Failed

TEXT = "%08x"  # eight characters, each value another


def text(n):
    return TEXT % (n * 2654435761 % 2**32)


def elements(n):
    return [text(5 * n + i) for i in range(5)]


def pairs(names, values):
    return [word for pair in zip(names, values) for word in pair]


FIELDS = ["name", "email", "city", "age", "score"]
CASES = {
    # name: (what, the command for the n-th key or element)
    "string": ("keys with 32 bytes", lambda n: ["SET", f"key:{n:07d}", text(n) * 4]),
    "hash5": ("hashes of 5 fields", lambda n: ["HSET", f"key:{n:07d}", *pairs(FIELDS, elements(n))]),
    "set5": ("sets of 5 members", lambda n: ["SADD", f"key:{n:07d}", *elements(n)]),
    "intset5": ("sets of 5 integers", lambda n: ["SADD", f"key:{n:07d}", *(str((n + i * 7919) % 30000) for i in range(5))]),
    "list5": ("lists of 5 elements", lambda n: ["RPUSH", f"key:{n:07d}", *elements(n)]),
    "zset5": ("sorted sets of 5", lambda n: ["ZADD", f"key:{n:07d}", *pairs(map(str, range(n, n + 5)), elements(n))]),
    "hash": ("fields of one hash", lambda n: ["HSET", "key", f"field:{n:07d}", text(n)]),
    "set": ("members of one set", lambda n: ["SADD", "key", f"member:{n:07d}"]),
    "zset": ("members of one sorted set", lambda n: ["ZADD", "key", str(n * 2654435761 % 2**32), f"member:{n:07d}"]),
    "list": ("elements of one list", lambda n: ["RPUSH", "key", f"element:{n:07d}"]),
    "stream": ("entries of one stream", lambda n: ["XADD", "key", f"{n + 1}-1", "sensor", text(n), "value", str(n)]),
}


@contextlib.contextmanager
def running(command):
    with tempfile.TemporaryDirectory() as folder:
        server = Server(command, command, os.path.join(folder, "server"))
        try:
            yield server
        finally:
            server.kill()


def accept(replies):
    for reply in replies:
        if isinstance(reply, Refused):
            raise Failed(f"refused: {reply}")


def used(server):
    return int(server.fields("memory")["used_memory"])


def resident(server):
    with open(f"/proc/{server.process.pid}/status") as status:
        return next(int(l.split()[1]) * 1024 for l in status if l.startswith("VmRSS:"))


def load(server, make, keys):
    for first in range(0, keys, 1000):
        accept(server.connection.pipeline([make(n) for n in range(first, min(first + 1000, keys))]))


def measure(command, make, keys):
    with running(command) as server:
        before = used(server), resident(server)
        load(server, make, keys)
        time.sleep(0.3)
        return [(after - was) / keys for after, was in zip((used(server), resident(server)), before)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=COMMAND")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--only", default=",".join(CASES))
    options = parser.parse_args()
    exit_on_signals()
    servers = [server.split("=", 1) for server in options.servers]
    print(f"{'bytes each: used (resident)':30}" + "".join(f"{name:>20}" for name, _ in servers) + "   ratios of the first")
    for case in options.only.split(","):
        what, make = CASES[case]
        try:
            figures = [measure(command, make, options.keys) for _, command in servers]
        except Failed as error:
            sys.exit(f"ci/memory: {error}")
        row = "".join(f"{used:10.1f} ({resident:6.1f})" + " " for used, resident in figures)
        ratios = " ".join(f"{figures[0][0] / used:6.2f}" for used, _ in figures[1:])
        print(f"{case + ': ' + what:30} {row}  {ratios}", flush=True)
