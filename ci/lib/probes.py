"""Asks a server's HTTP port, as a kubelet or a load balancer does."""

import http.client
import ssl
from contextlib import closing

TIMEOUT_S = 10


def connect(host: str, port: int, uses_tls: bool) -> http.client.HTTPConnection:
    if not uses_tls:
        return http.client.HTTPConnection(host, port, timeout=TIMEOUT_S)
    # A kubelet accepts any certificate.
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    return http.client.HTTPSConnection(host, port, timeout=TIMEOUT_S, context=tls)


def probe(host: str, port: int, path: str, uses_tls: bool = False) -> bool | str:
    """True after the status 200, and else why not. So `wait_for` can take it."""
    try:
        with closing(connect(host, port, uses_tls)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status == 200 or f"{answer.status} {answer.read(200).decode(errors='replace').strip()}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)
