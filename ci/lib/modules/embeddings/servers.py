"""Servers with a module, and comparisons of their replies."""

import shlex
import tempfile

from lib.group_operations.group import Setup
from lib.modules.embeddings.builds import library, model
from lib.resp import Refused
from lib.servers import Server
from lib.waiting import Failed


def start(setup: Setup, *options: object) -> Server:
    server = Server("the server", shlex.quote(setup.ours), tempfile.mkdtemp(dir=setup.home), *map(str, options))
    setup.stack.callback(server.kill)
    return server


def start_embed(setup: Setup, *arguments: object) -> Server:
    """The server has the model `mini`, as in the manual."""
    return start(setup, "--loadmodule", library("embed"), "MODEL", "mini", model(), "TOKENS", 256, *arguments)


def expect(what: str, seen: object, expected: object) -> None:
    if seen != expected:
        raise Failed(f"{what}: {seen!r:.300} instead of {expected!r:.300}")


def expect_error(reply: object, part: str) -> None:
    if not (isinstance(reply, Refused) and part in str(reply)):
        raise Failed(f"{reply!r:.300} is no error with {part!r}")
