"""Compares what sentinels need to watch many idle groups.

  ci/watching [--groups N] [--seconds N] [--port PORT] [--server COMMAND] NAME=COMMAND [NAME=COMMAND ...]

Starts N groups of a primary and a replica on this machine, on free ports or those from PORT on, and then each COMMAND as a
sentinel that watches all of them. All sentinels run at the same time. They get 20 seconds to find the replicas. Then the
output has the CPU time that each used in the given number of seconds, in milliseconds per second, and its memory at the
end: RSS, and PSS, which counts shared pages in part. The exit status is 1 if the first sentinel needs more CPU time or
more memory (RSS) than another one. Example:

  ci/watching ours=target/sweep/seawall redis=redis-sentinel
"""
import argparse, itertools, os, pathlib, shlex, sys, tempfile, time

from lib import servers
from lib.failovers.group import Sentinel
from lib.ports import free_port
from lib.waiting import Failed

SETTLING = 20


def keep(server, running):
    """A connection of ours would count in the server's memory."""
    running.append(server)
    server.disconnect()
    return server


def start_groups(options, ports, folder, running):
    """Returns the ports of the primaries."""
    def start(*words):
        port = next(ports)
        home = os.path.join(folder, str(port))
        return keep(servers.Server(f"the server at {port}", options.server, home, "--hz", "1", *words, port=port), running).port

    primaries = []
    for _ in range(options.groups):
        primaries.append(start())
        start("--replicaof", "127.0.0.1", str(primaries[-1]))
    return primaries


def start_sentinel(command, port, primaries, folder, running):
    """Starts a sentinel. Returns its process ID."""
    lines = [f"sentinel monitor group{i} 127.0.0.1 {primary} 2" for i, primary in enumerate(primaries)]
    sentinel = Sentinel(f"the sentinel at {port}", command, os.path.join(folder, str(port)), port, lines, servers.HERE)
    return keep(sentinel, running).process.pid


def cpu_ms(pid):
    """CPU time of all threads, in user mode and in the kernel."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) * 1000 / os.sysconf("SC_CLK_TCK")


def memory_mb(pid):
    lines = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:]
    sizes = {line.split(":")[0]: int(line.split()[1]) / 1024 for line in lines}
    return sizes["Rss"], sizes["Pss"]


def measure(options, pids):
    before = [cpu_ms(pid) for pid in pids]
    time.sleep(options.seconds)
    return [((cpu_ms(pid) - used) / options.seconds, *memory_mb(pid)) for pid, used in zip(pids, before)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--port", type=int)
    parser.add_argument("--server", default="redis-server")
    parser.add_argument("sentinels", nargs="+", metavar="NAME=COMMAND")
    options = parser.parse_args()
    sentinels = [sentinel.partition("=")[::2] for sentinel in options.sentinels]
    commands = [shlex.join([os.path.abspath(word) if os.path.exists(word) else word for word in shlex.split(command)]) for _, command in sentinels]
    running = []
    ports = itertools.count(options.port) if options.port else iter(free_port, None)
    servers.exit_on_signals()
    with tempfile.TemporaryDirectory() as folder:
        try:
            primaries = start_groups(options, ports, folder, running)
            pids = [start_sentinel(command, next(ports), primaries, folder, running) for command in commands]
            time.sleep(SETTLING)
            results = measure(options, pids)
        except Failed as e:
            sys.exit(str(e))
        finally:
            for server in running:
                server.kill()
    print(f"{'':12}{'CPU ms/s':>10}{'RSS MB':>10}{'PSS MB':>10}")
    for (name, _), result in zip(sentinels, results):
        print(f"{name:12}" + "".join(f"{figure:10.1f}" for figure in result))
    (cpu, rss, _), others = results[0], results[1:]
    sys.exit(any(cpu > other[0] or rss > other[1] for other in others))
