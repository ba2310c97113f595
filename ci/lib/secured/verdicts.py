"""Chains of clients, and trust settings in the CA file. A server must judge each as `openssl verify` does."""
import subprocess

from lib.clusters.nodes import expect
from lib.secured import tls
from lib.secured.certificates import intermediate
from lib.secured.pki import AUTHORITY, LEAF, openssl

LONG_AGO = "00010101000000Z"
IN_COMPANY = "permitted;DNS:corp.example"


def with_settings(pki, identity, *settings):
    return pki.file("trusted.crt", openssl("x509", "-in", identity.cert, *settings, "-trustout"))


def root_with_settings(*settings, extensions=LEAF):
    return lambda pki: pki.issue(extensions=extensions)._replace(ca=with_settings(pki, pki.root, *settings))


def intermediate_with_settings(*settings, root=()):
    """The client sends its own copy of the intermediate, which has no settings."""
    def make(pki):
        issuer = intermediate(pki)
        return pki.chained(issuer)._replace(ca=pki.joined(with_settings(pki, pki.root, *root), with_settings(pki, issuer, *settings)))
    return make


def constrained(constraint, name="localhost", extensions=()):
    """Without extensions the leaf has version 1."""
    return lambda pki: pki.chained(intermediate(pki, [*AUTHORITY, f"nameConstraints=critical,{constraint}"]), name, extensions)


def in_directory(organisation):
    return constrained(f"permitted;dirName:subtree\n[subtree]\nO={organisation}", extensions=LEAF)


def named(constraint, names, *more):
    return constrained(constraint, extensions=[f"subjectAltName={names}", *more])


def below_root(*extensions):
    return lambda pki: pki.issue(issuer=pki.self_signed("special", extensions=extensions))


def leaf_with(extension):
    return lambda pki: pki.issue(extensions=[extension])


def seven_intermediates(pki):
    issuer = intermediate(pki)
    for number in range(6):
        issuer = pki.chained(issuer, f"level {number}", AUTHORITY)
    return pki.chained(issuer)


def old(pki, *arguments, **options):
    return pki.valid_between(LONG_AGO, "21000101000000Z", *arguments, **options)


POLICY = "certificatePolicies=critical,1.3.6.1.4.1.32473.2"
ADMITTED = {
    "root trusted for clients": root_with_settings("-addtrust", "clientAuth"),
    "root trusted for any use": root_with_settings("-addtrust", "anyExtendedKeyUsage"),
    "root rejected for servers": root_with_settings("-addreject", "serverAuth"),
    "root with an alias": root_with_settings("-setalias", "ours"),
    "trusted intermediate of a rejected root": intermediate_with_settings("-addtrust", "clientAuth", root=["-addreject", "clientAuth"]),
    "leaf from the year 1": old,
    "leaf from 1960": lambda pki: pki.valid_between("600101000000Z", "21000101000000Z"),
    "intermediate from the year 1": lambda pki: pki.chained(old(pki, "intermediate", AUTHORITY)),
    "root from the year 1": lambda pki: pki.issue(issuer=old(pki, "old", AUTHORITY, self_signed=True)),
    "v1 without a constrained name": constrained(IN_COMPANY),
    "v1 with a permitted CN": constrained(IN_COMPANY, "db.corp.example"),
    "critical policy, permitted host": named(IN_COMPANY, "DNS:DB.corp.example", POLICY),
    "critical policy, permitted address": named("permitted;IP:10.0.0.0/255.0.0.0", "IP:10.1.2.3", POLICY),
    "permitted e-mail address": named("permitted;email:corp.example", "email:ann@corp.example"),
    "permitted URI": named("permitted;URI:.corp.example", "URI:spiffe://db.corp.example/ann"),
    "permitted subject": in_directory("seawall  TESTS"),
    "path length of 2147483647": below_root("basicConstraints=critical,CA:TRUE,pathlen:2147483647"),
    "critical CRL distribution points": below_root(*AUTHORITY, "crlDistributionPoints=critical,URI:http://corp.example/crl"),
    "seven intermediates": seven_intermediates,
    "extension 1.2.3": leaf_with("1.2.3=ASN1:NULL"),
    "extension 2.999.1": leaf_with("2.999.1=ASN1:NULL"),
    "extension with a UUID": leaf_with("2.25.329800735698586629295641978511506172918=ASN1:NULL"),
    "critical noCheck": leaf_with("noCheck=critical,ignored"),
}
REFUSED = {
    "root rejected for clients": root_with_settings("-addreject", "clientAuth"),
    "root rejected for clients, v1": root_with_settings("-addreject", "clientAuth", extensions=[]),
    "root rejected for any use": root_with_settings("-addreject", "anyExtendedKeyUsage"),
    "root trusted for e-mail": root_with_settings("-addtrust", "emailProtection"),
    "root trusted and rejected": root_with_settings("-addtrust", "clientAuth", "-addreject", "clientAuth"),
    "rejected intermediate": intermediate_with_settings("-addreject", "clientAuth"),
    "intermediate of a rejected root": intermediate_with_settings(root=["-addreject", "clientAuth"]),
    "expired in 1960": lambda pki: pki.valid_between(LONG_AGO, "600101000000Z"),
    "v1 with a foreign CN": constrained(IN_COMPANY, "db.notcorp.example"),
    "v3 with a foreign CN": constrained(IN_COMPANY, "db.other.example", LEAF[:1]),
    "critical policy, foreign host": named(IN_COMPANY, "DNS:db.corp.example,DNS:other.example", POLICY),
    "critical policy, excluded host": named("excluded;DNS:corp.example", "DNS:db.corp.example", POLICY),
    "critical policy, foreign address": named("permitted;IP:10.0.0.0/255.0.0.0", "IP:11.1.2.3", POLICY),
    "foreign e-mail address": named("permitted;email:corp.example", "email:ann@db.corp.example"),
    "foreign e-mail address in the subject": constrained("permitted;email:corp.example", "ann/emailAddress=ann@other.example", LEAF),
    "foreign URI": named("permitted;URI:.corp.example", "URI:spiffe://other.example/db.corp.example"),
    "foreign subject": in_directory("Others"),
    "critical extension 1.2.3": leaf_with("1.2.3=critical,ASN1:NULL"),
    "proxy certificate": leaf_with("proxyCertInfo=language:id-ppl-inheritAll"),
}


def openssl_admits(client):
    words = ["openssl", "verify", "-no-CApath", "-no-CAstore", "-purpose", "sslclient", "-CAfile", client.ca, "-untrusted", client.cert]
    return subprocess.run([*words, client.cert], capture_output=True, check=False).returncode == 0


def compare(deployment, programs, makers, admitted):
    """One server judges all chains. CONFIG SET gives it the CA file of each."""
    clients = {name: make(deployment.pki) for name, make in makers.items()}
    expect("where openssl verify differs", [name for name, client in clients.items() if openssl_admits(client) != admitted], [])
    for program in programs:
        server, differing = deployment.start(program), []
        with server.connect() as kept:
            for name, client in clients.items():
                deployment.step(f"{name} at {server.name}")
                kept.call("CONFIG", "SET", "tls-ca-cert-file", client.ca)
                if tls.admits(server, tls.context(client._replace(ca=deployment.identity.ca))) != admitted:
                    differing.append(name)
        expect(f"where {server.name} differs", differing, [])
