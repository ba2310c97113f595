"""Keys and certificates, made by the openssl command."""
import collections, itertools, pathlib, secrets, subprocess

KEYS = {
    "rsa2048": ["RSA", "-pkeyopt", "rsa_keygen_bits:2048"],
    "rsa4096": ["RSA", "-pkeyopt", "rsa_keygen_bits:4096"],
    "p256": ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"],
    "p384": ["EC", "-pkeyopt", "ec_paramgen_curve:P-384"],
    "ed25519": ["ED25519"],
}
AUTHORITY = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign,cRLSign"]
NAMES = "subjectAltName=DNS:localhost,IP:127.0.0.1"
LEAF = ["basicConstraints=CA:FALSE", "extendedKeyUsage=serverAuth,clientAuth", NAMES]

# The paths of a certificate, of its key and of the trusted CAs (a file or a directory), and the key's passphrase.
Identity = collections.namedtuple("Identity", "cert key ca passphrase", defaults=[None])


def openssl(*words):
    done = subprocess.run(["openssl", *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(done.args)}: {done.stderr.decode()}")
    return done.stdout


def der(identity):
    return openssl("x509", "-in", identity.cert, "-outform", "DER")


class Pki:
    """A folder of files, and the root CA that signs by default."""

    def __init__(self, home):
        self.home, self.numbers = pathlib.Path(home).absolute(), itertools.count()
        self.home.mkdir(parents=True, exist_ok=True)
        self.root = self.self_signed("root")

    def path(self, name):
        return self.home / f"{next(self.numbers)}-{name.replace('/', '-')}"

    def file(self, name, content):
        path = self.path(name)
        path.write_bytes(content)
        return path

    def lines(self, name, lines):
        return self.file(name, "".join(f"{line}\n" for line in lines).encode())

    def joined(self, *paths):
        return self.file("joined.pem", b"".join(path.read_bytes() for path in paths))

    def request(self, name, kind):
        """Returns a new key in PKCS#8, and a signing request for it. Other parts of the subject may follow the name."""
        key = self.file(f"{name}.key", openssl("genpkey", "-algorithm", *KEYS[kind]))
        return key, self.file(f"{name}.csr", openssl("req", "-new", "-key", key, "-subj", f"/O=Seawall tests/CN={name}"))

    def sign(self, name, request, extensions, *signer):
        """Without extensions, OpenSSL 3.0 makes an X.509 v1 certificate."""
        more = ["-extfile", self.lines("extensions", extensions)] if extensions else []
        serial = [] if "-set_serial" in signer else ["-set_serial", 1 + secrets.randbits(62)]
        return self.file(f"{name}.crt", openssl("x509", "-req", "-in", request, "-days", 30, *serial, *signer, *more))

    def self_signed(self, name, kind="p256", extensions=AUTHORITY):
        key, request = self.request(name, kind)
        cert = self.sign(name, request, extensions, "-signkey", key)
        return Identity(cert, key, cert)

    def issue(self, name="localhost", kind="p256", extensions=LEAF, issuer=None, signing=()):
        issuer = issuer or self.root
        key, request = self.request(name, kind)
        return Identity(self.sign(name, request, extensions, "-CA", issuer.cert, "-CAkey", issuer.key, *signing), key, issuer.ca)

    def chained(self, issuer, name="localhost", extensions=LEAF):
        """Issues a certificate whose file also holds its issuer's chain."""
        identity = self.issue(name, extensions=extensions, issuer=issuer)
        return identity._replace(cert=self.joined(identity.cert, issuer.cert))

    def valid_in(self, year, name="localhost", extensions=LEAF, self_signed=False):
        """Issues a certificate for one calendar year."""
        return self.valid_between(f"{year}0101000000Z", f"{year}1231000000Z", name, extensions, self_signed)

    def valid_between(self, start, end, name="localhost", extensions=LEAF, self_signed=False):
        """Only `openssl ca` takes dates in every version."""
        key, request = self.request(name, "p256")
        config = self.lines("ca.cnf", ["[dated]", f"database={self.file('index', b'')}", f"serial={self.path('serial')}",
            "policy=names", "[names]", "commonName=supplied"])
        more = ["-extfile", self.lines("extensions", extensions)] if extensions else []
        signer = ["-selfsign", "-keyfile", key] if self_signed else ["-cert", self.root.cert, "-keyfile", self.root.key]
        cert = openssl("ca", "-batch", "-notext", "-config", config, "-name", "dated", "-create_serial", "-md", "sha256",
            "-outdir", self.home, *signer, "-in", request,
            "-startdate", start, "-enddate", end, *more)
        path = self.file(f"{name}.crt", cert)
        return Identity(path, key, path if self_signed else self.root.ca)

    def converted(self, identity, *command, passphrase=None):
        """Rewrites the key with an openssl command."""
        more = ["-passout", f"pass:{passphrase}"] if passphrase else []
        return identity._replace(key=self.file("converted.key", openssl(*command, "-in", identity.key, *more)), passphrase=passphrase)
