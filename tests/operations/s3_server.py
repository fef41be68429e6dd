"""A real S3 server for tests: SeaweedFS on the loopback, with authentication and one empty bucket.

    s3_server.require()  # Before unittest.main(): exits with 77, which counts as skipped, if there is no SeaweedFS.
    with s3_server.S3Server() as s3:
        subprocess.run([orrery, "backup", "list", s3.location], env=s3.environment)
"""

import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import secrets
import signal
import subprocess
import sys
import tempfile
import time

import pinned
from common import Failure, free_ports, say, start, stop, wait_for
from s3_signing import authorization

REGION = "us-east-1"
PARTS = ("s3", "master", "volume", "filer")  # Each has an HTTP and a gRPC port.


def require():
    """The path of the program. Without one, ends the test as skipped."""
    weed = pinned.find("weed")
    if not weed:
        say("skipped: no SeaweedFS: weed is not on the PATH, and there is no micromamba to install it")
        sys.exit(77)
    return weed


def client_environment(endpoint, key_id, secret):
    """This process's environment with these S3 settings in place of the user's own, and without proxies."""
    kept = {name: value for name, value in os.environ.items()
            if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
    return {**kept, "AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret}


class S3Server:
    """While entered, it has `endpoint`, `bucket`, `location` (s3://BUCKET) and `environment`, a whole one for clients."""

    def __init__(self, bucket="backups"):
        self.bucket = bucket
        self.location = f"s3://{bucket}"
        self.key_id = "ORRERYTESTKEY"
        self.secret = secrets.token_hex(20)

    def __enter__(self):
        weed = require()
        with contextlib.ExitStack() as stack:
            self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="orrery_s3_")))
            self.port = free_ports(2 * len(PARTS))
            self.endpoint = f"http://127.0.0.1:{self.port}"
            self.environment = client_environment(self.endpoint, self.key_id, self.secret)
            self.process = start(self._command(weed), cwd=self.folder, env={"HOME": str(self.folder), "TMPDIR": str(self.folder)},
                                 stdout=stack.enter_context(open(self.folder / "log", "w")), stderr=subprocess.STDOUT)
            stack.callback(self._kill)
            try:
                wait_for("creating the bucket", 120, lambda: self._succeeds("PUT", ""))
                wait_for("storing a first object", 120, lambda: self._succeeds("PUT", "ready", bytes(1 << 16)))
                wait_for("removing the first object", 30, lambda: self._succeeds("DELETE", "ready"))
            except Failure as failure:
                log = (self.folder / "log").read_text(errors="replace").splitlines()[-10:]
                raise Failure(f"SeaweedFS: {failure}; it said:\n  " + "\n  ".join(log)) from None
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def request(self, method, key, body=b""):
        """One signed request for `key` of the bucket, for example to damage a backup. Returns (HTTP status, body)."""
        target = f"/{self.bucket}/{key}".rstrip("/")
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
                   "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
        headers["authorization"] = authorization(method, target, headers, self.key_id, self.secret, REGION)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request(method, target, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()

    def _command(self, weed):
        identity = {"name": "orrery", "credentials": [{"accessKey": self.key_id, "secretKey": self.secret}],
                    "actions": ["Admin", "Read", "Write", "List"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        ports = [f"{part}.port{kind}" for part in PARTS for kind in ("", ".grpc")]
        return [weed, "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", f"-dir={self.folder}",
                *(f"-{name}={self.port + number}" for number, name in enumerate(ports)),
                "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=100MiB",
                "-filer", f"-filer.localSocket={self.folder}/filer.sock",
                "-s3", f"-s3.config={self.folder}/s3.json", f"-s3.localSocket={self.folder}/s3.sock", "-s3.port.iceberg=0"]

    def _succeeds(self, method, key, body=b""):
        if self.process.poll() is not None:
            raise Failure(f"it ended with exit code {self.process.returncode}")
        try:
            return self.request(method, key, body)[0] in (200, 204, 409)  # 409: an earlier attempt made the bucket.
        except (OSError, http.client.HTTPException):
            return False

    def _kill(self):
        """An orderly stop takes many seconds, and the data is thrown away."""
        self.process.send_signal(signal.SIGKILL)
        stop(self.process)
        for number, part in enumerate(PARTS):  # No flag moves these sockets.
            pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{self.port + 2 * number + 1}.sock").unlink(missing_ok=True)
