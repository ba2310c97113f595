"""Which clients wait while a model runs. The verdicts rest on the order of replies."""

from lib.cases import Setup
from lib.checks import expect
from lib.modules.embeddings.builds import model
from lib.modules.embeddings.servers import expect_error, start_embed
from lib.modules.embeddings.vectors import LONG_TEXT
from lib.resp import Connection, encode
from lib.servers import Server
from lib.waiting import wait_for

LONG_REQUEST = ["EMBED", "mini", *[LONG_TEXT] * 32]
SHORT_REQUEST = ["EMBED", "mini", "short"]
OTHER_REQUESTS = 100


def send_and_block(server: Server, request: list[str]) -> Connection:
    """Sends the request again if the queue was full."""
    before, client = server.number("blocked_clients"), server.connect(300)

    def is_blocked() -> bool:
        # A refused client counts as blocked for a moment, so its reply gets a round trip's time to arrive.
        counts = [server.number("blocked_clients") for _ in range(2)]
        if not client.has_input():
            return min(counts) > before
        expect_error(client.reply(), "TRYAGAIN")
        client.socket.sendall(encode(request))
        return False

    client.socket.sendall(encode(request))
    wait_for("EMBED blocks its client", is_blocked)
    return client


def only_callers_wait(setup: Setup) -> str:
    server = start_embed(setup, "QUEUE", 1)
    running = send_and_block(server, LONG_REQUEST)
    # The queue has room for this request only once the worker has taken the first.
    queued = send_and_block(server, SHORT_REQUEST)
    expect_error(server.connect().pipeline([SHORT_REQUEST])[0], "TRYAGAIN")
    for count in range(1, OTHER_REQUESTS + 1):
        expect("INCR", server.call("INCR", "other"), count)
    expect("EMBED has replied before the later requests", running.has_input() or queued.has_input(), False)
    running.close()
    expect("the vector after a client has left", queued.reply(), server.call(*SHORT_REQUEST))
    return f"{OTHER_REQUESTS} later writes were answered first, a full queue refuses, and a client may leave"


def threads_and_models(setup: Setup) -> str:
    server = start_embed(setup, "MODEL", "plain", model(), "THREADS", 2)
    # tokenizer.json cuts at 128 tokens, of which it adds two itself.
    cut = server.call("EMBED", "mini", "word " * 126)
    expect("a text that tokenizer.json cuts", server.call("EMBED", "plain", "word " * 126 + "volcano"), cut)
    running = send_and_block(server, LONG_REQUEST)
    expect("a pipeline", server.connect().pipeline([SHORT_REQUEST, ["PING"]]), [server.call(*SHORT_REQUEST), "PONG"])
    expect("the long request has replied before the short ones", running.has_input(), False)
    server.shut_down()
    return "each model has its length, a second thread overtakes the first, and the server stops during a request"
