"""A registry for npm packages on loopback. It has what is published to it, and knows no other registry."""

import base64
import json
import threading
from contextlib import ExitStack
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import unquote, urlparse


class Registry(ThreadingHTTPServer):
    def __init__(self, stack: ExitStack) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/"
        # The metadata and the archives, by their paths.
        self.documents: dict[str, bytes] = {}
        self.requested: list[str] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()
        stack.callback(self.server_close)
        stack.callback(self.shutdown)

    def publish(self, package: dict[str, Any]) -> None:
        (version,), (archive,) = package["versions"].values(), package.pop("_attachments").values()
        self.documents[urlparse(version["dist"]["tarball"]).path] = base64.b64decode(archive["data"])
        self.documents[f"/{package['name']}"] = json.dumps(package).encode()


class Handler(BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:
        path = unquote(urlparse(self.path).path)
        self.server.requested.append(path)
        document = self.server.documents.get(path)
        self.reply(HTTPStatus.OK if document else HTTPStatus.NOT_FOUND, document or b"{}")

    def do_PUT(self) -> None:
        self.server.publish(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.reply(HTTPStatus.CREATED, b"{}")

    def reply(self, status: HTTPStatus, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """Keeps the requests out of the test's output."""
