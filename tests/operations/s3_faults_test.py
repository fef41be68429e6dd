"""The S3 location against a mock that fails on cue: s3_faults_test.py BUILD [CLASS.TEST...]."""

import pathlib
import ssl
import subprocess
import tempfile
import time
import unittest
import urllib.parse

from cluster_case import BUILD, main
from common import free_ports, must
from s3_mock import KEY_ID, SECRET, S3Mock, answer, credentials, error, hang_up, listing, stall
from s3_server import client_environment

OPENED = listing({})
HALF_AN_ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\ncon"


class MockCase(unittest.TestCase):
    def setUp(self):
        self.mock = self.enterContext(S3Mock())

    def call(self, words, script, content=b"", **variables):
        """Standard output, or the error. The whole script must be used, by correctly signed requests."""
        self.mock.script, self.mock.requests = list(script), []
        done = subprocess.run([BUILD / "orrery_location_client", "s3://b/p", *words.split()], input=content, timeout=120,
                              env={**client_environment(self.mock.endpoint, KEY_ID, SECRET), **variables}, capture_output=True)
        self.assertEqual(done.returncode, 1 if done.stderr else 0, done.stderr)
        self.assertEqual([request.signed for request in self.mock.requests], [True] * len(script), done.stderr)
        return (done.stderr or done.stdout).decode()


