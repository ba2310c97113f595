"""The first code block of the manual's page, as the whole configuration of three machines."""

import ipaddress
import re
import shlex
from contextlib import closing
from pathlib import Path
from typing import Any

from lib.cases import Setup
from lib.checks import expect
from lib.commands import run
from lib.namespaces import Sandbox, add_bridge
from lib.resp import Connection, Refused
from lib.servers import Machine
from lib.topologies.group import SENTINEL_OFFSET, Group, Member
from lib.topologies.site import Launch
from lib.waiting import Failed, wait_for

WRITES = 100


class Example:
    def __init__(self, page: Path) -> None:
        block = re.search(r"^```.*?\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL)
        self.text = block[1] if block else ""
        try:
            lines = {words[0]: words[1:] for line in self.text.splitlines() if (words := shlex.split(line, comments=True))}
            self.name, *self.hosts = lines["group"]
            self.network = ipaddress.IPv4Network(f"{self.hosts[0]}/24", strict=False)
            self.port, self.auth = int(lines.get("port", ["6379"])[0]), lines.get("requirepass", [])
        except (LookupError, ValueError):
            raise Failed(f"the first code block of {page} is no configuration of a group with IPv4 addresses") from None

    def call(self, sentinel_host: str, *words: object) -> Any:
        """Sends a request as a client on a fourth machine does: to the server that a sentinel port names."""
        with closing(Connection(self.port + SENTINEL_OFFSET, host=sentinel_host)) as sentinel:
            named = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self.name)
        if not named:
            raise Refused(f"{sentinel_host} names no primary")
        with closing(Connection(int(named[1]), auth=self.auth, host=named[0].decode())) as primary:
            return primary.call(*words)


class ConfiguredMember(Member):
    """Its only argument is the file."""

    START_TIMEOUT_S = 10

    def words(self) -> list[str]:
        return [*self.command, *self.options]

    def process_options(self) -> dict[str, Any]:
        return {**super().process_options(), "cwd": self.home}


def make_machines(setup: Setup, example: Example) -> list[Machine]:
    """The bridge is in the network of this case, which has no link to the outside."""
    add_bridge()
    run("ip", "address", "add", f"{example.network[-2]}/24", "dev", "pods")
    machines = []
    for number, host in enumerate(example.hosts, 2):
        machines.append(Sandbox(setup.stack, number).machine(host))
        run(*machines[-1].enter, "ip", "-batch", "-", stdin=f"address flush dev eth0\naddress add {host}/24 dev eth0\n")
    return machines


def start_member(setup: Setup, example: Example, machine: Machine) -> Member:
    file = setup.home / f"{machine.address}.conf"
    file.write_text(example.text)
    return setup.start_as(ConfiguredMember, machine.address, str(file), launch=Launch(port=example.port, machine=machine, auth=example.auth))


def expect_writes(example: Example, host: str) -> None:
    wait_for(f"{host} names a primary that takes writes", lambda: example.call(host, "SET", "asked", host) == "OK")
    expect("the number of stored writes", example.call(host, "SCARD", "numbers"), WRITES)


def run_example(setup: Setup) -> str:
    example = Example(setup.manual)
    group = Group([start_member(setup, example, machine) for machine in make_machines(setup, example)])
    group.wait_until_healthy()
    for number in range(WRITES):
        example.call(example.hosts[number % len(example.hosts)], "SADD", "numbers", number)
    former, *others = group.primary_first()
    former.kill()
    for member in others:
        expect_writes(example, member.machine.address)
    former.start()
    group.wait_until_healthy()
    return f"{', '.join(example.hosts)} form a group, which keeps {WRITES} writes through a kill of its primary"
