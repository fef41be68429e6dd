"""Backups to a real S3 server on the loopback."""

import json
import os
import subprocess
from unittest import mock

import s3_server
from backup_case import REFUSED, STORAGE, USAGE, BackupCase, records
from cluster_case import ORRERY, main
from common import must, start, stop


class Bucket(BackupCase):
    def test_round_trip_and_refusals(self):
        source, target = self.cluster_of(1), self.cluster_of(1)
        self.load(source, records(1000, 10_000))
        with s3_server.S3Server() as s3, mock.patch.dict(os.environ, s3.environment, clear=True):
            self.location = s3.location + "/nightly/shop"
            full = self.back_up(source)["id"]
            source.run("kv", "del", "key0000007")
            self.assertEqual(self.back_up(source, "--incremental")["needs"], [full])
            self.assertEqual(self.local("verify", "--all").output.count("is intact"), 2)

            with mock.patch.dict(os.environ, {"AWS_SECRET_ACCESS_KEY": "not-the-secret"}):
                self.refused(target, USAGE, "AWS_SECRET_ACCESS_KEY", "restore", self.location)
            manifest = f"nightly/shop/manifests/{full}"
            _, content = s3.request("GET", manifest)
            s3.request("DELETE", manifest)
            self.refused(target, STORAGE, f"parent backup {full}, which is missing", "restore", self.location)
            s3.request("PUT", manifest, content)

            target.run("restore", self.location)
        self.assertEqual(self.dump(target), self.dump(source))

    def test_encrypted_changes_restore_a_moment_after_a_rotation(self):
        source, target = self.cluster_of(1), self.cluster_of(1)
        keys = self.folder / "keys"
        keys.write_text("a" * 64)
        with s3_server.S3Server() as s3, mock.patch.dict(os.environ, s3.environment, clear=True):
            self.location = s3.location + "/followed"
            follower = start([ORRERY, "backup", "follow", self.location, "--key-file", keys, "--interval", 0.2, "-o", "json",
                              "-c", source.config], stdout=subprocess.PIPE, text=True)
            self.addCleanup(stop, follower)
            stored = (int(json.loads(line)["timestamp"]) for line in follower.stdout)
            next(stored)
            keys.write_text("b" * 64 + "\n" + keys.read_text())
            must([ORRERY, "encryption", "rotate", self.location, "--key-file", keys], "rotating")
            keys.write_text("b" * 64)
            source.redis(1, ["SET kept 1"])
            moment = int(json.loads(source.run("watch", "--until", "now").splitlines()[-1])["cursor"].split(":")[1])
            source.redis(1, ["FLUSHALL"])
            next(at for at in stored if at > moment)
            stop(follower)
            self.refused(target, REFUSED, "no key was given", "restore", self.location)
            target.run("restore", self.location, "--to", moment, "--key-file", keys, "--raw-keys", "none")
        self.assertEqual(target.redis(1, ["GET kept"]), ["1"])


if __name__ == "__main__":
    s3_server.require()
    main()
