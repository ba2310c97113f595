"""The processes that give a group one address: a sidecar, and HAProxy for comparison."""

import re
import shutil
from collections.abc import Sequence
from contextlib import closing

from lib import probes
from lib.checks import expect
from lib.ports import free_port
from lib.servers import HERE, Machine, Server
from lib.topologies.group import Group
from lib.topologies.site import Launch, Site
from lib.waiting import POLL_S, Failed, wait_for

# Like the chart's HAProxy it admits clients only while one member is the primary, but it checks more often.
# With one thread HAProxy needs the least CPU time.
HAPROXY_LINES = """global
  maxconn 1000
  nbthread 1
listen seawall
  mode tcp
  retries 0
  timeout connect 2s
  timeout client 1h
  timeout server 1h
  option httpchk /primary
  tcp-request inspect-delay 1s
  tcp-request content accept if { nbsrv(seawall) eq 1 }
  tcp-request content reject if WAIT_END
  timeout check 500ms
  default-server inter 200ms rise 1 fall 3 on-marked-down shutdown-sessions"""


class Sidecar(Server):
    """Its `port` is the proxy port, so `call` and `info` reach the primary. `metric` tells of the sidecar itself."""

    PORT_OPTION = "--proxy-port"

    def words(self) -> list[str]:
        address = self.machine.address
        return [*self.command, self.PORT_OPTION, str(self.port), "--bind", address, "--http-bind", address, *self.options]

    def get(self, path: str) -> tuple[int, str]:
        with closing(probes.connect(self.machine.address, int(self.option("--http-port")), uses_tls=False)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def serves(self) -> bool:
        self.expect_alive()
        return self.get("/proxy")[0] == 200

    def metric(self, name: str) -> int:
        """The sidecar builds its metrics at most once a second, so the figure can be that old."""
        if found := re.search(rf"^\w+_{name}(?:_total)? (\S+)$", self.get("/metrics")[1], re.MULTILINE):
            return int(float(found[1]))
        raise Failed(f"the sidecar has no metric {name}")

    def expect_resumed(self) -> None:
        """The sidecar must have resumed connections, and closed none."""
        wait_for("the sidecar counts a resumed connection", lambda: self.metric("proxy_resumed_connections"), pause=POLL_S)
        expect("the connections that the sidecar has closed", self.metric("proxy_closed_connections"), 0)


class Haproxy(Server):
    def words(self) -> list[str]:
        return [*self.command, "-db", "-f", f"{self.home}.cfg"]

    def serves(self) -> bool:
        self.expect_alive()
        return bool(self.reply_to("ROLE")[0] == b"master")


def start_sidecar(site: Site, group: Group, *options: str, machine: Machine = HERE, kind: type[Sidecar] = Sidecar) -> Sidecar:
    port, members = free_port(), [member.endpoint for member in group.servers]
    words = ["--protected-mode", "no", "--http-port", str(free_port()), *options, "--proxy-to", *members]
    return site.start_as(kind, f"sidecar-{port}", *words, launch=Launch(port=port, machine=machine))


def start_haproxy(site: Site, members: Sequence[Server], machine: Machine = HERE) -> Haproxy:
    launch = Launch(command=shutil.which("haproxy") or "/usr/sbin/haproxy", port=free_port(), machine=machine)
    servers = [f"  server {it.name} {it.endpoint} check port {it.option('--http-port')}" for it in members]
    (site.home / "haproxy.cfg").write_text("\n".join([HAPROXY_LINES, f"  bind {launch.endpoint}", *servers, ""]))
    return site.start_as(Haproxy, "haproxy", launch=launch)