class Retries(MockCase):
    def test_a_put_is_sent_whole_again_after_each_transient_failure(self):
        content = bytes(range(256)) * 8192
        failures = [hang_up(), error(500, "InternalError"), error(503, "SlowDown"), answer(429), answer(502, b"<html>"),
                    error(400, "RequestTimeout"), error(200, "InternalError"), hang_up()]
        self.assertEqual(self.call("put f/x", [OPENED, *failures, answer(200)], content), "")
        self.assertTrue(all(request[:2] == ("PUT", "/b/p/f/x") and request.body == content for request in self.mock.requests[1:]))

    def test_attempts_are_bounded(self):
        self.assertRegex(self.call("get x", [OPENED, *[error(500, "InternalError")] * 10]),
                         r"^UNAVAILABLE: cannot read s3://b/p/x at .*HTTP 500 InternalError.*gave up after 10 attempts")
        self.assertRegex(self.call("put x", [OPENED, *[error(503, "SlowDown")] * 10]), "^UNAVAILABLE: cannot write")
        self.assertRegex(self.call("put x", [OPENED, answer(500), *[answer(503)] * 9]), "^UNKNOWN_OUTCOME: cannot write")

    def test_a_body_cut_short_is_never_returned(self):
        cuts = [hang_up(HALF_AN_ANSWER), hang_up(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\ncon\r\n"),
                hang_up(b"HTTP/1.1 200 OK\r\n\r\ncon")]
        self.assertEqual(self.call("get x", [OPENED, *cuts, answer(200, b"content")]), "content")
        self.assertIn("the response was truncated", self.call("get x", [OPENED, *[answer(200, b"con", length=7)] * 10]))
        self.assertIn("HTTP 206", self.call("get x", [OPENED, answer(206, b"con")]))

    def test_a_stalled_transfer_is_abandoned(self):
        self.assertEqual(self.call("get x --stall-ms 2000", [OPENED, stall(HALF_AN_ANSWER), answer(200, b"content")]), "content")
        self.assertIn("stalled for 2000 ms; gave up after 3 attempts", self.call("list --stall-ms 2000", [stall()] * 3))

    def test_an_unreachable_endpoint_is_named(self):
        endpoint = f"http://127.0.0.1:{free_ports(1)}"
        self.assertRegex(self.call(f"list --s3-endpoint {endpoint}", []),
                         f"^UNAVAILABLE: cannot open s3://b/p at {endpoint}: the endpoint is unreachable")


class Answers(MockCase):
    def test_pages_are_joined_over_one_connection(self):
        pages = [listing({"p/f/": 0, "p/f/b": 2, "p/f/not ours": 1}, "a+b/c= d"), listing({}, "2"),
                 listing({"p/f/a": 5_000_000_000, "p/f/deep/er": 1, "other": 1})]
        self.assertEqual(self.call("list f", [OPENED, *pages]), "f/a 5000000000\nf/b 2\n")
        self.assertEqual(self.mock.requests[2].target,
                         "/b?continuation-token=a%2Bb%2Fc%3D%20d&delimiter=%2F&list-type=2&prefix=p%2Ff%2F")
        self.assertEqual(len({request.client_port for request in self.mock.requests}), 1)

    def test_a_malformed_listing_is_not_taken_for_a_short_one(self):
        for pages, cause in [([answer(200, b"<html>hello</html>")], "not an S3 listing"),
                             ([answer(200, b"<ListBucketResult><Contents>")], "not an S3 listing"),
                             ([listing({"p/x": "-1"})], "valid key and size"), ([listing({}, "")], "no continuation token"),
                             ([listing({}, "same")] * 2, "repeats a page")]:
            self.assertRegex(self.call("list", [OPENED, *pages]), f"^IO_ERROR: cannot list s3://b/p .*{cause}")

    def test_the_size_limit_binds_objects_but_not_errors(self):
        chunked = hang_up(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nfour\r\n0\r\n\r\n")
        self.assertEqual(self.call("get x --bytes-max 4", [OPENED, chunked]), "four")
        for step in (chunked, answer(200, b"four")):
            self.assertRegex(self.call("get x --bytes-max 3", [OPENED, step]), "^TOO_LARGE")
        self.assertRegex(self.call("get x --bytes-max 3", [OPENED, error(404, "NoSuchKey")]), "^NOT_FOUND")

    def test_only_a_missing_key_counts_as_removed(self):
        self.assertEqual(self.call("remove x", [OPENED, error(404, "NoSuchKey")]), "")
        self.assertIn("the bucket does not exist", self.call("remove x", [OPENED, error(404, "NoSuchBucket")]))

    def test_refusals_name_their_cause_and_are_not_retried(self):
        moved = {"x-amz-bucket-region": "eu-west-1", "Location": self.mock.endpoint + "/elsewhere"}
        for step, cause in [(error(403, "RequestTimeTooSkewed", skew_seconds=7250), r"clock is 7\d{3} s behind the server's"),
                            (error(403, "AccessDenied", skew_seconds=-7250), r"clock is 7\d{3} s ahead of the server's"),
                            (error(403, "AccessDenied"), r"do not have the permission \(HTTP 403"),
                            (error(400, "ExpiredToken"), "AWS_SESSION_TOKEN has expired"),
                            (error(301, "PermanentRedirect", headers=moved), "in region eu-west-1, not us-east-1"),
                            (answer(404, b"x" * 200_000), "not from an S3 server")]:
            self.assertRegex(self.call("list", [step]), f"^INVALID_ARGUMENT: cannot open s3://b/p .*{cause}")
        self.assertRegex(self.call("put x", [OPENED, answer(507)]), "^NO_SPACE")

    def test_the_servers_words_are_escaped_shortened_and_hold_no_credentials(self):
        words = f"\x1b[2J{{}}%s\n{KEY_ID} {SECRET} the-token" + "x" * 5000
        said = self.call("list", [error(400, "Odd", words)], AWS_SESSION_TOKEN="the-token")
        self.assertIn(r"Odd: \x1b[2J{}%s\x0a[hidden] [hidden] [hidden]x", said)
        self.assertLess(len(said), 600)
        self.assertEqual(self.mock.requests[0].headers["x-amz-security-token"], "the-token")


class WebIdentity(MockCase):
    def setUp(self):
        super().setUp()
        self.service = self.enterContext(S3Mock())
        self.token = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_s3_")), "token")
        self.token.write_text("first.token+\n")

    def assume(self, service_script, script, **variables):
        """Reads an object. Returns the output, and the session token of each request to S3."""
        self.service.script, self.service.requests = list(service_script), []
        identity = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token),
                    "AWS_ROLE_ARN": "arn:aws:iam::1:role/backup", "AWS_ENDPOINT_URL_STS": self.service.endpoint}
        said = self.call("get x", script, **identity | variables)
        self.assertEqual(len(self.service.requests), len(service_script), said)
        return said, [request.headers.get("x-amz-security-token") for request in self.mock.requests]

    def form(self, number):
        return dict(urllib.parse.parse_qsl(self.service.requests[number].body.decode()))

    def test_one_exchange_serves_all_requests(self):
        self.assertEqual(self.assume([answer(503), credentials("a")], [OPENED, answer(200, b"c")]), ("c", ["a", "a"]))
        self.assertEqual(self.form(1), {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15",
                                        "RoleSessionName": "orrery",
                                        "RoleArn": "arn:aws:iam::1:role/backup", "WebIdentityToken": "first.token+"})

    def test_credentials_are_renewed_with_the_new_token_before_they_expire(self):
        def open_slowly(handler):
            self.token.write_text("second")
            time.sleep(1.1)
            OPENED(handler)

        self.assertEqual(self.assume([credentials("a", 2), credentials("b")], [open_slowly, answer(200)])[1], ["a", "b"])
        self.assertEqual(self.form(1)["WebIdentityToken"], "second")

    def test_credentials_that_the_server_calls_expired_are_replaced(self):
        script = [OPENED, error(400, "ExpiredToken"), answer(200, b"c")]
        self.assertEqual(self.assume([credentials("a"), credentials("b")], script), ("c", ["a", "a", "b"]))

    def test_a_key_comes_first(self):
        _, tokens = self.assume([], [OPENED, answer(200)], AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)
        self.assertEqual(tokens, [None, None])

    def test_mistakes_are_named_without_the_token(self):
        refusal = b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>first.token+</Message></Error></ErrorResponse>"
        said = self.assume([answer(403, refusal)], [])[0]
        self.assertRegex(said, "^INVALID_ARGUMENT: .*cannot assume the role arn:aws:iam::1:role/backup .*HTTP 403 AccessDenied$")
        self.assertIn("without credentials", self.assume([credentials("a&#10;b: c")], [])[0])
        self.assertIn("AWS_ROLE_ARN is not set", self.assume([], [], AWS_ROLE_ARN="")[0])
        self.token.unlink()
        self.assertIn("is empty or cannot be read", self.assume([], [])[0])


