"""The S3 location against a real server: s3_server_test.py BUILD [CLASS.TEST...]. Skipped without SeaweedFS."""

import subprocess
import unittest

import s3_server
from cluster_case import BUILD, main


class RealServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.s3 = cls.enterClassContext(s3_server.S3Server())

    def run_program(self, name, *words, **variables):
        return subprocess.run([BUILD / name, *words], env={**self.s3.environment, **variables}, capture_output=True,
                              text=True, timeout=400)

    def refusal(self, location, **variables):
        done = self.run_program("orrery_location_client", location, "list", **variables)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr

    def test_the_contract_holds(self):
        done = self.run_program("orrery_s3_conformance", ORRERY_TEST_BUCKET=self.s3.bucket)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(self.s3.request("GET", "some/prefix/a/deep/er"), (200, b"a/deep/er"))

    def test_a_wrong_secret_is_named(self):
        said = self.refusal(self.s3.location, AWS_SECRET_ACCESS_KEY="not-the-secret")
        self.assertRegex(said, "^INVALID_ARGUMENT: .*check AWS_SECRET_ACCESS_KEY")
        self.assertNotIn("not-the-secret", said)

    def test_an_unknown_key_is_named(self):
        self.assertRegex(self.refusal(self.s3.location, AWS_ACCESS_KEY_ID="STRANGER"),
                         "^INVALID_ARGUMENT: .*does not know the key in AWS_ACCESS_KEY_ID")

    def test_a_missing_bucket_is_named(self):
        for location in ("s3://absent", "s3://absent/prefix"):
            self.assertRegex(self.refusal(location), f"^NOT_FOUND: cannot open {location} at .*the bucket does not exist")


if __name__ == "__main__":
    s3_server.require()
    main()
