"""Pub/Sub across regions: messages reach primaries and replicas once and in order, and those of sentinels stay at home."""

import itertools
from collections.abc import Sequence

from lib.cases import Setup
from lib.checks import expect
from lib.regions.mesh import THREE, TWO, Mesh
from lib.regions.servers import OPTIONS, confirm, send, wait_for_newest_format
from lib.regions.subscribers import Subscriber
from lib.servers import Server
from lib.topologies.regions import Regions
from lib.topologies.sentinel import WithSentinel, start_with_sentinel
from lib.topologies.site import PLAIN

MESSAGES = 1000
COMMANDS = {"PUBLISH": "SUBSCRIBE", "SPUBLISH": "SSUBSCRIBE"}
HELLO = "__sentinel__:hello"
# Each sentinel says hello every two seconds, so foreign ones would be among these.
HELLOS = 18
DOWN_AFTER_MS = 5000
# Subscribers stay until the end of a case, so each check takes a new channel.
CHANNELS = itertools.count()


def expect_delivery(setup: Setup, publisher: Server, servers: Sequence[Server], command: str) -> None:
    """Each message follows a write, which must be visible when the message arrives. The reply counts the local subscriber."""
    channel = f"channel:{next(CHANNELS)}"
    subscribers = {server: Subscriber(setup, server, channel, COMMANDS[command]) for server in servers}
    pairs = ([("SET", channel, number), (command, channel, number)] for number in range(MESSAGES))
    expect(f"the replies to {command}", set(send(publisher, itertools.chain(*pairs))[1::2]), {1})
    for server, subscriber in subscribers.items():
        expect(f"the messages of {subscriber.name}", subscriber.take(MESSAGES), list(map(str, range(MESSAGES))))
        expect(f"the write before the last message, at {server.endpoint}", int(server.call("GET", channel)), MESSAGES - 1)
    publisher.call(command, channel, "last")
    for subscriber in subscribers.values():
        expect(f"the next message of {subscriber.name}", subscriber.take(1), ["last"])


def start_with_sentinels(setup: Setup) -> dict[str, WithSentinel]:
    """The sentinels of both regions know their primary by the same name, so a foreign hello would make them join."""
    regions = {
        name: start_with_sentinel(setup.within(name), "--region", name, *OPTIONS, down_after_ms=DOWN_AFTER_MS, launches=[PLAIN] * 2) for name in TWO
    }
    for name, peer in itertools.permutations(TWO):
        for server in regions[name].servers:
            server.call("REGION", "PEER", peer, *(it.endpoint for it in regions[peer].servers))
    Regions(regions).wait_until_linked()
    wait_for_newest_format(*Regions(regions).servers)
    return regions


def expect_only_own_sentinels(setup: Setup, region: WithSentinel) -> None:
    """A hello begins with the address and the port of its sentinel."""
    for server in region.servers:
        ports = {int(hello.split(",")[1]) for hello in Subscriber(setup, server, HELLO).take(HELLOS)}
        expect(f"the sentinels that say hello at {server.endpoint}", ports, set(region.sentinel_ports()))
    expect("what is wrong with the region's sentinels", region.disorder(), "")


def run_with_sentinels(setup: Setup) -> str:
    regions = start_with_sentinels(setup)
    deployment = Regions(regions)
    for publisher, command in itertools.product(deployment.primaries(), COMMANDS):
        expect_delivery(setup, publisher, deployment.servers, command)
    regions["us"].hand_over()
    deployment.wait_until_linked()
    for publisher in deployment.primaries():
        expect_delivery(setup, publisher, deployment.servers, "PUBLISH")
    for region in regions.values():
        expect_only_own_sentinels(setup, region)
    return f"{MESSAGES:,} messages of each kind reach both primaries and their replicas, also after a failover; hellos stay at home"


def expect_not_sent(mesh: Mesh, subscriber: Subscriber) -> None:
    """A later message must be the next that the subscriber gets."""
    mesh.wait_until_linked()
    mesh.eu.call("PUBLISH", "news", "later")
    expect(f"the next message of {subscriber.name}", subscriber.take(1), ["later"])


def run_at_most_once(setup: Setup) -> str:
    """With three regions, a message that was relayed would arrive twice."""
    mesh = Mesh(setup, THREE)
    for publisher in mesh.servers.values():
        expect_delivery(setup, publisher, list(mesh.servers.values()), "PUBLISH")
    subscriber = Subscriber(setup, mesh.us, "news")
    with mesh.cut_off("us"):
        send(mesh.eu, [("PUBLISH", "news", "during the cut"), ("INCR", "writes")])
    expect_not_sent(mesh, subscriber)
    mesh.eu.set("region-pubsub", "no")
    send(mesh.eu, [("PUBLISH", "news", "at home"), ("INCR", "writes")])
    confirm(mesh.eu, 2)
    mesh.eu.set("region-pubsub", "yes")
    expect_not_sent(mesh, subscriber)
    return "once in each of three regions; not from a cut, and not with region-pubsub no"
