"""Three members of etcd with default settings, under load over gRPC."""

import os
import random
import shlex
import socket
import subprocess
from collections.abc import Iterable
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from typing import Any

from lib.group_costs.load import CLIENTS, KEYS, VALUE, Cost, measure
from lib.group_costs.rpc import Channel, call_all, decode, field
from lib.ports import free_port
from lib.servers import Server
from lib.topologies.site import Site
from lib.waiting import Failed, wait_for, wait_for_value

# The methods and the numbers of their fields are from etcd's api/etcdserverpb/rpc.proto.
PUT = "/etcdserverpb.KV/Put"
RANGE = "/etcdserverpb.KV/Range"
STATUS = "/etcdserverpb.Maintenance/Status"
PUTS = [field(1, key) + field(2, VALUE) for key in KEYS]
# A range is linearizable unless it asks for less.
RANGES = [field(1, key) for key in KEYS]


@dataclass(frozen=True)
class Status:
    is_leader: bool
    # Each write adds 1.
    revision: int


def url(port: int) -> str:
    return f"http://127.0.0.1:{port}"


class EtcdProcess(Server):
    def words(self) -> list[str]:
        clients = ["--listen-client-urls", url(self.port), "--advertise-client-urls", url(self.port)]
        return [*self.command, "--name", self.name, "--data-dir", self.home, *clients, *self.options]

    def process_options(self) -> dict[str, Any]:
        """Leaves out the variables from which etcd would take settings."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        return super().process_options() | {"env": environment}

    def serves(self) -> bool:
        """Only that it listens. It answers when a second member runs."""
        self.expect_alive()
        socket.create_connection((self.machine.address, self.port)).close()
        return True

    def status(self) -> Status:
        with closing(Channel(self.port, STATUS)) as channel:
            (reply,) = call_all([channel], [b""])
        numbers, strings = decode(reply)
        header, _ = decode(strings[1])
        return Status(is_leader=numbers.get(4) == header[2], revision=header[3])


def start_members(site: Site) -> list[EtcdProcess]:
    peers = {f"etcd-{number}": url(free_port()) for number in (1, 2, 3)}
    cluster = ",".join(f"{name}={peer}" for name, peer in peers.items())
    members = []
    for name, peer in peers.items():
        options = ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster]
        (site.home / name).mkdir(mode=0o700)
        members.append(site.start_as(EtcdProcess, name, *options))
    return members


class Etcd:
    def __init__(self, site: Site, program: str, connections: int) -> None:
        version = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
        self.title = version.partition("\n")[0].replace(" Version:", "")
        self.connections = connections
        self.members = start_members(replace(site, command=shlex.quote(program)))
        self.send(self.leader(), PUT, PUTS)

    def leader(self) -> EtcdProcess:
        """The load goes there, so that no member has to pass it on."""
        return wait_for_value("etcd has a leader", lambda: next((it for it in self.members if it.status().is_leader), None))

    def write(self, count: int) -> Cost:
        leader, requests = self.leader(), random.choices(PUTS, k=count)
        goal = leader.status().revision + count

        def arrived() -> bool | str:
            missing = [goal - member.status().revision for member in self.members]
            return not any(missing) or f"missing: {missing}"

        def catch_up() -> None:
            wait_for("etcd: all members have applied the writes", arrived, pause=0.05)

        return measure(self.members, count, lambda: self.send(leader, PUT, requests), catch_up)

    def read(self, count: int) -> Cost:
        leader, requests = self.leader(), random.choices(RANGES, k=count)
        return measure(self.members, count, lambda: self.send(leader, RANGE, requests, expected=VALUE), lambda: None)

    def send(self, member: EtcdProcess, method: str, requests: Iterable[bytes], expected: bytes = b"") -> None:
        with ExitStack() as stack:
            channels = [stack.enter_context(closing(Channel(member.port, method))) for _ in range(self.connections)]
            for reply in call_all([channels[client % len(channels)] for client in range(CLIENTS)], requests):
                if expected not in reply:
                    raise Failed(f"a reply of etcd lacks the value: {reply!r}")
