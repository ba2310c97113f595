"""What the tls-* parameters do to handshakes."""
import contextlib, socket, ssl, subprocess

from lib import resp
from lib.clusters.nodes import HOST, PATIENCE, expect
from lib.secured import tls, users
from lib.secured.deployment import Deployment, Server

AES128, AES256, CHACHA = (f"ECDHE-ECDSA-{name}" for name in ("AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305"))
SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"]


def auth_clients(deployment, program):
    server, own, pki = deployment.start(program), deployment.identity, deployment.pki
    clients = {"trusted": own, "none": tls.anonymous(own), "foreign": pki.issue(issuer=pki.self_signed("other"))._replace(ca=own.ca)}
    expect("whether a certificate is optional by default", tls.admits(server, tls.context(clients["none"])), False)
    for mode, admitted in [("no", list(clients)), ("optional", ["trusted", "none"]), ("yes", ["trusted"])]:
        server.set("tls-auth-clients", mode)
        for version in tls.VERSIONS:
            seen = [name for name, client in clients.items() if tls.admits(server, tls.context(client, version))]
            expect(f"admitted with {mode} and {version.name}", seen, admitted)
        expect(f"trust in a foreign primary with {mode}", tls.certificate_as_replica(server, clients["foreign"]), None)


def plain_client(deployment, program):
    server = deployment.start(program)
    with tls.tolerating_refusal():
        expect("the reply without TLS", resp.Connection(server.port).call("SET", "plain", 1), "none")
    expect("keys", server.call("DBSIZE"), 0)


def protocols(deployment, program):
    server, own = deployment.start(program), deployment.identity
    for value, versions in [("TLSv1.2", [tls.V12]), ("TLSv1.3", [tls.V13]), ("TLSv1.2 TLSv1.3", tls.VERSIONS),
            ("tlsv1.1 tlsv1.2", [tls.V12]), ("", tls.VERSIONS)]:
        server.set("tls-protocols", value)
        expect(f"clients with {value!r}", [it for it in tls.VERSIONS if tls.admits(server, tls.context(own, it))], versions)
        expect(f"primaries with {value!r}", [it for it in tls.VERSIONS if tls.certificate_as_replica(server, own, it)], versions)


def ciphers(deployment, program):
    server, every = deployment.start(program), [AES128, AES256, CHACHA]
    for value, usable in [(AES256, [AES256]), (f"{AES128}:AES256-SHA:{CHACHA}", [AES128, CHACHA]), ("DEFAULT:!MEDIUM", every),
            ("HIGH:!aNULL:!MD5", every), ("ECDHE+AESGCM", [AES128, AES256]), (f"DEFAULT:-{AES128}", [AES256, CHACHA]),
            ("TLSv1.2+FIPS:kRSA+FIPS:!eNULL:!aNULL", [AES128, AES256])]:
        server.set("tls-ciphers", value)
        expect(f"ciphers with {value}", [it for it in every if tls.admits(server, tls.context(deployment.identity, tls.V12, it))], usable)
        expect(f"TLS 1.3 with {value}", tls.admits(server, tls.context(deployment.identity, tls.V13)), True)


def cipher_order(deployment, program):
    server = deployment.start(program, f"tls-ciphers {CHACHA}:{AES256}")
    for value, chosen in [("no", AES256), ("yes", CHACHA)]:
        server.set("tls-prefer-server-ciphers", value)
        with tls.Connection(server.port, tls.context(deployment.identity, tls.V12, f"{AES256}:{CHACHA}")) as link:
            expect(f"the cipher with {value}", link.socket.cipher()[0], chosen)


def admits_suite(deployment, server, suite):
    """Python cannot choose the suites of TLS 1.3."""
    words = ["redis-cli", "-h", HOST, "-p", str(server.port), *deployment.tool_options(), "--tls-ciphersuites", suite, "PING"]
    return subprocess.run(words, capture_output=True, timeout=PATIENCE).stdout == b"PONG\n"


def ciphersuites(deployment, program):
    server = deployment.start(program)
    for suites in (SUITES[:1], SUITES[1:]):
        server.set("tls-ciphersuites", ":".join(suites))
        expect("usable suites", [suite for suite in SUITES if admits_suite(deployment, server, suite)], suites)


def admits_group(deployment: Deployment, server: Server, group: str) -> bool:
    context = tls.context(deployment.identity, tls.V13)
    context.set_ecdh_curve(group)
    return bool(tls.admits(server, context))


def groups(deployment: Deployment, program: str) -> None:
    server, every = deployment.start(program), ["X25519", "prime256v1", "secp384r1"]
    for value, usable in [("x25519", every[:1]), ("?*X25519MLKEM768 / P-256:*secp384r1", every[1:]), ("DEFAULT:-P-384", every[:2]), ("", every)]:
        server.set("tls-groups", value)
        expect(f"groups with {value!r}", [it for it in every if admits_group(deployment, server, it)], usable)


