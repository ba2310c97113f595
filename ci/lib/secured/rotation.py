"""Certificates and ports are changed by CONFIG SET while a connection stays."""
import shutil

from lib import resp
from lib.clusters.nodes import expect
from lib.ports import free_port
from lib.replication.compare import dict_of
from lib.secured import tls
from lib.secured.pki import der


def expect_presents(server, identity):
    with tls.Connection(server.port, tls.context(identity)) as link:
        expect("the certificate for clients", link.socket.getpeercert(binary_form=True), der(identity))
        link.call("PING")
    expect("the certificate for primaries", tls.certificate_as_replica(server, identity), der(identity))


def new_files(deployment, program):
    server, new = deployment.start(program), deployment.pki.issue(kind="p384")
    with server.connect() as kept:
        server.call("CONFIG", "SET", "tls-cert-file", new.cert, "tls-key-file", new.key)
        expect_presents(server, new)
        kept.call("PING")
    server.call("CONFIG", "REWRITE")
    server.shut_down()
    server.start()
    expect_presents(server, new)


def same_file_names(deployment, program):
    old, new = deployment.pki.issue(), deployment.pki.issue()
    server = deployment.start(program, identity=old)
    with server.connect() as kept:
        shutil.copy(new.cert, old.cert)
        shutil.copy(new.key, old.key)
        server.set("tls-cert-file", old.cert)
        expect_presents(server, new)
        kept.call("PING")


def new_authority(deployment, program):
    """A client of the old CA keeps its connection, but gets no new one, not even by resuming its session."""
    new = deployment.pki.issue(issuer=deployment.pki.self_signed("new"))
    for version in tls.VERSIONS:
        server, old = deployment.start(program), tls.context(deployment.identity, version)
        with tls.Connection(server.port, old) as kept:
            kept.call("CONFIG", "SET", "tls-ca-cert-file", new.ca)
            expect("a client of the new CA", tls.admits(server, tls.context(new._replace(ca=deployment.identity.ca), version)), True)
            expect("a client of the old CA", tls.admits(server, old), False)
            with tls.tolerating_refusal(), tls.Connection(server.port, old, session=kept.socket.session) as resumed:
                expect(f"the reply in an old session of {version.name}", resumed.call("PING"), "none")
            kept.call("PING")


def new_port(deployment, program):
    server = deployment.start(program)
    with server.connect() as kept:
        server.port = free_port()
        kept.call("CONFIG", "SET", "tls-port", server.port)
        expect_presents(server, deployment.identity)
        kept.call("PING")


def bad_changes(pki):
    new, text, missing = pki.issue(), pki.lines("text", ["Not PEM."]), pki.path("missing")
    for name in ("tls-cert-file", "tls-key-file", "tls-ca-cert-file"):
        yield from ([name, text], [name, missing])
    yield from (["tls-cert-file", new.cert], ["tls-key-file", new.key])
    yield ["tls-key-file", pki.converted(new, "ec", "-no_public").key]
    yield from ([name, "nonsense"] for name in ("tls-protocols", "tls-ciphers", "tls-ciphersuites", "tls-groups", "tls-auth-clients"))
    locked = pki.converted(new, "pkey", "-aes256", passphrase="right")
    yield ["tls-cert-file", new.cert, "tls-key-file", locked.key, "tls-key-file-pass", "wrong"]
    yield ["tls-cert-file", new.cert, "tls-key-file", new.key, "tls-ca-cert-file", missing]
    yield ["tls-cert-file", new.cert, "tls-key-file", new.key, "maxmemory", "nonsense"]


def refused_changes(deployment, program):
    server = deployment.start(program)
    before = dict_of(server.call("CONFIG", "GET", "tls-*"))
    with server.connect() as kept:
        for change in bad_changes(deployment.pki):
            deployment.step(f"CONFIG SET {' '.join(map(str, change))} at {server.name}")
            expect("the type of the reply", type(kept.pipeline([["CONFIG", "SET", *change]])[0]), resp.Refused)
            expect("changed parameters", dict_of(kept.call("CONFIG", "GET", "tls-*")).items() - before.items(), set())
            expect_presents(server, deployment.identity)


CASES = [new_files, same_file_names, new_authority, new_port, refused_changes]
