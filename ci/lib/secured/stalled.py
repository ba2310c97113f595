"""Connections that never finish their handshake, while one client works and new ones connect. Times are only reported."""
import concurrent.futures, contextlib, pathlib, re, resource, select, socket, ssl, statistics, struct, threading, time

from lib.clusters.nodes import HOST, PATIENCE
from lib.waiting import Failed

# As many as the default of maxclients.
COUNT = 10_000
# A new client connects after each batch. That also keeps the listen queue from overflowing.
BATCH = 100


def raise_file_limit():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < COUNT + 1000:
        raise Failed(f"the limit of {hard} open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def client_hello(context):
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), output).do_handshake()
    return output.read()


def stall(server, greeting):
    """The connection is reset when it is closed, so that its port is free at once."""
    link = socket.create_connection((HOST, server.port), PATIENCE)
    link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    link.sendall(greeting)
    return link


def count_open(links):
    poll = select.poll()
    for link in links:
        poll.register(link, select.POLLRDHUP)
    return len(links) - len(poll.poll(0))


def rss_megabytes(server):
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) // 1024


def milliseconds(function, *arguments):
    start = time.monotonic()
    function(*arguments)
    return (time.monotonic() - start) * 1000


def visit(server):
    with server.connect() as link:
        link.call("PING")


def work(server, stop):
    times = []
    while not stop.wait(0.002):
        times.append(milliseconds(server.call, "INCR", "count"))
    return times


def spread(times):
    return f"median {statistics.median(times):.2f} ms, p99 {sorted(times)[len(times) * 99 // 100]:.1f} ms, max {max(times):.1f} ms"


def run(deployment, program, hello):
    raise_file_limit()
    server = deployment.start(program, identity=deployment.pki.issue(kind="rsa2048"))
    greeting, before = client_hello(server.context) if hello else b"", rss_megabytes(server)
    links, during, stop = [], [], threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as stack:
        stack.callback(stop.set)
        worker = pool.submit(work, server, stop)
        while len(links) < COUNT:
            links += [stack.enter_context(stall(server, greeting)) for _ in range(BATCH)]
            during.append(milliseconds(visit, server))
        after = [milliseconds(visit, server) for _ in range(100)]
        state = f"{count_open(links)} of {COUNT} still open, RSS from {before} to {rss_megabytes(server)} MB"
    visit(server)
    return "\n    ".join([state, f"requests of a connected client: {spread(worker.result())}",
        f"a new client behind {BATCH} arrivals: {spread(during)}", f"a new client after all arrivals: {spread(after)}"])