def reconnect(server, context):
    """Returns a second connection, which has offered the session of a first. Tickets arrive before the first reply."""
    with tls.Connection(server.port, context) as first:
        first.pipeline([["PING"]])
        return tls.Connection(server.port, context, session=first.socket.session)


def expect_resumption(deployment, server, resumed):
    for version in tls.VERSIONS:
        with reconnect(server, tls.context(deployment.identity, version)) as link:
            expect(f"reply and resumption with {version.name}", (link.call("PING"), link.socket.session_reused), ("PONG", resumed))


def resumption(deployment, program):
    expect_resumption(deployment, deployment.start(program), True)


def no_resumption(deployment, program):
    expect_resumption(deployment, deployment.start(program, "tls-session-caching no"), False)


def server_names(deployment, program):
    server = deployment.start(program)
    for version in tls.VERSIONS:
        context, session = tls.context(deployment.identity, version), None
        for name in ("localhost:6379", "localhost:6379", "[::1]", "*.redis.local", "localhost"):
            with context.wrap_socket(socket.create_connection((HOST, server.port), PATIENCE), server_hostname=name, session=session) as link:
                link.sendall(b"PING\r\n")
                expect(f"reply and resumption for {name} with {version.name}", (link.recv(7), link.session_reused), (b"+PONG\r\n", bool(session)))
                session = link.session


def server_name_in_second_greeting(deployment, program):
    """Seawall has no X448, so it asks for another key."""
    server, own = deployment.start(program), deployment.identity
    words = ["openssl", "s_client", "-quiet", "-connect", f"{HOST}:{server.port}", "-cert", own.cert, "-key", own.key,
        "-servername", "localhost:6379", "-groups", "X448:P-256"]
    expect("the replies", subprocess.run(words, input=b"PING\r\nQUIT\r\n", capture_output=True, timeout=PATIENCE).stdout, b"+PONG\r\n+OK\r\n")


def server_name_in_small_records(deployment, program):
    """Each byte of the greeting is a record, and each byte of those is sent alone."""
    server, received, written = deployment.start(program), ssl.MemoryBIO(), ssl.MemoryBIO()
    client = tls.context(deployment.identity).wrap_bio(received, written, server_hostname="localhost:6379")
    with socket.create_connection((HOST, server.port), PATIENCE) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(ssl.SSLWantReadError):
            client.do_handshake()
        for byte in b"".join(bytes([22, 3, 1, 0, 1, it]) for it in written.read()[5:]):
            plain.sendall(bytes([byte]))
        while not client.version():
            expect("whether the server answers", received.write(plain.recv(65536)) > 0, True)
            with contextlib.suppress(ssl.SSLWantReadError):
                client.do_handshake()


def user_of(link):
    """Closes the connection. Returns the name of its user, or the code of the error."""
    with link:
        reply, = link.pipeline([["ACL", "WHOAMI"]])
    return reply.decode() if isinstance(reply, bytes) else str(reply).split()[0]


def expect_users(deployment, program, field, naming):
    """`naming` gives the user name that the field of a person's certificate stands for."""
    server = deployment.start(program, *users.LOCKED, f"tls-auth-clients-user {field}", f"user {naming('ann')} on >unused +@all",
        f"user {naming('disabled')} off +@all", auth=users.ADMIN)
    for name, user in [("unknown", "NOAUTH"), ("disabled", "NOAUTH"), ("ann", naming("ann"))]:
        identity = deployment.pki.issue(name, extensions=[f"subjectAltName=URI:urn:test:other,URI:urn:test:{name}"])
        for version in tls.VERSIONS:
            context = tls.context(identity, version)
            expect(f"the user of {name} with {version.name}", user_of(tls.Connection(server.port, context)), user)
            expect(f"the user of {name} after resumption with {version.name}", user_of(reconnect(server, context)), user)
    expect("the user after AUTH", user_of(tls.Connection(server.port, context, users.ADMIN)), users.ADMIN[0])
    server.set("tls-auth-clients-user", "off")
    expect("the user with off", user_of(tls.Connection(server.port, context)), "NOAUTH")


def user_by_cn(deployment, program):
    expect_users(deployment, program, "CN", str)


def user_by_uri(deployment, program):
    expect_users(deployment, program, "URI", "urn:test:{}".format)


CASES = [auth_clients, plain_client, protocols, ciphers, cipher_order, ciphersuites, resumption, server_names,
    server_name_in_second_greeting]
VALKEY_CASES = [user_by_cn, user_by_uri]
# With caching off, Redis and Valkey still issue tickets, and then fail the mutual handshake that offers one.
# OpenSSL does not read a greeting whose first record is that short.
# Redis 8.8 and Valkey 9.1 lack tls-groups.
OWN_CASES = [no_resumption, server_name_in_small_records, groups]
