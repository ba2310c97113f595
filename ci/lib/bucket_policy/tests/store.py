"""A store in memory. Like Amazon's, it does not say which condition of its policy has failed."""

import hashlib
import re
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, quote, unquote

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

CREDENTIALS = Credentials("KEY", "se/cr+et", "to/k+en==")
REGION = "eu-west-3"
OBJECT_HEADERS = ("x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-storage-class")

Headers = dict[str, str]
Reply = tuple[int, Headers, bytes]


def refusal(status: int, code: str) -> Reply:
    return status, {}, f"<Error><Code>{code}</Code><Message>Access Denied</Message></Error>".encode()


def is_signed(method: str, path: str, query: Headers, headers: Headers, body: bytes) -> bool:
    """botocore encodes path and query again, so the tool's own encoding is checked too."""
    given = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)", headers.get("authorization", ""))
    names = given[2].split(";") if given else []
    if not given or any(it not in names for it in headers if it == "host" or it.startswith("x-amz-")):
        return False
    request = AWSRequest(method, f"http://{headers['host']}{quote(path, safe='/~')}", {it: headers[it] for it in names}, params=query)
    request.context["timestamp"] = headers["x-amz-date"]
    signer = S3SigV4Auth(CREDENTIALS, "s3", REGION)
    signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    found = (given[1], given[3], headers["x-amz-content-sha256"], headers.get("x-amz-security-token"))
    return found == (signer.scope(request), signature, hashlib.sha256(body).hexdigest(), CREDENTIALS.token)


class Store(HTTPServer):
    """Each new object must have exactly the headers of `demanded`. A presigned URL has no valid header, so it is refused."""

    def __init__(self, demanded: Headers) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.demanded, self.parts = demanded, 0
        self.objects: dict[str, tuple[Headers, bytearray]] = {}

    def answer(self, method: str, path: str, query: Headers, headers: Headers, body: bytes) -> Reply:
        described = {name: it for name, it in headers.items() if name in OBJECT_HEADERS}
        if not is_signed(method, path, query, headers, body):
            return refusal(403, "SignatureDoesNotMatch")
        if "uploads" in query or (method == "PUT" and not query):
            if described != self.demanded:
                return refusal(403, "AccessDenied")
            self.objects[path] = ({**described, "x-amz-meta-run": headers["x-amz-meta-run"]}, bytearray(body))
            return 200, {}, b"<Result><UploadId>a b+c/=</UploadId></Result>"
        if described:
            return refusal(400, "InvalidArgument")
        if "list-type" in query:
            return 200, {}, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
        return self.answer_for_object(method, path, headers, body) if path in self.objects else refusal(404, "NoSuchKey")

    def answer_for_object(self, method: str, path: str, headers: Headers, body: bytes) -> Reply:
        kept, content = self.objects[path]
        if method == "PUT":
            content.extend(body)
            self.parts += 1
        if method == "GET":
            first, last = map(int, re.findall(r"\d+", headers["range"]))
            return 206, {"content-range": f"bytes {first}-{min(last, len(content) - 1)}/{len(content)}"}, bytes(content[first : last + 1])
        return 200, {**kept, "etag": '"1"'}, bytes(content) if method == "HEAD" else b""


class Handler(BaseHTTPRequestHandler):
    server: Store

    def serve(self) -> None:
        path, _, query = self.path.partition("?")
        headers = {name.lower(): it for name, it in self.headers.items()}
        assert len(headers) == len(self.headers), "a header is repeated"
        body = self.rfile.read(int(headers.get("content-length", 0)))
        status, more, content = self.server.answer(self.command, unquote(path), dict(parse_qsl(query, keep_blank_values=True)), headers, body)
        self.send_response(status)
        for name, value in {**more, "content-length": str(len(content)), "connection": "close"}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve
