"""A scripted S3 server on the loopback. It checks every signature and answers with the next step of its script."""

import collections
import contextlib
import email.utils
import hashlib
import http.server
import threading
import time
from xml.sax.saxutils import escape

from common import free_ports
from s3_signing import authorization

KEY_ID, SECRET = "MOCKKEYID", "mock/secret+key"

Request = collections.namedtuple("Request", "method target headers body client_port signed")


def answer(status, body=b"", headers=None, length=None, skew_seconds=0):
    """A step. A `length` beyond the body's cuts the answer short."""
    def step(handler):
        handler.send_response_only(status)
        fields = {"Content-Length": length or len(body), "Date": email.utils.formatdate(time.time() + skew_seconds, usegmt=True)}
        for name, value in {**fields, **(headers or {})}.items():
            handler.send_header(name, value)
        handler.end_headers()
        handler.wfile.write(body)
        handler.close_connection = length is not None
    return step


def error(status, code, message="", **options):
    return answer(status, f"<Error><Code>{code}</Code><Message>{escape(message)}</Message></Error>".encode(), **options)


def listing(sizes, token=None):
    entries = "".join(f"<Contents><Key>{key}</Key><Size>{size}</Size></Contents>" for key, size in sizes.items())
    more = "" if token is None else f"<IsTruncated>true</IsTruncated><NextContinuationToken>{token}</NextContinuationToken>"
    return answer(200, f"<ListBucketResult>{entries}{more}</ListBucketResult>".encode())


def credentials(token, seconds=3600):
    """A step of the token service."""
    def step(handler):
        now = time.time()
        fields = {"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "SessionToken": token,
                  "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now + seconds))}
        text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        for name in ("Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse"):
            text = f"<{name}>{text}</{name}>"
        answer(200, text.encode(), {"Date": email.utils.formatdate(now, usegmt=True)})(handler)
    return step


def hang_up(sent=b""):
    def step(handler):
        handler.wfile.write(sent)
        handler.close_connection = True
    return step


def stall(sent=b""):
    """Stays silent until the client gives up."""
    def step(handler):
        handler.wfile.write(sent)
        handler.rfile.read()
        handler.close_connection = True
    return step


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):  # The client may leave in the middle of an answer.
            super().handle()

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = {name.lower(): value for name, value in self.headers.items()}
        covered = {name: value for name, value in headers.items() if name == "host" or name.startswith("x-amz-")}
        signed = (headers.get("x-amz-content-sha256") == hashlib.sha256(body).hexdigest() and
                  headers["authorization"] == authorization(self.command, self.path, covered, KEY_ID, SECRET, self.server.region))
        self.server.requests.append(Request(self.command, self.path, headers, body, self.client_address[1], signed))
        (self.server.script.pop(0) if self.server.script else self.server.afterwards)(self)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass


class S3Mock(http.server.ThreadingHTTPServer):
    """Serves while entered. `tls` is an ssl.SSLContext."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", free_ports(1)), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.region = "us-east-1"
        self.script = []
        self.afterwards = error(400, "BeyondTheScript")  # Answers every request that comes after the script's end.
        self.requests = []

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
