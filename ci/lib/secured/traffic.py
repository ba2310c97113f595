"""Traffic that could leave bytes behind in the buffers of a TLS connection."""
import itertools, random, signal, socket

from lib import resp
from lib.clusters.nodes import expect, wait_for
from lib.secured import tls

# The most plaintext in a TLS record.
RECORD = 16384


def noise(size):
    return random.Random(size).randbytes(size)


def send(link, *requests):
    link.socket.sendall(b"".join(map(resp.encode, requests)))


def large_value(deployment, program):
    server, value = deployment.start(program), noise(50_000_000)
    server.call("SET", "large", value)
    expect("whether the value is intact", server.call("GET", "large") == value, True)


def record_boundaries(deployment, program):
    """Requests and replies that end just before, at and just after the end of a record."""
    server = deployment.start(program)
    for size in (records * RECORD - less for records in (1, 2, 4, 8) for less in range(32)):
        expect(f"ECHO of {size} bytes", server.call("ECHO", noise(size)), noise(size))


def one_byte_records(deployment, program):
    with deployment.start(program).connect() as link:
        for byte in resp.encode(["ECHO", noise(3000)]):
            link.socket.sendall(bytes([byte]))
        expect("the reply", link.reply(), noise(3000))


def long_pipeline(deployment, program):
    with deployment.start(program).connect() as link:
        expect("the replies", link.pipeline([["INCR", "count"]] * 100_000), list(range(1, 100_001)))


def pipelines_take_turns(deployment, program):
    """Each request has a record of its own, so a full read holds far less plaintext than one without TLS."""
    server, count = deployment.start(program), 4000
    with server.connect() as first, server.connect() as second:
        links = {"first": first, "other": second}
        for link in links.values():
            link.call("PING")
        server.process.send_signal(signal.SIGSTOP)
        for name, link in links.items():
            for _ in range(count):
                send(link, ["RPUSH", "order", name])
        server.process.send_signal(signal.SIGCONT)
        for link, _ in itertools.product(links.values(), range(count)):
            link.reply()
    _, first_turn = next(itertools.groupby(server.call("LRANGE", "order", 0, -1)))
    length = len(list(first_turn))
    expect(f"whether the first turn of {length} requests is short", length < count // 4, True)


def slow_reader(deployment, program):
    """The replies exceed the sockets' buffers. Another client is served meanwhile, and QUIT cuts nothing off."""
    server, value = deployment.start(program), noise(100_000)
    server.call("SET", "key", value)
    with server.connect() as link:
        link.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        send(link, *[["GET", "key"]] * 200, ["QUIT"])
        for number in range(200):
            server.call("PING")
            expect(f"reply {number}", link.reply(), value)
        expect("the rest", link.file.read(), b"+OK\r\n")


def blocked_clients(deployment, program):
    server, value = deployment.start(program), noise(300_000)
    with server.connect() as link:
        with server.connect() as leaving:
            send(leaving, ["BLPOP", "queue", 0])
            send(link, ["BLPOP", "queue", 0], ["ECHO", noise(2 * RECORD)], ["BLPOP", "queue", 0.01])
            wait_for("both are blocked", lambda: server.number("blocked_clients") == 2)
        wait_for("the closed connection is noticed", lambda: server.number("blocked_clients") == 1)
        server.call("RPUSH", "queue", value)
        expect("the replies", [link.reply() for _ in range(3)], [[b"queue", value], noise(2 * RECORD), None])


def pubsub(deployment, program):
    server, messages = deployment.start(program), [noise(size) for size in (5, RECORD, 600_000, 1)] * 10
    with server.connect() as prompt, server.connect() as late:
        prompt.call("SUBSCRIBE", "news")
        late.call("PSUBSCRIBE", "n*")
        for message in messages:
            expect("receivers", server.call("PUBLISH", "news", message), 2)
            expect("the message", prompt.reply()[-1], message)
        expect("the messages read late", [late.reply()[-1] for _ in messages], messages)


def close_notify(deployment, program):
    """Requests are executed even if the end of the TLS stream follows at once."""
    server = deployment.start(program)
    with server.connect() as link:
        link.call("PING")
        send(link, ["CLIENT", "REPLY", "OFF"], ["SET", "last", 1])
        with tls.tolerating_refusal():
            link.socket.unwrap()
    wait_for("the write is done and the client gone", lambda: server.call("EXISTS", "last") and server.number("connected_clients") == 1)


CASES = [
    large_value, record_boundaries, one_byte_records, long_pipeline, pipelines_take_turns, slow_reader, blocked_clients, pubsub,
    close_notify,
]
