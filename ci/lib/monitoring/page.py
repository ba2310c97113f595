"""The status page in Chromium, served by real nodes."""

from pathlib import Path

from lib.failovers.group import NAME
from lib.monitoring.browser import Browser
from lib.monitoring.deployments import (
    MARKUP,
    Deployments,
    Failovers,
    address,
    alive,
    instance,
    url,
)
from lib.servers import Server
from lib.waiting import Failed

WIDE, NARROW = 1280, 360
# The parts that stick out of the window. Text that is cut off with an ellipsis does not.
TOO_WIDE = "[...document.querySelectorAll('.card, .member, nav, h1')].filter(it => it.getBoundingClientRect().right > innerWidth).length"
COLUMNS = "new Set([...document.querySelectorAll('.columns > div')].map(it => it.offsetLeft)).size"
BACKGROUND = "getComputedStyle(document.body).backgroundColor"


def expect(what: str, seen: object, expected: object) -> None:
    if seen != expected:
        raise Failed(f"{what}: expected {expected!r}, seen {seen!r}")


class Page:
    """Saves a picture of each state that it checks, if `pictures` names a folder."""

    def __init__(self, browser: Browser, deployments: Deployments, pictures: Path | None) -> None:
        self.browser, self.deployments, self.pictures = browser, deployments, pictures
        browser.resize(WIDE)

    def check(self, name: str) -> None:
        """What must hold in each state."""
        browser = self.browser
        for width, columns in ((NARROW, 1), (WIDE, 2)):
            browser.resize(width)
            layout = browser.evaluate(f"[{COLUMNS}, {TOO_WIDE}, document.documentElement.scrollWidth]")
            expect(f"{name}: columns, parts that are too wide, and width", layout, [columns, 0, width])
            if self.pictures:
                browser.save_picture(self.pictures / f"{name.replace(' ', '-')}-{width}.png")
        expect(f"{name}: values that are missing", browser.evaluate(r"document.body.innerText.match(/\b(undefined|null|NaN)\b/g)"), None)
        expect(f"{name}: errors", browser.errors, [])

    def shows_member(self, node: Server, role: str, state: str) -> None:
        self.browser.wait_for_text(f'.member[data-role="{role}"][data-state="{state}"] .address', address(node))

    def healthy(self, is_quick: bool) -> None:
        # The number of nodes that each kind shows. The sentinels stand in both of their groups.
        kinds = list(zip(self.deployments.one_of_each_kind().items(), [1, 2, 2, 10, 6, 6, 3, 3], strict=True))
        # A primary, a primary of a cluster and a follower. The other checks open the pages of sentinels and replicas.
        for (kind, node), count in kinds[1::3] if is_quick else kinds:
            self.browser.open(url(node))
            self.browser.wait_for_text("h1", "All is well")
            self.browser.wait_for(f"{kind} shows {count} nodes that are up", f"document.querySelectorAll('.member.good').length === {count}")
            self.browser.wait_for_text(".member.self .address", f":{node.port}")
            self.check(kind)

    def markup(self) -> None:
        for node, selector in ((self.deployments.sentinels[0], ".shard h3"), (self.deployments.primary, ".member .address")):
            self.browser.open(url(node))
            self.browser.wait_for_text(selector, MARKUP)
            expect("elements that a name has made", self.browser.texts("img, main b, main a"), [])
            expect("errors", self.browser.errors, [])

    def themes(self) -> None:
        backgrounds = []
        for scheme in ("dark", "light"):
            self.browser.prefer(scheme)
            backgrounds.append(self.browser.evaluate(BACKGROUND))
        expect("backgrounds of dark and light", len(set(backgrounds)), 2)
        expect("the background after a click", self.browser.evaluate(f"theme.click(); {BACKGROUND}"), backgrounds[0])

    def watch(self, node: Server) -> None:
        self.browser.open(url(node))

    def silence(self) -> None:
        """The node of the open page has been killed."""
        self.browser.wait_for_text("h1", "This node does not answer")
        self.browser.wait_for_text("#explanation", "What you see is from")
        self.check("no answer")

    def running_failover(self, failovers: Failovers) -> None:
        self.watch(failovers.heir)
        self.browser.wait_for_text("h1", "A failover is under way")
        self.shows_member(failovers.of_cluster, "primary", "down")
        self.browser.wait_for_text('[data-result="running"] .change', f"from {address(failovers.of_cluster)}")
        self.check("in a failover")

    def finished_failovers(self, failovers: Failovers) -> None:
        """The page of the cluster's new primary is still open, and must follow without a reload."""
        it = self.deployments
        self.shows_member(failovers.heir, "primary", "up")
        self.shows_failover("cluster", failovers.of_cluster, "Election")
        self.watch(it.sentinels[0])
        # A sentinel that was slower than the others has seen only the last stage.
        self.shows_failover("sentinel", failovers.of_sentinels, "Promotion")
        self.browser.wait_for_text('[data-result="done"] .title', NAME)
        self.watch(alive(it.group.members)[0])
        self.shows_failover("group", failovers.of_group, "Election")
        self.browser.wait_for_text('[data-result="done"] .badge', "nothing lost")

    def shows_failover(self, kind: str, old: Server, stage: str) -> None:
        self.browser.wait_for_text('[data-result="done"] .change', f"from {address(old)} to 127.0.0.1:")
        self.browser.wait_for_text('[data-result="done"] .stage', stage)
        self.browser.wait_for_text('[data-result="done"] details li', "127.0.0.1:")
        self.check(f"after a failover in a {kind}")

    def full_memory(self) -> None:
        server = self.deployments.single
        server.set("maxmemory", "1")
        self.watch(server)
        self.browser.wait_for_text("h1", "Writes fail")
        self.browser.wait_for_text("#explanation", "OOM")
        self.browser.wait_for_text("main", "with the error OOM")
        server.set("maxmemory", "1gb")
        self.browser.wait_for_text("#explanation", "accepts writes")

    def password(self) -> None:
        server = self.deployments.replica
        server.set("requirepass", "first")
        self.browser.open(f"http://default:first@{instance(server)}/")
        server.set("requirepass", "second")
        self.browser.wait_for_text("h1", "This node asks for a password")
        server.set("requirepass", "")
