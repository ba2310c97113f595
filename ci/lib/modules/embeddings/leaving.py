"""What becomes of the requests of clients that have left. The verdict rests on the order of replies."""

from lib.cases import Setup
from lib.checks import expect
from lib.modules.embeddings.servers import start_embed
from lib.modules.embeddings.serving import LONG_REQUEST, SHORT_REQUEST, send_and_block
from lib.modules.embeddings.vectors import LONG_TEXT

LONGER_REQUEST = ["EMBED", "mini", *[LONG_TEXT] * 64]


def dropped_requests(setup: Setup) -> str:
    """If the second thread went on with either longer request, the short one would have to wait for the first thread."""
    server = start_embed(setup, "THREADS", 2)
    staying = send_and_block(server, LONG_REQUEST)
    running, queued = send_and_block(server, LONGER_REQUEST), send_and_block(server, LONGER_REQUEST)
    queued.close()
    running.close()
    expect("the vectors of a short request", len(server.call(*SHORT_REQUEST)), 1)
    expect("the long request has replied before the short one", staying.has_input(), False)
    expect("the vectors of the long request", len(staying.reply()), len(LONG_REQUEST) - 2)
    return "a running and a queued request are dropped when their clients leave"
