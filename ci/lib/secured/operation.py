"""What operators rely on: how files are read, the figures about them, and causes in the log."""
import os
import pathlib
import re
import shutil
import threading

from lib import resp
from lib.clusters.nodes import expect, wait_for
from lib.secured import tls
from lib.secured.certificates import intermediate
from lib.secured.pki import AUTHORITY, der, openssl


def completed_chain(deployment, program):
    """The certificates' files have no intermediates, and the tests' end knows only the root."""
    pki = deployment.pki
    upper = intermediate(pki)
    lower = pki.issue("lower", issuer=upper, extensions=AUTHORITY)
    folder = pki.path("authorities")
    folder.mkdir()
    for authority in (pki.root, upper, lower):
        shutil.copy(authority.cert, folder)
    openssl("rehash", folder)
    own, calling = pki.issue(issuer=lower), pki.issue(issuer=lower)
    for ca in (pki.joined(pki.root.cert, lower.cert, upper.cert), folder):
        server = deployment.start(program, f'tls-client-cert-file "{calling.cert}"', f'tls-client-key-file "{calling.key}"',
            identity=own._replace(ca=ca), client=deployment.identity)
        expect("the certificate for primaries", tls.certificate_as_replica(server, deployment.identity), der(calling))


def rejected_for_servers(deployment, program):
    own = deployment.identity
    ca = deployment.pki.file("trusted.crt", openssl("x509", "-in", own.ca, "-addreject", "serverAuth", "-trustout"))
    server = deployment.start(program, identity=own._replace(ca=ca), client=own)
    expect("trust in a primary", tls.certificate_as_replica(server, own), None)


def missing_key_file(deployment, program):
    own = deployment.pki.issue()
    server = deployment.start(program, identity=own, client=deployment.identity)
    own.key.unlink()
    server.set("tls-auth-clients", "no")
    expect("a client without a certificate", tls.admits(server, tls.context(tls.anonymous(own))), True)
    with server.connect() as link:
        expect("the reply to a renewal", type(link.pipeline([["CONFIG", "SET", "tls-key-file", own.key]])[0]), resp.Refused)


def expiry_figures(deployment, program):
    pki = deployment.pki
    server = deployment.start(program)
    renewed = pki.issue(signing=["-set_serial", "0x80F1", "-days", 3])
    for change, own, days in [([], deployment.identity, 30), (["tls-cert-file", renewed.cert, "tls-key-file", renewed.key], renewed, 3)]:
        server.call("CONFIG", "SET", "tls-auth-clients", "yes", *change)
        info = dict(re.findall(r"(\w+):(\w+)", server.call("INFO", "tls").decode()))
        for role, identity in [("server", own), ("ca", pki.root)]:
            serial = openssl("x509", "-in", identity.cert, "-noout", "-serial").decode().strip().removeprefix("serial=")
            expect(f"the serial number of {role}", info.get(f"tls_{role}_cert_serial"), serial)
        expect("days left", round(int(info["tls_server_cert_expires_in_seconds"]) / 86400), days)
        expect("the certificate for links", (info["tls_client_cert_serial"], info["tls_client_cert_expires_in_seconds"]), ("none", "0"))


def pipes(deployment, program):
    """A named pipe has its content once. Reading the files again must neither wait for it nor lose it."""
    def piped(source):
        os.mkfifo(path := deployment.pki.path("pipe"))
        threading.Thread(target=path.write_bytes, args=[source.read_bytes()], daemon=True).start()
        return path

    own, pki = deployment.identity, deployment.pki
    ca, new = pki.joined(own.ca), pki.issue(issuer=pki.self_signed("new"))
    server = deployment.start(program, "tls-auto-reload-interval 1", identity=own._replace(cert=piped(own.cert), key=piped(own.key), ca=ca),
        client=own)
    server.set("tls-protocols", "TLSv1.3")
    expect("a client after CONFIG SET", tls.admits(server, tls.context(own)), True)
    pki.joined(own.ca, new.ca).rename(ca)
    wait_for("the new authority is loaded", lambda: tls.admits(server, tls.context(new._replace(ca=own.ca))))


def causes_in_log(deployment, program):
    pki, own = deployment.pki, deployment.identity
    odd = pki.self_signed("odd", extensions=[*AUTHORITY, "1.2.3=critical,ASN1:NULL"])
    server = deployment.start(program, "loglevel debug", identity=own._replace(ca=pki.joined(own.ca, odd.cert)), client=own)
    tls.admits(server, tls.context(pki.chained(intermediate(pki, [*AUTHORITY, "nameConstraints=permitted;DNS:db.example"]))))
    for text in ("Certificate 2 of", "its certificate is refused: name constraint violation"):
        wait_for(f"the log says {text!r}", lambda text=text: text in pathlib.Path(server.log).read_text())


CASES = [completed_chain, rejected_for_servers, missing_key_file]
VALKEY_CASES = [expiry_figures]
OWN_CASES = [pipes, causes_in_log]
