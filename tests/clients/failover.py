"""Client libraries follow failovers through their Sentinel clients: `failover.py PROGRAM HOME`. The program serves as servers
and as sentinels, and the libraries are installed in HOME."""
import os
import shutil
import signal
import subprocess
import sys
import threading

from lib import waiting
from lib.failovers import group
from lib.ports import consecutive_ports

DOWN_AFTER = 1000
# Seconds. On a busy machine a library takes long to start.
PATIENCE = 180
PYTHON = ["redis_py", "redis_py_asyncio", "valkey_py", "coredis", "txredisapi"]
NODE = ["redis", "ioredis", "iovalkey"]


class Writer:
    """A process that writes through a library."""

    def __init__(self, library, command, ports):
        self.library, self.times = library, []
        self.process = subprocess.Popen([*command, group.NAME, *map(str, ports)], stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.times.append(float(line))

    def first_after(self, time):
        return next(it for it in self.times[:] if it > time)


def writers(home, ports):
    here = os.path.dirname(os.path.realpath(__file__))
    for library in PYTHON:
        yield Writer(library, [f"{home}/python/bin/python", f"{here}/writer.py", library], ports)
    for library in NODE:
        yield Writer(library, ["node", f"{here}/writer.mjs", os.path.realpath(f"{home}/node"), library], ports)


def counts_at(primary, library):
    """Waits until the library writes at this server."""
    before = int(primary.call("GET", library) or 0)
    waiting.wait_for(f"{library} writes at the primary", lambda: int(primary.call("GET", library) or 0) > before, PATIENCE, 0.05)


def main(program, home):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = os.path.join(home, "failover")
    shutil.rmtree(folder, ignore_errors=True)
    running = []
    it = group.Group(folder, consecutive_ports(group.PORTS), {"it": program}, "it", ["it"] * 3, DOWN_AFTER)
    try:
        for writer in writers(home, [sentinel.port for sentinel in it.sentinels]):
            running.append(writer)
            counts_at(it.primary(), writer.library)
        for number, fault in enumerate(["kill", "stop", "kill"]):
            group.failover(it, fault, number)
            for writer in running:
                counts_at(it.primary(), writer.library)
            # Replies that were under way at the moment of the fault do not count.
            times = ((writer.library, writer.first_after(it.failed_at + DOWN_AFTER / 2000)) for writer in running)
            print(f"{fault}:", ", ".join(f"{library} {time - it.failed_at:.2f} s" for library, time in times), flush=True)
    finally:
        for writer in running:
            writer.process.kill()
        it.end()
    shutil.rmtree(folder)
    print("client libraries follow failovers: ok")


main(*sys.argv[1:])
