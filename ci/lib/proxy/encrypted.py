"""Clients, proxies and members that speak only TLS, and require certificates of each other."""

import ssl
from functools import partial
from pathlib import Path

from lib.cases import Setup
from lib.checks import expect
from lib.ports import free_port
from lib.proxy import plain
from lib.proxy.deployment import MEMBERS, SIDECAR_LOGIN, SIDECAR_USER, member_options
from lib.proxy.fronts import Sidecar, start_sidecar
from lib.proxy.loopback import fail_over_in_each_way
from lib.resp import Connection
from lib.secured import tls
from lib.secured.pki import Identity, Pki
from lib.servers import Server
from lib.topologies.group import Member, start_group
from lib.topologies.site import Launch

FILE_OPTIONS = ("--tls-cert-file", "--tls-key-file", "--tls-ca-cert-file")


def tls_options(identity: Identity) -> list[str]:
    files = [word for option, file in zip(FILE_OPTIONS, identity, strict=False) for word in (option, str(file))]
    return [*files, "--tls-replication", "yes"]


def identity_of(server: Server) -> Identity:
    return Identity(*(Path(server.option(option)) for option in FILE_OPTIONS))


def connect_as(identity: Identity, port: int) -> Connection:
    return tls.Connection(port, tls.context(identity))


class TlsMember(Member):
    def words(self) -> list[str]:
        return [*super().words(), "--port", "0", "--tls-port", str(self.port)]

    def connect(self, patience: float | None = None) -> Connection:
        return connect_as(identity_of(self), self.port)


class TlsSidecar(Sidecar):
    PORT_OPTION = "--proxy-tls-port"


def is_served(identity: Identity, port: int) -> bool:
    try:
        with tls.Connection(port, tls.context(identity)) as connection:
            return bool(connection.call("PING") == "PONG")
    except (ssl.SSLError, ConnectionResetError):
        return False


def check_port(pki: Pki, port: int) -> None:
    own = pki.issue()
    foreign = pki.issue(issuer=pki.self_signed("other"))._replace(ca=own.ca)
    served = [is_served(identity, port) for identity in (own, tls.anonymous(own), foreign)]
    expect("whether a trusted certificate, none, and a foreign one are served", served, [True, False, False])


def through_tls(setup: Setup) -> str:
    pki, ports = Pki(setup.home / "pki"), [free_port() for _ in range(MEMBERS)]
    options = tls_options(pki.issue())
    group = start_group(setup, *member_options(), *SIDECAR_USER, *options, launches=[Launch(("--proxy-tls-port", str(it))) for it in ports], kind=TlsMember)
    sidecar = start_sidecar(setup, group, *SIDECAR_LOGIN, *options, kind=TlsSidecar)
    for port in (*ports, sidecar.port):
        check_port(pki, port)
    seen = fail_over_in_each_way(group, plain.start_with_subscriber(setup, partial(connect_as, pki.issue(), sidecar.port), "tls"))
    sidecar.expect_resumed()
    return f"all proxies require a trusted certificate. Through the sidecar: {seen}"
