"""The status page in Chromium, served by real nodes."""

import shlex
from collections.abc import Callable

from playwright.sync_api import expect

from lib.console.tests.deployments import OURS, Backend
from lib.console.tests.tab import Tab
from lib.discovery import NAME
from lib.monitoring.deployments import (
    MARKUP,
    Deployments,
    Failovers,
    http_options,
    instance,
    url,
)
from lib.servers import Server
from lib.topologies.site import Site

WIDE, NARROW = 1280, 360
# The parts that stick out of the window. Text that is cut off with an ellipsis does not.
TOO_WIDE = "[...document.querySelectorAll('.card, .member, nav, h1')].filter(it => it.getBoundingClientRect().right > innerWidth).length"
COLUMNS = "new Set([...document.querySelectorAll('.columns > div')].map(it => it.offsetLeft)).size"
BACKGROUND = "getComputedStyle(document.body).backgroundColor"


def test_the_status_page_while_healthy_and_through_failovers(stack, tmp_path, tab):
    deployments = Deployments(Site(shlex.quote(OURS), tmp_path, stack), [])
    page = Page(tab, deployments)
    page.healthy()
    page.markup()
    page.themes()
    failovers = Failovers(deployments)
    page.watch(failovers.of_group)
    failovers.begin()
    page.silence()
    page.running_failover(failovers)
    failovers.finish()
    page.finished_failovers(failovers)
    page.full_memory()
    page.password()
    tab.page.close()
    # Requests have failed at the node that was killed, and after the password had changed.
    tab.excuse("Failed to load resource")


def test_the_status_page_shows_other_regions(deploy: Callable[..., Backend], tab: Tab) -> None:
    it = deploy()
    us = it.start_single("--region", "us")
    eu = it.start_single("--region", "eu", "--region-peer", "us", us.endpoint, *http_options())
    tab.open(url(eu))
    tab.shows("#peers", "refused")
    tab.shows("#problems", "The link to the region us is down")
    tab.save_picture("status-regions")
    us.call("REGION", "PEER", "eu", eu.endpoint)
    tab.shows("#peers", "streaming")
    tab.shows("#verdict", "All is well")
    tab.page.close()


class Page:
    def __init__(self, tab: Tab, deployments: Deployments) -> None:
        self.tab, self.page, self.deployments = tab, tab.page, deployments

    def check(self, name: str) -> None:
        """What must hold in each state."""
        for width, columns in ((NARROW, 1), (WIDE, 2)):
            self.page.set_viewport_size({"width": width, "height": 900})
            assert self.page.evaluate(f"[{COLUMNS}, {TOO_WIDE}, document.documentElement.scrollWidth]") == [columns, 0, width], name
            self.tab.save_picture(f"{name}-{width}")
        assert self.page.evaluate(r"document.body.innerText.match(/\b(undefined|null|NaN)\b/g)") is None, name

    def shows_member(self, node: Server, role: str, state: str) -> None:
        self.tab.shows(f'.member[data-role="{role}"][data-state="{state}"] .address', node.endpoint)

    def healthy(self) -> None:
        # The number of nodes that each kind shows. The sentinels stand in both of their groups.
        kinds = list(zip(self.deployments.one_of_each_kind().items(), [1, 2, 2, 10, 6, 6, 3, 3], strict=True))
        for (kind, node), count in kinds:
            self.watch(node)
            self.tab.shows("h1", "All is well")
            expect(self.page.locator(".member.good"), kind).to_have_count(count)
            self.tab.shows(".member.self .address", f":{node.port}")
            self.check(kind)

    def markup(self) -> None:
        for node, selector in ((self.deployments.sentinels[0], ".shard h3"), (self.deployments.primary, ".member .address")):
            self.watch(node)
            self.tab.shows(selector, MARKUP)
            expect(self.page.locator("img, main b, main a")).to_have_count(0)

    def themes(self) -> None:
        backgrounds = []
        for scheme in ("dark", "light"):
            self.page.emulate_media(color_scheme=scheme)
            backgrounds.append(self.page.evaluate(BACKGROUND))
        assert len(set(backgrounds)) == 2
        assert self.page.evaluate(f"theme.click(); {BACKGROUND}") == backgrounds[0]

    def watch(self, node: Server) -> None:
        self.tab.open(url(node))
        expect(self.page.locator("main")).to_be_visible()

    def silence(self) -> None:
        """The node of the open page has been killed."""
        self.tab.shows("h1", "This node does not answer")
        self.tab.shows("#explanation", "What you see is from")
        self.check("no answer")

    def running_failover(self, failovers: Failovers) -> None:
        self.watch(failovers.heir)
        self.tab.shows("h1", "A failover is under way")
        self.shows_member(failovers.of_cluster, "primary", "down")
        self.tab.shows('[data-result="running"] .change', f"from {failovers.of_cluster.endpoint}")
        self.check("in a failover")

    def finished_failovers(self, failovers: Failovers) -> None:
        """The page of the cluster's new primary is still open, and must follow without a reload."""
        it = self.deployments
        self.shows_member(failovers.heir, "primary", "up")
        self.shows_failover("cluster", failovers.of_cluster, "Election")
        self.watch(it.sentinels[0])
        # A sentinel that was slower than the others has seen only the last stage.
        self.shows_failover("sentinel", failovers.of_sentinels, "Promotion")
        self.tab.shows('[data-result="done"] .title', NAME)
        self.watch(it.group.running()[0])
        self.shows_failover("group", failovers.of_group, "Election")
        self.tab.shows('[data-result="done"] .badge', "nothing lost")

    def shows_failover(self, kind: str, old: Server, stage: str) -> None:
        self.tab.shows('[data-result="done"] .change', f"from {old.endpoint} to 127.0.0.1:")
        self.tab.shows('[data-result="done"] .stage', stage)
        self.tab.shows('[data-result="done"] details li', "127.0.0.1:")
        self.check(f"after a failover in a {kind}")

    def full_memory(self) -> None:
        server = self.deployments.single
        server.set("maxmemory", "1")
        self.watch(server)
        self.tab.shows("h1", "Writes fail")
        self.tab.shows("#explanation", "OOM")
        self.tab.shows("main", "with the error OOM")
        server.set("maxmemory", "1gb")
        self.tab.shows("#explanation", "accepts writes")

    def password(self) -> None:
        server = self.deployments.replica
        server.set("requirepass", "first")
        self.tab.open(f"http://default:first@{instance(server)}/")
        expect(self.page.locator("main")).to_be_visible()
        server.set("requirepass", "second")
        self.tab.shows("h1", "This node asks for a password")
        server.set("requirepass", "")
