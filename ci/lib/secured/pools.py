"""A large pool at one address connects all at once, and must not be served at the pace of the ration for floods."""
import contextlib
import select
import selectors
import socket
import ssl

from lib.clusters.nodes import HOST, PATIENCE, expect
from lib.secured import tls
from lib.secured.stalled import client_hello, raise_file_limit

POOL, FLOOD = 1000, 3000


def advance(link, waiting, outcomes):
    try:
        link.do_handshake()
        outcomes.append(True)
    except ssl.SSLWantReadError:
        return
    except OSError:
        outcomes.append(False)
    waiting.unregister(link)


def flood(server, links):
    """Sends greetings that are never followed up. They come last, so the ration is theirs."""
    greeting, answered = client_hello(server.context), select.poll()
    for link in links:
        link.sendall(greeting)
        answered.register(link, select.POLLIN)
    return answered


def run(deployment, program, resumes):
    raise_file_limit()
    server = deployment.start(program, "tls-auth-clients no", "tcp-backlog 4096")
    context, waiting, outcomes = tls.context(tls.anonymous(deployment.identity), tls.V12), selectors.DefaultSelector(), []
    with contextlib.ExitStack() as stack:
        session = stack.enter_context(tls.Connection(server.port, context)).socket.session if resumes else None
        pool = [stack.enter_context(context.wrap_socket(socket.create_connection((HOST, server.port), PATIENCE), session=session,
            do_handshake_on_connect=False)) for _ in range(POOL)]
        others = [stack.enter_context(socket.create_connection((HOST, server.port), PATIENCE, ("127.0.0.2", 0))) for _ in range(FLOOD)]
        for link in pool:
            link.setblocking(False)
            waiting.register(link, selectors.EVENT_READ)
            advance(link, waiting, outcomes)
        answered = flood(server, others)
        while len(outcomes) < POOL and (ready := waiting.select(PATIENCE)):
            for key, _ in ready:
                advance(key.fileobj, waiting, outcomes)
        expect("completed handshakes", sum(outcomes), POOL)
        expect("whether the pool was served before the flood", len(answered.poll(0)) < FLOOD, True)
