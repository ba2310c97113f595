"""Forms of certificates and keys that a server must accept, and certificates that it must refuse.

Each is tried with TLS 1.2 and 1.3, towards a client and towards a primary.
"""
import shutil

from lib.clusters.nodes import expect
from lib.secured import tls
from lib.secured.deployment import directives
from lib.secured.pki import AUTHORITY, KEYS, NAMES, der, openssl

KEY_USAGE = "keyUsage=digitalSignature,keyEncipherment"
# Under the enterprise number that is reserved for examples.
UNKNOWN_OID = "1.3.6.1.4.1.32473.1"


def of_kind(kind, *signing):
    """Both the CA and the leaf have a key of this kind."""
    return lambda pki: pki.issue(kind=kind, issuer=pki.self_signed("authority", kind), signing=signing)


def key_form(kind, command, passphrase=None):
    return lambda pki: pki.converted(pki.issue(kind=kind), *command.split(), passphrase=passphrase)


def encrypted(kind, command):
    return key_form(kind, command, "two words")


def intermediate(pki, extensions=AUTHORITY):
    return pki.issue("intermediate", extensions=extensions)


def long_chain(pki, extensions=AUTHORITY):
    return pki.chained(pki.chained(intermediate(pki, extensions), "second", AUTHORITY))


def chain_with_root(pki):
    identity = long_chain(pki)
    return identity._replace(cert=pki.joined(identity.cert, pki.root.cert))


def intermediate_in_ca_file(pki):
    issuer = intermediate(pki)
    return pki.issue(issuer=issuer)._replace(ca=pki.joined(issuer.cert, pki.root.cert))


def one_file(pki, *order):
    identity = pki.issue()
    both = pki.joined(*(getattr(identity, part) for part in order))
    return identity._replace(cert=both, key=both)


def edited(pki, identity, edit):
    return identity._replace(**{part: pki.file(part, edit(getattr(identity, part).read_bytes())) for part in ("cert", "key", "ca")})


def crlf(pki, identity):
    return edited(pki, identity, lambda text: text.replace(b"\n", b"\r\n"))


def with_ec_parameters(pki):
    """As `openssl ecparam -genkey` writes a key."""
    identity = key_form("p256", "ec")(pki)
    return identity._replace(key=pki.file("ec.key", openssl("ecparam", "-name", "prime256v1") + identity.key.read_bytes()))


def ca_directory(pki):
    folder = pki.path("authorities")
    folder.mkdir()
    for authority in (pki.self_signed("other"), pki.root):
        shutil.copy(authority.cert, folder)
    (folder / "README").write_text("Not a certificate.\n")
    openssl("rehash", folder)
    return pki.issue()._replace(ca=folder)


def root_with(extensions):
    return lambda pki: pki.self_signed("limited", extensions=extensions)


def intermediate_with(extensions):
    return lambda pki: pki.issue("limited", extensions=extensions)


