"""The CPU time that TLS and ACL rules cost a server, over all its threads. Servers and clients have a core each."""
import functools, os, pathlib, statistics

from lib.clusters.nodes import HOST, expect
from lib.ports import free_port
from lib.secured import users

KEYS, CLIENTS = 100_000, 50
# For one measurement at scale 1. Requests are by pipeline depth.
REQUESTS, HANDSHAKES = {1: 50_000, 16: 500_000, 64: 1_000_000}, 300
RESTRICTED = ("restricted", "password")
CORES = os.sched_getaffinity(0)
SERVER_CORE, CLIENT_CORE = min(CORES), max(CORES)


def cpu_microseconds(server):
    """A thread that has ended is no longer counted."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/schedstat")) / 1000


def start_filled(deployment, program, *lines):
    server = deployment.start(program, *lines, core=SERVER_CORE)
    for first in range(0, KEYS, 1000):
        server.call("MSET", *(word for number in range(first, first + 1000) for word in (f"key:{number:012}", "x" * 32)))
    return server


def benchmark(deployment, server, access, command, depth, count):
    """Returns the CPU time and the server's count of requests, since redis-benchmark sends more requests than it is told to."""
    server.call("CONFIG", "RESETSTAT")
    before = cpu_microseconds(server)
    deployment.run("redis-benchmark", "-h", HOST, *access, "--csv", "-c", CLIENTS, "-r", KEYS, "-d", 32, "-t", command, "-P", depth,
        "-n", count)
    spent = cpu_microseconds(server) - before
    counts = dict(field.split("=") for field in server.info(f"cmdstat_{command}").split(","))
    expect("rejected requests", counts["rejected_calls"], "0")
    return spent, int(counts["calls"])


def per_request(deployment, server, access, command, depth, scale):
    """Subtracts a short run from a long one, which takes the clients' handshakes out of the figure."""
    few = 10 * CLIENTS * depth
    short, long = (benchmark(deployment, server, access, command, depth, count) for count in (few, 2 * few + int(REQUESTS[depth] * scale)))
    return (long[0] - short[0]) / (long[1] - short[1])


def per_handshake(server, scale):
    """A full mutual handshake, one PING, and the end of the connection."""
    count, before = max(1, int(HANDSHAKES * scale)), cpu_microseconds(server)
    for _ in range(count):
        with server.connect() as link:
            link.call("PING")
    return (cpu_microseconds(server) - before) / count


def row(title, rounds, measurements):
    """Runs two measurements in turns, and shows their medians, the ratio of those, and the range of the rounds' ratios."""
    figures = [], []
    for number in range(rounds):
        for side in (1, 0) if number % 2 else (0, 1):
            figures[side].append(measurements[side]())
    (first, second), ratios = map(statistics.median, figures), [a / b for a, b in zip(*figures)]
    return f"\n    {title:18} {first:9.3f} {second:9.3f}  ratio {first / second:.3f} ({min(ratios):.2f} to {max(ratios):.2f})"


def request_rows(deployment, sides, depths, rounds, scale):
    return "".join(row(f"{command.upper()}, pipeline {depth}", rounds,
        [functools.partial(per_request, deployment, *side, command, depth, scale) for side in sides])
        for depth in depths for command in ("get", "set"))


def requests(deployment, programs, rounds, scale):
    pair = [start_filled(deployment, program) for program in programs]
    sides = [(server, ["-p", server.port, *deployment.tool_options()]) for server in pair]
    return "microseconds over TLS, ours and the other server" + request_rows(deployment, sides, (1, 16), rounds, scale)


def handshakes(deployment, programs, rounds, scale):
    text = "microseconds for mutual TLS 1.3, ours and the other server"
    for kind in ("rsa2048", "p256"):
        identity = deployment.pki.issue(kind=kind, issuer=deployment.pki.self_signed("authority", kind))
        pair = [deployment.start(program, identity=identity, core=SERVER_CORE) for program in programs]
        text += row(kind, rounds, [functools.partial(per_handshake, server, scale) for server in pair])
        # The other server takes this group by default.
        pair[0].set("tls-groups", "X25519")
        text += row(f"{kind} with X25519", rounds, [functools.partial(per_handshake, server, scale) for server in pair])
    return text


def rules(deployment, programs, rounds, scale):
    port = free_port()
    server = start_filled(deployment, programs[0], f"port {port}", users.line(RESTRICTED, "~key:* +@read +@write"))
    sides = [(server, ["-p", port, "--user", RESTRICTED[0], "-a", RESTRICTED[1]]), (server, ["-p", port])]
    return "microseconds of ours without TLS, restricted and default user" + request_rows(deployment, sides, REQUESTS, rounds, scale)


def run(deployment, case, *arguments):
    os.sched_setaffinity(0, {CLIENT_CORE})
    try:
        return case(deployment, *arguments)
    finally:
        os.sched_setaffinity(0, CORES)


CASES = [requests, handshakes, rules]
