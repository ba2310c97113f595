"""A plugin of pytest that points a client's own suite at the server on SEARCH_PORT.

The suite of redisvl would start a container and download models. Both are replaced here.
"""

import errno
import os
import sys
import time
from collections.abc import Callable, Sequence
from types import SimpleNamespace
from typing import Any

import numpy
import pytest
from embedding import embed

HOST, PORT = "127.0.0.1", int(os.environ["SEARCH_PORT"])
# Those of the models that the suite asks for.
DIMENSIONS = 768


class RunningServer:
    """Takes the place of `DockerCompose`."""

    def __init__(self, **_: object) -> None: ...

    def start(self) -> None: ...

    def stop(self) -> None: ...

    def get_service_host_and_port(self, *_: object) -> tuple[str, int]:
        return HOST, PORT


class WordModel:
    """Takes the place of `SentenceTransformer`."""

    def __init__(self, _model: str, **_: object) -> None: ...

    def encode(self, texts: Sequence[str], **_: object) -> numpy.ndarray:
        return numpy.array([embed(text, DIMENSIONS) for text in texts], numpy.float32)


def refuse_other_addresses(event: str, arguments: tuple[Any, ...]) -> None:
    """Some tests use fixed addresses such as localhost:6379, where a server with real data may listen."""
    if event in ("socket.connect", "socket.getaddrinfo"):
        address = arguments[1] if event == "socket.connect" else arguments
        if address[:2] != (HOST, PORT):
            raise ConnectionRefusedError(errno.ECONNREFUSED, f"{address[:2]} is not the server under test")


@pytest.fixture(autouse=True)
def measurable_indexing_time(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """A migration of redisvl rounds the time until FT.INFO answers to milliseconds, and its tests fail if that gives 0."""
    if "migration" not in request.node.nodeid or "redisvl.index" not in sys.modules:
        return
    for kind in (sys.modules["redisvl.index"].SearchIndex, sys.modules["redisvl.index"].AsyncSearchIndex):

        def late_info(*arguments: object, info: Callable[..., object] = kind.info, **options: object) -> object:
            time.sleep(0.002)
            return info(*arguments, **options)

        monkeypatch.setattr(kind, "info", late_info)


sys.addaudithook(refuse_other_addresses)
sys.modules["testcontainers.compose"] = SimpleNamespace(DockerCompose=RunningServer)
sys.modules["sentence_transformers"] = SimpleNamespace(SentenceTransformer=WordModel)
os.environ["REDIS_URL"] = f"redis://{HOST}:{PORT}"
os.environ["REDIS_OM_URL"] = f"redis://{HOST}:{PORT}?decode_responses=True"