ACCEPTED = {
    **{kind: of_kind(kind) for kind in KEYS},
    "signed with RSA-PSS": of_kind("rsa2048", "-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"),
    "signed with RSA and SHA-512": of_kind("rsa2048", "-sha512"),
    "PKCS#1": key_form("rsa2048", "rsa -traditional"),
    "SEC1": key_form("p384", "ec"),
    "SEC1 without its public part": key_form("p256", "ec -no_public"),
    "PKCS#8 without its public part": lambda pki: pki.converted(key_form("p384", "ec -no_public")(pki), "pkcs8", "-topk8", "-nocrypt"),
    "compressed point": key_form("p256", "ec -conv_form compressed"),
    "explicit parameters": key_form("p384", "ec -param_enc explicit"),
    "valid from the year 1": lambda pki: pki.valid_between("00010101000000Z", "21000101000000Z"),
    "SEC1 after EC PARAMETERS": with_ec_parameters,
    "PKCS#8 with AES-256": encrypted("rsa2048", "pkcs8 -topk8 -v2 aes-256-cbc"),
    "PKCS#8 with AES-128 and SHA-1": encrypted("p256", "pkcs8 -topk8 -v2 aes-128-cbc -v2prf hmacWithSHA1"),
    "PKCS#8 with 3DES": encrypted("p256", "pkcs8 -topk8 -v2 des3"),
    "DEK-Info with AES-256": encrypted("rsa2048", "rsa -traditional -aes256"),
    "DEK-Info with AES-128": encrypted("p256", "ec -aes128"),
    "DEK-Info with 3DES": encrypted("p256", "ec -des3"),
    "two intermediates": long_chain,
    "chain that includes the root": chain_with_root,
    "intermediate in the CA file": intermediate_in_ca_file,
    "key before certificate": lambda pki: one_file(pki, "key", "cert"),
    "certificate before key": lambda pki: one_file(pki, "cert", "key"),
    "CRLF": lambda pki: crlf(pki, long_chain(pki)),
    "CRLF with DEK-Info": lambda pki: crlf(pki, encrypted("p256", "ec -aes256")(pki)),
    "text before the PEM block": lambda pki: edited(pki, pki.issue(), lambda text: b"Bag Attributes\n    friendlyName: test\n" + text),
    "several CAs in one file": lambda pki: pki.issue()._replace(ca=pki.joined(pki.self_signed("other").cert, pki.root.cert)),
    "CA directory": ca_directory,
    "v1": lambda pki: pki.issue(kind="rsa2048", extensions=[]),
    "v1 from a v1 root": lambda pki: pki.issue(extensions=[], issuer=pki.self_signed("old", extensions=[])),
    "v1 from an intermediate": lambda pki: pki.chained(intermediate(pki), extensions=[]),
    "critical policies": lambda pki: pki.issue(extensions=["certificatePolicies=critical,2.999.1"]),
    "limits on policies": lambda pki: pki.chained(intermediate(pki, [*AUTHORITY, "inhibitAnyPolicy=critical,0"])),
    "unknown extension": lambda pki: pki.issue(extensions=[f"{UNKNOWN_OID}=ASN1:NULL"]),
    "serial number of 24 bytes": lambda pki: pki.issue(signing=["-set_serial", "0x" + "71" * 24]),
    "root without basicConstraints": lambda pki: pki.issue(issuer=pki.self_signed("old", extensions=["keyUsage=keyCertSign"])),
    "name of another host": lambda pki: pki.issue("db.example", extensions=["subjectAltName=DNS:db.example"]),
    "self-signed CA as leaf": lambda pki: pki.self_signed("localhost", extensions=AUTHORITY[:1]),
    "self-signed leaf as CA": lambda pki: pki.self_signed("localhost", extensions=["basicConstraints=CA:FALSE", NAMES]),
    "self-signed v1": lambda pki: pki.self_signed("localhost", extensions=[]),
}

REFUSED = {
    "expired": lambda pki: pki.valid_in(2020),
    "expired v1": lambda pki: pki.valid_in(2020, extensions=[]),
    "not yet valid": lambda pki: pki.valid_in(2100),
    "expired intermediate": lambda pki: pki.chained(pki.valid_in(2020, "intermediate", AUTHORITY)),
    "other CA": lambda pki: pki.chained(pki.self_signed("other")),
    "other CA with the same name": lambda pki: pki.issue(issuer=pki.self_signed("root")),
    "v1, other CA with the same name": lambda pki: pki.issue(extensions=[], issuer=pki.self_signed("root")),
    "self-signed with the CA's name": lambda pki: pki.self_signed("root", extensions=AUTHORITY[:1]),
    "missing intermediate": lambda pki: pki.issue(issuer=intermediate(pki)),
    "issued by a leaf": lambda pki: pki.chained(pki.issue("leaf")),
    "v1 issued by a leaf": lambda pki: pki.chained(pki.issue("leaf"), extensions=[]),
    "issued by a v1 leaf": lambda pki: pki.chained(pki.issue("leaf", extensions=[])),
    "issuer without keyCertSign": lambda pki: pki.chained(intermediate(pki, [AUTHORITY[0], KEY_USAGE])),
    "path too long": lambda pki: long_chain(pki, ["basicConstraints=critical,CA:TRUE,pathlen:0"]),
    "outside the name constraints": lambda pki: pki.chained(intermediate(pki, [*AUTHORITY, "nameConstraints=permitted;DNS:db.example"])),
    "unknown critical extension": lambda pki: pki.issue(extensions=[f"{UNKNOWN_OID}=critical,ASN1:NULL"]),
    "for code signing": lambda pki: pki.issue(extensions=["extendedKeyUsage=codeSigning"]),
}