class Settings(MockCase):
    def test_bad_credentials_are_refused_before_any_request(self):
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            self.assertRegex(self.call("list", [], **{name: ""}), f"^INVALID_ARGUMENT: .*{name} is not set")
        self.assertIn("AWS_SESSION_TOKEN contains a line break", self.call("list", [], AWS_SESSION_TOKEN="a\r\nb: c"))

    def test_the_flag_overrides_the_variables_of_the_region(self):
        self.mock.region = "right"
        self.assertEqual(self.call("list --s3-region right", [OPENED] * 2, AWS_REGION="wrong"), "")
        self.assertEqual(self.call("list", [OPENED] * 2, AWS_REGION="right", AWS_DEFAULT_REGION="wrong"), "")
        self.assertEqual(self.call("list", [OPENED] * 2, AWS_DEFAULT_REGION="right"), "")

    def test_the_endpoint_for_s3_overrides_the_general_one(self):
        with S3Mock() as general:
            self.assertEqual(self.call("list", [OPENED] * 2, AWS_ENDPOINT_URL=general.endpoint,
                                       AWS_ENDPOINT_URL_S3=self.mock.endpoint), "")

    def test_a_certificate_must_be_trusted_and_name_the_host(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_s3_")))

        def serve(name):
            must(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=s3",
                  "-addext", f"subjectAltName={name}", "-keyout", "key.pem", "-out", "ca.pem"], "openssl", cwd=folder)
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(folder / "ca.pem", folder / "key.pem")
            self.mock = self.enterContext(S3Mock(tls))

        serve("IP:127.0.0.1")
        self.assertEqual(self.call(f"get x --s3-ca-file {folder}/ca.pem", [OPENED, answer(200, b"content")]), "content")
        self.assertRegex(self.call("list", []), "^INVALID_ARGUMENT: .*certificate is not trusted")
        self.assertIn("cannot read --s3-ca-file", self.call(f"list --s3-ca-file {folder}/absent", []))
        self.assertIn("cannot load the certificate authorities", self.call(f"list --s3-ca-file {folder}/key.pem", []))
        serve("DNS:other.example")
        self.assertIn("certificate is not trusted", self.call(f"list --s3-ca-file {folder}/ca.pem", []))


if __name__ == "__main__":
    main()
