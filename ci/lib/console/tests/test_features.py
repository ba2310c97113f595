"""Regions, triggers, shared users and the audit log."""

from collections.abc import Callable

from playwright.sync_api import expect

from lib.console.tests.deployments import Backend, Console
from lib.console.tests.tab import Tab
from lib.servers import Server, all_up

LIBRARY = """#!lua name=orders
redis.register_trigger{name='outbox', event='__keyspace@0__:*', callback=function(key) if key == 'bad' then error('<b>no</b>') end end}"""


def test_the_overview_shows_the_features_in_use(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab) -> None:
    it = deploy()
    primary = it.start_single("--acl-shared", "yes", "--audit-log", "audit.jsonl")
    primary.call("FUNCTION", "LOAD", LIBRARY)
    primary.call("MSET", "good", 1, "bad", 1)
    primary.call("ACL", "SETUSER", "app", "on", ">secret")
    visit(primary, "Overview")
    expect(tab.page.locator(".feature tr:has-text('outbox') td")).to_contain_text(["outbox", "orders", "__keyspace@0__:*", "2", "1", "<b>no</b>"])
    tab.shows(".feature", "All servers agree on the 1 shared user", "is written")
    it.first.call("REPLICAOF", "127.0.0.1", primary.port)
    all_up(it.first)
    tab.shows(".feature", "Only 1 of 2 servers")
    tab.shows(".feature tr:has-text('is off')", it.first.endpoint)
    tab.check_layout("features")


def test_the_overview_has_no_feature_that_is_off(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    visit(server, "Overview")
    tab.shows(".doctor", "Examined at")
    expect(tab.page.locator(".feature")).to_have_count(0)


def test_the_overview_follows_the_link_to_another_region(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab) -> None:
    it = deploy()
    us = it.start_single("--region", "us")
    eu = it.start_single("--region", "eu", "--region-peer", "us", us.endpoint)
    visit(eu, "Overview")
    tab.shows(".headline", "The link to the region us is refused")
    tab.check_layout("regions")
    us.call("REGION", "PEER", "eu", eu.endpoint)
    tab.shows(".regions", "Region eu", "streaming")
    tab.shows(".headline", "The server is up")


def test_the_overview_names_a_member_that_is_not_listed(deploy: Callable[..., Backend], visit: Callable[..., Console], tab: Tab) -> None:
    it = deploy()
    us = it.start_single("--region", "us")
    eu = it.start_single("--region", "eu", "--region-peer", "us", us.endpoint)
    us.call("REGION", "PEER", "eu", eu.endpoint)
    visit(eu, "Overview")
    tab.shows(".regions", "streaming")
    eu.call("CONFIG", "SET", "region-peer", "")
    tab.shows(".headline", "The region us is a member, but is not listed here")
    tab.shows(".regions", "unlinked")
    tab.check_layout("regions-unlinked")


def test_acl_sync_needs_a_confirmation_and_leaves_no_arguments(server: Server, visit: Callable[..., Console], tab: Tab) -> None:
    visit(server, "Prompt", "--allow-writes")
    tab.enter("Command", "acl SYNC MERGE 'shared-user:1-1 app on #abc'")
    expect(tab.dialog).to_contain_text("ACL SYNC")
    tab.page.keyboard.press("Escape")
    line = tab.page.get_by_label("Command", exact=True)
    line.press("ArrowUp")
    expect(line).to_have_value("acl SYNC")
    expect(tab.page.locator(".typed")).to_have_text("acl SYNC")
