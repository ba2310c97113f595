"""The fixtures `seawall_server` and `seawall_session_server`, with their marker and options."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple, get_args

import pytest

from ._errors import SeawallError
from ._server import Server, Topology, config_lines


class Options(NamedTuple):
    topology: Topology
    config: tuple[str, ...]


class Marked(NamedTuple):
    """What the markers of a test ask for."""

    topology: Topology | None
    config: tuple[str, ...]


class Servers:
    """The servers of this worker, one for each set of options. Each starts when it is first needed."""

    def __init__(self, suite_options: Options) -> None:
        self.suite_options = suite_options
        self._running: dict[Options, Server] = {}

    def get(self, options: Options) -> Server:
        if options not in self._running:
            self._running[options] = Server(*options)
        return self._running[options]

    def get_empty(self, options: Options) -> Server:
        server = self.get(options)
        try:
            server.reset()
        except SeawallError:
            # The next test gets a new one, so that one broken server does not fail the rest of the suite.
            self._running.pop(options).stop()
            raise
        return server

    def stop(self) -> None:
        while self._running:
            self._running.popitem()[1].stop()


SERVERS = pytest.StashKey[Servers]()
PLACEHOLDER = r"\{(\w+)\}"


def pytest_addoption(parser: pytest.Parser) -> None:
    topology_help = "the topology of the fixture seawall_server: single (default), sentinel, cluster or group"
    parser.getgroup("seawall").addoption("--seawall-topology", choices=get_args(Topology), help=topology_help)
    parser.addini("seawall_topology", topology_help, default="single")
    parser.addini("seawall_config", "lines of redis.conf for the fixture seawall_server", type="linelist")
    parser.addini("seawall_env", "variables that lead to that server before any import: NAME, or NAME={url}/1", type="args")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "seawall_server(topology, config): another topology or further lines of redis.conf for this fixture")


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Runs before any conftest.py is imported, and before pytest-django imports the settings."""
    if not (entries := early_config.getini("seawall_env")):
        return
    servers, patch = servers_of(early_config), pytest.MonkeyPatch()
    early_config.add_cleanup(patch.undo)
    try:
        server = servers.get(servers.suite_options)
    except SeawallError as error:
        raise pytest.UsageError(str(error)) from None
    for entry in entries:
        patch.setenv(*variable_of(entry, server))


@pytest.fixture
def seawall_server(request: pytest.FixtureRequest) -> Iterator[Server]:
    """An empty real server. `url` leads to it, and `advance` moves its clock."""
    servers = servers_of(request.config)
    with failing_plainly():
        suite, marked = servers.suite_options, marked_options(request.node)
        options = Options(marked.topology or suite.topology, suite.config + marked.config)
        skip_if_unavailable(servers.get(options), marked)
        if options != suite and request.config.getini("seawall_env"):
            # The application's own clients still lead to the server of the suite.
            servers.get_empty(suite)
        server = servers.get_empty(options)
    yield server
    server.release()


@pytest.fixture(scope="session")
def seawall_session_server(pytestconfig: pytest.Config) -> Server:
    """The server that `seawall_server` gives to tests without a marker. Only that fixture empties it."""
    servers = servers_of(pytestconfig)
    with failing_plainly():
        return servers.get(servers.suite_options)


def servers_of(config: pytest.Config) -> Servers:
    if SERVERS not in config.stash:
        topology = getattr(config.known_args_namespace, "seawall_topology", None) or config.getini("seawall_topology")
        config.stash[SERVERS] = Servers(Options(topology, config_lines(config.getini("seawall_config"))))
        config.add_cleanup(config.stash[SERVERS].stop)
    return config.stash[SERVERS]


def variable_of(entry: str, server: Server) -> tuple[str, str]:
    """A name alone gets the server's variable of that name, or else the URL."""
    name, has_value, value = entry.partition("=")
    if not has_value:
        return name, server.env.get(name, server.url)
    fields = {"url": server.url, "host": server.host, "port": str(server.port)}
    if unknown := set(re.findall(PLACEHOLDER, value)) - fields.keys():
        raise pytest.UsageError(f"seawall_env knows {{url}}, {{host}} and {{port}}, but not {{{unknown.pop()}}}")
    return name, re.sub(PLACEHOLDER, lambda found: fields[found[1]], value)


def marked_options(item: pytest.Item) -> Marked:
    """A test's options override those of its class and its module."""
    options: dict[str, Any] = {}
    if item.get_closest_marker("seawall") and "seawall" not in getattr(item, "fixturenames", ()):
        pytest.fail("the marker seawall is for the fixture of that name. Use the marker seawall_server", pytrace=False)
    for marker in item.iter_markers("seawall_server"):
        if marker.args or marker.kwargs.keys() - Options._fields:
            pytest.fail("the marker seawall_server takes only the keywords topology and config", pytrace=False)
        options = {**marker.kwargs, **options}
    return Marked(options.get("topology"), config_lines(options.get("config", ())))


def skip_if_unavailable(server: Server, marked: Marked) -> None:
    present = server.env["SEAWALL_TOPOLOGY"]
    if server.is_attached and marked.topology not in (None, present):
        pytest.skip(f"it needs the topology {marked.topology}, and `seawall-sim test` runs {present}")
    if server.is_attached and marked.config:
        pytest.skip("it needs a configuration of its own, and under `seawall-sim test` all tests share one")


@contextmanager
def failing_plainly() -> Iterator[None]:
    """A traceback through this plug-in would only hide the reason."""
    try:
        yield
    except SeawallError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
