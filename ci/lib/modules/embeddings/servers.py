"""Servers with a module, and comparisons of their replies."""

import tempfile

from lib.cases import Setup
from lib.modules.embeddings.builds import library, model
from lib.resp import Refused
from lib.servers import Server
from lib.waiting import Failed


def start(setup: Setup, *options: object) -> Server:
    return setup.within(tempfile.mkdtemp(dir=setup.home)).start("server", *map(str, options))


def start_embed(setup: Setup, *arguments: object) -> Server:
    """The server has the model `mini`, as in the manual."""
    return start(setup, "--loadmodule", library("embed"), "MODEL", "mini", model(), "TOKENS", 256, *arguments)


def expect_error(reply: object, part: str) -> None:
    if not (isinstance(reply, Refused) and part in str(reply)):
        raise Failed(f"{reply!r:.300} is no error with {part!r}")
