"""The fixtures. All that a test starts ends with it."""

import shutil
from contextlib import ExitStack

import pytest
from playwright.sync_api import expect, sync_playwright

from lib import waiting
from lib.console.tests.deployments import TIMEOUT_S, Backend, Console
from lib.console.tests.tab import WIDE, Tab

waiting.PATIENCE = TIMEOUT_S
expect.set_options(timeout=TIMEOUT_S * 1000)


@pytest.fixture(scope="session")
def browser():
    program = shutil.which("chromium")
    assert program, "Chromium is missing. `ci/install monitoring` installs it."
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=["--disable-gpu", "--disable-quic", "--no-proxy-server"])


@pytest.fixture
def stack():
    with ExitStack() as it:
        yield it


@pytest.fixture
def deploy(stack, tmp_path):
    return lambda kind="single", program="ours", *options: Backend(stack, tmp_path, kind, program, options)


@pytest.fixture
def server(deploy):
    return deploy().first


@pytest.fixture
def start_console(stack, tmp_path):
    return lambda target, *options: Console(stack, tmp_path, target.port, options)


@pytest.fixture
def tab(browser, stack):
    """It depends on `stack`, so that it closes before the servers end."""
    with browser.new_context(viewport={"width": WIDE, "height": 860}, reduced_motion="reduce") as context:
        context.set_default_timeout(TIMEOUT_S * 1000)
        it = Tab(context)
        yield it
        assert it.errors == []


@pytest.fixture
def visit(tab, start_console):
    """Starts a console, and opens one of its pages."""

    def start(target, page, *options):
        console = start_console(target, *options)
        tab.open(console.link).go(page)
        return console

    return start
