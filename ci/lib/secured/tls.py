"""The tests' end of a TLS connection."""
import contextlib, socket, ssl

from lib import resp
from lib.clusters.nodes import HOST, PATIENCE

V12, V13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
VERSIONS = [V12, V13]


def context(identity, version=None, ciphers=None, side=ssl.PROTOCOL_TLS_CLIENT):
    """Requires a certificate from the peer and, like Redis, ignores the names in it."""
    made = ssl.SSLContext(side)
    made.check_hostname, made.verify_mode = False, ssl.CERT_REQUIRED
    made.load_verify_locations(**{"capath" if identity.ca.is_dir() else "cafile": identity.ca})
    if identity.cert:
        made.load_cert_chain(identity.cert, identity.key, identity.passphrase)
    if version:
        made.minimum_version = made.maximum_version = version
    if ciphers:
        made.set_ciphers(ciphers)
    return made


def anonymous(identity):
    return identity._replace(cert=None, key=None)


class Connection(resp.Connection):
    def __init__(self, port, context, auth=(), patience=PATIENCE, session=None):
        super().__init__(port, patience)
        self.file.close()
        self.socket = context.wrap_socket(self.socket, session=session)
        self.file = self.socket.makefile("rb")
        if auth:
            self.call("AUTH", *auth)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


@contextlib.contextmanager
def tolerating_refusal():
    """Swallows a failed handshake. A server that hangs or does not listen has not refused one."""
    try:
        yield
    except (TimeoutError, ConnectionRefusedError):
        raise
    except OSError:
        pass


def admits(server, context):
    """Whether a client is served. In TLS 1.3 a client learns of a refusal only when it reads."""
    with tolerating_refusal(), Connection(server.port, context) as link:
        return link.call("PING") == "PONG"
    return False


def certificate_as_replica(server, identity, version=None):
    """Acts as the server's primary for one handshake. Returns the server's certificate, or None if no request follows."""
    primary, certificate = context(identity, version, side=ssl.PROTOCOL_TLS_SERVER), None
    with socket.create_server((HOST, 0)) as listener:
        listener.settimeout(PATIENCE)
        server.follow(listener.getsockname()[1])
        plain, _ = listener.accept()
        plain.settimeout(PATIENCE)
        with tolerating_refusal(), primary.wrap_socket(plain, server_side=True) as link:
            if link.recv(1):
                certificate = link.getpeercert(binary_form=True)
        server.call("REPLICAOF", "NO", "ONE")
    return certificate
