"""The pytest plug-in: the fixture `seawall`, and the marker of the same name. It loads the fixture `seawall_server` too."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from . import Deployment, SeawallError, VerdictError

pytest_plugins = [f"{__package__}._server_plugin"]


@dataclass
class _Run:
    # Tears down the fixture, and before it those that depend on it.
    tear_down: Callable[[], None]
    has_test_passed: bool = False


_runs: dict[pytest.Item, _Run] = {}


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "seawall(**options): options of seawall-sim for the fixture, such as topology='cluster'")


@pytest.fixture
def seawall(request: pytest.FixtureRequest) -> Iterator[Deployment]:
    """A new simulated deployment. Findings in its traffic make the test fail."""
    run = _runs[request.node]
    deployment = _start(_options_of(request.node))
    yield deployment
    try:
        print(deployment.finish())
    except (SeawallError, VerdictError) as error:
        if run.has_test_passed:
            raise pytest.fail.Exception(str(error), pytrace=False) from None
        # pytest shows this beside the test's own failure.
        print(error)


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(fixturedef: pytest.FixtureDef[object], request: Any) -> None:
    if getattr(fixturedef.func, "__module__", None) == __name__:
        _runs[request.node] = _Run(lambda: fixturedef.finish(request))
        request.addfinalizer(lambda: _runs.pop(request.node))


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Runs after a test that has raised nothing. At the usual time of teardown, pytest would have counted it as passed."""
    if run := _runs.get(item):
        run.has_test_passed = True
        run.tear_down()


def _options_of(item: pytest.Item) -> dict[str, object]:
    """A test's options override those of its class and its module."""
    options: dict[str, object] = {}
    for marker in item.iter_markers("seawall"):
        if marker.args:
            pytest.fail("the marker seawall takes only keywords, such as topology='cluster'", pytrace=False)
        options = {**marker.kwargs, **options}
    return options


def _start(options: dict[str, object]) -> Deployment:
    try:
        deployment = Deployment(**options)
    except SeawallError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    present = deployment.env["SEAWALL_TOPOLOGY"]
    if deployment.is_attached and options.get("topology") not in (None, present):
        pytest.skip(f"it needs the topology {options['topology']}, and `seawall-sim test` runs {present}")
    return deployment