# The extensions of a CA that allow an intermediate and a leaf below it, and similar ones that do not.
LIMITS = {
    "path length": [[f"basicConstraints=critical,CA:TRUE,pathlen:{length}"] for length in (1, 0)],
    "extendedKeyUsage": [[*AUTHORITY, f"extendedKeyUsage={usage}"] for usage in ("serverAuth,clientAuth", "codeSigning")],
    "unknown extension": [[*AUTHORITY, f"{UNKNOWN_OID}={mark}ASN1:NULL"] for mark in ("", "critical,")],
    "name constraints": [[*AUTHORITY, f"nameConstraints=critical,permitted;DNS:{name}"] for name in ("localhost", "db.example")],
}

# A CA that allows the chain, and one that forbids it.
IN_CA_FILE = {
    **{f"root, {name}": [root_with(it) for it in pair] for name, pair in LIMITS.items()},
    **{f"intermediate, {name}": [intermediate_with(it) for it in pair] for name, pair in LIMITS.items()},
    "root, expired": [root_with(AUTHORITY), lambda pki: pki.valid_in(2020, "limited", AUTHORITY, self_signed=True)],
    "intermediate, expired": [intermediate_with(AUTHORITY), lambda pki: pki.valid_in(2020, "limited", AUTHORITY)],
}

# The extensions of a certificate for servers only, and of one for clients only.
ONE_PURPOSE = {
    "extendedKeyUsage": (["extendedKeyUsage=serverAuth", NAMES], ["extendedKeyUsage=clientAuth"]),
    "nsCertType": ([KEY_USAGE, "nsCertType=server"], [KEY_USAGE, "nsCertType=client"]),
}


def expect_trust(server, client, primary, trusted):
    for version in tls.VERSIONS:
        expect(f"whether {server.name} trusts the client with {version.name}", tls.admits(server, tls.context(client, version)), trusted)
        expect(f"whether {server.name} trusts the primary with {version.name}",
            bool(tls.certificate_as_replica(server, primary, version)), trusted)


def accepted(deployment, programs, make):
    identity = make(deployment.pki)
    for program in programs:
        expect_trust(deployment.start(program, identity=identity), identity, identity, True)


def refused(deployment, programs, make):
    """The tests' end trusts the server, so that a refusal can only be the server's."""
    identity = make(deployment.pki)._replace(ca=deployment.identity.ca)
    for program in programs:
        server = deployment.start(program)
        expect_trust(server, identity, identity, False)
        expect_trust(server, deployment.identity, deployment.identity, True)


def in_ca_file(deployment, programs, makers):
    """A CA's limits hold whether the intermediate below it comes from the peer or from the CA file."""
    pki = deployment.pki
    for make, trusted in zip(makers, (True, False)):
        authority = make(pki)
        issuer = pki.issue("issuer", issuer=authority, extensions=AUTHORITY)
        ways = [("peer", pki.chained(issuer), []), ("CA file", pki.issue(issuer=issuer), [issuer.cert])]
        if not trusted and make is IN_CA_FILE["root, name constraints"][1]:
            odd = pki.issue("issuer", issuer=authority, extensions=AUTHORITY, signing=["-sha512"])
            ways.append(("CA file, with an unsupported signature", pki.issue(issuer=odd), [odd.cert]))
        for source, leaf, more in ways:
            deployment.step(f"the intermediate comes from the {source}")
            own = deployment.identity._replace(ca=pki.joined(pki.root.cert, authority.cert, *more))
            peer = leaf._replace(ca=pki.root.ca)
            for program in programs:
                expect_trust(deployment.start(program, identity=own), peer, peer, trusted)


def one_purpose(deployment, programs, extensions):
    serving, calling = (deployment.pki.issue(extensions=it) for it in extensions)
    calling = deployment.pki.converted(calling, "pkey", "-aes256", passphrase="of the client")
    for program in programs:
        server = deployment.start(program, *directives(calling, "tls-client"), identity=serving, client=calling)
        expect(f"the client certificate of {server.name}", tls.certificate_as_replica(server, serving), der(calling))
        expect_trust(server, calling, serving, True)
        expect_trust(server, serving, calling, False)
